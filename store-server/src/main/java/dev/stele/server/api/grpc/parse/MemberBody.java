// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.v1.Member;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.MemberRecord.Health;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.MalformedException;
import java.io.IOException;
import java.util.TreeMap;

/** The bodies of kind {@code member}. */
public final class MemberBody {
  private MemberBody() {}

  /**
   * Encodes {@code message}, whose fields were checked one by one. A member that is put, and not
   * registered, needs no address.
   */
  static Bytes stored(Member message, String field) {
    if (!message.getAddress().isEmpty()) {
      AddressParser.require(message.getAddress(), field + ".address");
    }
    return MemberCodec.encode(record(message));
  }

  static MemberRecord record(Member message) {
    return new MemberRecord(
        message.getAddress(),
        message.getIncarnation(),
        new TreeMap<>(message.getCapacityMap()),
        health(message.getHealth()),
        new TreeMap<>(message.getLabelsMap()));
  }

  static Health health(Member.Health health) {
    return switch (health) {
      case UNKNOWN -> Health.UNKNOWN;
      case HEALTHY -> Health.HEALTHY;
      case DEGRADED -> Health.DEGRADED;
      case DRAINING -> Health.DRAINING;
      case LOST -> Health.LOST;
      case UNRECOGNIZED -> throw new IllegalArgumentException("health " + health);
    };
  }

  static ByteString message(Bytes stored) throws MalformedException {
    return bytes(message(MemberCodec.decode(stored)));
  }

  public static Member message(MemberRecord member) {
    return Member.newBuilder()
        .setAddress(member.address())
        .setIncarnation(member.incarnation())
        .putAllCapacity(member.capacity())
        .setHealth(
            switch (member.health()) {
              case UNKNOWN -> Member.Health.UNKNOWN;
              case HEALTHY -> Member.Health.HEALTHY;
              case DEGRADED -> Member.Health.DEGRADED;
              case DRAINING -> Member.Health.DRAINING;
              case LOST -> Member.Health.LOST;
            })
        .putAllLabels(member.labels())
        .build();
  }

  /** Encodes {@code message} so that equal messages have equal bytes at every node. */
  static ByteString bytes(Message message) {
    byte[] bytes = new byte[message.getSerializedSize()];
    CodedOutputStream output = CodedOutputStream.newInstance(bytes);
    output.useDeterministicSerialization();
    try {
      message.writeTo(output);
      output.checkNoSpaceLeft();
    } catch (IOException e) {
      throw new IllegalStateException("an array does not fail", e);
    }
    return UnsafeByteOperations.unsafeWrap(bytes);
  }
}
