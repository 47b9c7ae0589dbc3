// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.Pool;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Makes messages of any type that lead deep into the parsers.
 *
 * @param texts that strings and bytes are made of
 * @param known half of the numbers are from 0 to this one
 */
record RandomMessages(List<String> texts, int known) {
  Message next(Descriptor type, Random random, int depth) {
    DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
    List<FieldDescriptor> fields = new ArrayList<>(type.getFields());
    // A header of another cluster would end most requests before they are looked at.
    fields.removeIf(field -> field.getName().equals("header"));
    for (FieldDescriptor field : fields) {
      if (random.nextInt(3) == 0 || (isMessage(field) && depth == 0)) {
        continue;
      }
      if (field.isRepeated()) {
        for (int i = random.nextInt(3); i > 0; i--) {
          message.addRepeatedField(field, value(field, random, depth));
        }
      } else {
        message.setField(field, value(field, random, depth));
      }
    }
    return message.build();
  }

  private static boolean isMessage(FieldDescriptor field) {
    return field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
  }

  private Object value(FieldDescriptor field, Random random, int depth) {
    // A read waits for a revision that is yet to come until its deadline, and is right to.
    boolean small = random.nextBoolean() || field.getName().equals("at_least");
    long number = small ? random.nextInt(known + 1) : random.nextLong();
    return switch (field.getJavaType()) {
      case INT -> (int) number;
      case LONG -> number;
      case FLOAT -> (float) number;
      case DOUBLE -> (double) number;
      case BOOLEAN -> random.nextBoolean();
      case STRING -> text(random);
      case BYTE_STRING -> bytes(random);
      case ENUM -> field.getEnumType().findValueByNumberCreatingIfUnknown(random.nextInt(6));
      case MESSAGE -> next(field.getMessageType(), random, depth - 1);
    };
  }

  private String text(Random random) {
    return texts.get(random.nextInt(texts.size()));
  }

  private ByteString bytes(Random random) {
    if (random.nextInt(8) == 0) {
      return next(Pool.getDescriptor(), random, 2).toByteString();
    }
    if (random.nextInt(8) == 0) {
      return next(KindPolicy.getDescriptor(), random, 1).toByteString();
    }
    byte[] noise = new byte[random.nextInt(40)];
    random.nextBytes(noise);
    return switch (random.nextInt(4)) {
      case 0 -> ByteString.copyFrom(noise);
      case 1 -> ByteString.copyFromUtf8(text(random) + text(random));
      default -> ByteString.copyFromUtf8(text(random));
    };
  }
}
