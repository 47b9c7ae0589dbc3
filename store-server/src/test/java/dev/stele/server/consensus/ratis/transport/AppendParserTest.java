// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

final class AppendParserTest {
  @Test
  void parsesAppendsWithRepeatedAndChangedAddresses() throws IOException {
    AppendParser parser = new AppendParser();
    long commit = 0;
    for (String sender : new String[] {"n1", "n1", "n2", "a-longer-id", "", "", "n1", "n1"}) {
      AppendEntriesRequestProto append =
          AppendEntriesRequestProto.newBuilder()
              .setServerRequest(
                  RaftRpcRequestProto.newBuilder().setRequestorId(ByteString.copyFromUtf8(sender)))
              .setLeaderCommit(commit++)
              .build();

      assertThat(parser.parse(Unpooled.wrappedBuffer(append.toByteArray()))).isEqualTo(append);
    }
  }

  @Test
  void parsesARepeatedHeartbeatOnce() throws IOException {
    AppendParser parser = new AppendParser();
    AppendEntriesRequestProto first = parser.parse(heartbeat(7));

    assertThat(parser.parse(heartbeat(7))).isSameAs(first);
    assertThat(parser.parse(heartbeat(8)).getCommitInfos(0).getCommitIndex()).isEqualTo(8);
    assertThat(parser.parse(heartbeat(7))).isEqualTo(first);
  }

  /** After the frame's header, which the caller has read. */
  private static ByteBuf heartbeat(long commit) {
    AppendEntriesRequestProto heartbeat =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(
                RaftRpcRequestProto.newBuilder().setRequestorId(ByteString.copyFromUtf8("n1")))
            .addCommitInfos(CommitInfoProto.newBuilder().setCommitIndex(commit))
            .build();
    return Unpooled.buffer().writeLong(commit).writeBytes(heartbeat.toByteArray()).skipBytes(8);
  }
}
