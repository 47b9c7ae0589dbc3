// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Parses the session of a write. */
public final class SessionParser {
  private static final String TAG = "header.session";

  private SessionParser() {}

  /** Makes {@code write} idempotent if the request has a session. */
  public static Command once(RequestHeader header, ClientWrite write) {
    return tag(header).<Command>map(tag -> new IdempotentWrite(tag, write)).orElse(write);
  }

  static Optional<SessionTag> tag(RequestHeader header) {
    return header.hasSession() ? Optional.of(tag(header.getSession())) : Optional.empty();
  }

  /** A read needs no session: it is safe to retry. */
  public static void refuseOnRead(RequestHeader header) {
    if (header.hasSession()) {
      throw RequestFields.invalid(TAG, "is only allowed on writes");
    }
  }

  private static SessionTag tag(dev.stele.proto.v1.SessionTag tag) {
    long sequence = RequestFields.atLeastOne(tag.getSequence(), TAG + ".sequence");
    long acknowledgedBelow =
        RequestFields.atLeastOne(tag.getAcknowledgedBelow(), TAG + ".acknowledged_below");
    if (acknowledgedBelow > sequence) {
      throw RequestFields.invalid(
          TAG + ".acknowledged_below", "is " + acknowledgedBelow + ", beyond sequence " + sequence);
    }
    return new SessionTag(
        id(tag.getId()),
        sequence,
        acknowledgedBelow,
        RequestFields.revision(tag.getStoreTimeMillis(), TAG + ".store_time_millis"));
  }

  private static SessionId id(ByteString id) {
    if (id.size() != SessionId.BYTES) {
      throw RequestFields.invalid(
          TAG + ".id", "has " + id.size() + " bytes, it must be " + SessionId.BYTES);
    }
    ByteBuffer bytes = id.asReadOnlyByteBuffer();
    return new SessionId(bytes.getLong(), bytes.getLong());
  }
}
