// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import com.google.common.primitives.ImmutableIntArray;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Finds a method's largest request from its smallest one, by growing one field after the other for
 * as long as the node accepts the request. So a new field is covered without a new sample.
 */
enum Growth {
  /** Grows strings and bytes, including those of the request's header. */
  LONG_FIELDS(250_000, 4_000, 1_024, 480, 250),
  /** Repeats the first element of repeated fields. */
  MANY_ELEMENTS(20_000, 1_000, 128, 16);

  private final ImmutableIntArray sizes;

  Growth(int... sizes) {
    this.sizes = ImmutableIntArray.copyOf(sizes);
  }

  Message grow(Message message, Predicate<Message> isAccepted) {
    Message grown = message;
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      boolean isOtherChoice = field.getRealContainingOneof() != null && !message.hasField(field);
      if (!isOtherChoice && !field.isMapField()) {
        grown = grow(grown, field, isAccepted);
      }
    }
    return grown;
  }

  private Message grow(Message message, FieldDescriptor field, Predicate<Message> isAccepted) {
    Function<Object, Message> with = value -> message.toBuilder().setField(field, value).build();
    Object value = message.getField(field);
    if (value instanceof Message inner) {
      Message grown = grow(inner, it -> isAccepted.test(with.apply(it)));
      return grown.equals(inner) ? message : with.apply(grown);
    }
    if (this == LONG_FIELDS
        && value instanceof List<?> list
        && !list.isEmpty()
        && list.get(0) instanceof Message first) {
      Function<Message, Message> withFirst =
          it -> message.toBuilder().setRepeatedField(field, 0, it).build();
      return withFirst.apply(grow(first, it -> isAccepted.test(withFirst.apply(it))));
    }
    return sizes.stream()
        .mapToObj(size -> resized(value, size))
        .filter(resized -> !resized.equals(value))
        .map(with)
        .filter(isAccepted)
        .findFirst()
        .orElse(message);
  }

  private Object resized(Object value, int size) {
    if (this == MANY_ELEMENTS) {
      return value instanceof List<?> list && !list.isEmpty()
          ? Collections.nCopies(size, list.get(0))
          : value;
    }
    if (value instanceof ByteString bytes && bytes.isValidUtf8()) {
      return ByteString.copyFromUtf8(Samples.pad(bytes.toStringUtf8(), size));
    }
    return value instanceof String text ? Samples.pad(text, size) : value;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
