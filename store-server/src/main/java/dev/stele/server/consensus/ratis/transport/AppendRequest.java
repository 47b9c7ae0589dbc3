// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto.ENTRIES_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto.LEADERCOMMIT_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto.PREVIOUSLOG_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.TermIndexProto.INDEX_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.TermIndexProto.TERM_FIELD_NUMBER;
import static org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream.computeMessageSize;
import static org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream.computeTagSize;
import static org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream.computeUInt64Size;
import static org.apache.ratis.thirdparty.com.google.protobuf.WireFormat.WIRETYPE_LENGTH_DELIMITED;

import java.io.IOException;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;

/**
 * An {@link AppendEntriesRequestProto} to be sent. Building that message would allocate four times
 * the size of a small entry, for each follower.
 *
 * @param header the encoded fields that consecutive appends share
 * @param previousTerm {@link #NO_TERM} if the request names no previous entry
 * @param entries none in a heartbeat
 */
record AppendRequest(
    ByteString header,
    long previousTerm,
    long previousIndex,
    List<LogEntryProto> entries,
    long commit)
    implements FrameCodec.Payload {
  static final long NO_TERM = Long.MIN_VALUE;

  boolean isHeartbeat() {
    return entries.isEmpty();
  }

  @Override
  public int size() {
    int size = header.size() + computeUInt64Size(LEADERCOMMIT_FIELD_NUMBER, commit);
    if (previousTerm != NO_TERM) {
      // Two numbers need only one byte for their length.
      size += computeTagSize(PREVIOUSLOG_FIELD_NUMBER) + 1 + previousSize();
    }
    for (int i = 0; i < entries.size(); i++) {
      size += computeMessageSize(ENTRIES_FIELD_NUMBER, entries.get(i));
    }
    return size;
  }

  private int previousSize() {
    return computeUInt64Size(TERM_FIELD_NUMBER, previousTerm)
        + computeUInt64Size(INDEX_FIELD_NUMBER, previousIndex);
  }

  @Override
  public void writeTo(CodedOutputStream out) throws IOException {
    out.writeRawBytes(header);
    if (previousTerm != NO_TERM) {
      out.writeTag(PREVIOUSLOG_FIELD_NUMBER, WIRETYPE_LENGTH_DELIMITED);
      out.writeUInt32NoTag(previousSize());
      out.writeUInt64(TERM_FIELD_NUMBER, previousTerm);
      out.writeUInt64(INDEX_FIELD_NUMBER, previousIndex);
    }
    for (int i = 0; i < entries.size(); i++) {
      out.writeMessage(ENTRIES_FIELD_NUMBER, entries.get(i));
    }
    out.writeUInt64(LEADERCOMMIT_FIELD_NUMBER, commit);
  }
}
