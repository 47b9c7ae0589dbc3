// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * Pairs each revision of etcd with the revision of the same write in Stele, which has more of them
 * because a lease grant takes one.
 */
final class RevisionMap {
  private final NavigableMap<Long, Long> toStele = new TreeMap<>(Map.of(1L, 1L));
  private final NavigableMap<Long, Long> toEtcd = new TreeMap<>(Map.of(1L, 1L));

  /** etcd's current revision. */
  long current() {
    return toStele.lastKey();
  }

  long inStele(long etcd) {
    return toStele.get(etcd);
  }

  /** Notes the headers of the two responses to one request. */
  void learn(long etcd, long stele) {
    if (etcd > current()) {
      toStele.put(etcd, stele);
      toEtcd.put(stele, etcd);
    }
  }

  /**
   * @param steleNow Stele's current revision
   */
  Message requestForStele(Message request, long steleNow) {
    return map(
        request,
        (field, revision) ->
            revision > current() ? steleNow + revision - current() : toStele.get(revision));
  }

  /** A revision without a counterpart becomes negative, except in a header. */
  Message responseAsEtcd(Message response) {
    return map(
        response,
        (field, revision) ->
            field.getName().equals("revision")
                ? toEtcd.floorEntry(revision).getValue()
                : toEtcd.getOrDefault(revision, -revision));
  }

  private static Message map(Message message, BiFunction<FieldDescriptor, Long, Long> mapping) {
    Message.Builder copy = message.toBuilder();
    message
        .getAllFields()
        .forEach((field, value) -> {
          if (value instanceof Message inner) {
            copy.setField(field, map(inner, mapping));
          } else if (value instanceof List<?> list && list.get(0) instanceof Message) {
            copy.setField(field, list.stream().map(each -> map((Message) each, mapping)).toList());
          } else if (field.getName().endsWith("revision") && (Long) value > 0) {
            copy.setField(field, mapping.apply(field, (Long) value));
          }
        });
    return copy.build();
  }
}
