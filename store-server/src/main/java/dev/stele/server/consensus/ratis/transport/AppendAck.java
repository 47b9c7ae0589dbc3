// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.FOLLOWERCOMMIT_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.MATCHINDEX_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.NEXTINDEX_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.RESULT_FIELD_NUMBER;
import static org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.TERM_FIELD_NUMBER;
import static org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream.computeEnumSize;
import static org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream.computeUInt64Size;

import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;

/** The response to an append with entries, without the addresses, which are most of it. */
record AppendAck(AppendEntriesReplyProto reply) implements FrameCodec.Payload {
  @Override
  public int size() {
    return computeUInt64Size(TERM_FIELD_NUMBER, reply.getTerm())
        + computeUInt64Size(NEXTINDEX_FIELD_NUMBER, reply.getNextIndex())
        + computeEnumSize(RESULT_FIELD_NUMBER, reply.getResultValue())
        + computeUInt64Size(FOLLOWERCOMMIT_FIELD_NUMBER, reply.getFollowerCommit())
        + computeUInt64Size(MATCHINDEX_FIELD_NUMBER, reply.getMatchIndex());
  }

  @Override
  public void writeTo(CodedOutputStream out) throws IOException {
    out.writeUInt64(TERM_FIELD_NUMBER, reply.getTerm());
    out.writeUInt64(NEXTINDEX_FIELD_NUMBER, reply.getNextIndex());
    out.writeEnum(RESULT_FIELD_NUMBER, reply.getResultValue());
    out.writeUInt64(FOLLOWERCOMMIT_FIELD_NUMBER, reply.getFollowerCommit());
    out.writeUInt64(MATCHINDEX_FIELD_NUMBER, reply.getMatchIndex());
  }
}
