// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

final class AppendRequestTest {
  private static final long[] NUMBERS = {-1, 0, 1, 127, 128, 1L << 40, Long.MAX_VALUE};

  private static final AppendEntriesRequestProto HEADER =
      AppendEntriesRequestProto.newBuilder()
          .setServerRequest(
              RaftRpcRequestProto.newBuilder().setRequestorId(ByteString.copyFromUtf8("n0")))
          .setLeaderTerm(7)
          .addCommitInfos(CommitInfoProto.newBuilder().setCommitIndex(3))
          .build();

  /** Decodes the frame of {@code append} with Ratis's generated parser. */
  static AppendEntriesRequestProto parsed(AppendRequest append) {
    ByteBuf frame = FrameCodec.of(ByteBufAllocator.DEFAULT, FrameKind.APPEND, 0, append);
    try {
      frame.skipBytes(Integer.BYTES + FrameCodec.HEADER_BYTES);
      return AppendEntriesRequestProto.parseFrom(FrameCodec.input(frame));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      frame.release();
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "1, 0", "1, 300", "3, 300", "2, 20000"})
  void equalsTheGeneratedMessage(int count, int bytes) {
    List<LogEntryProto> entries = IntStream.range(0, count).mapToObj(i -> entry(i, bytes)).toList();
    for (long term : NUMBERS) {
      for (long index : NUMBERS) {
        AppendEntriesRequestProto.Builder expected =
            HEADER.toBuilder().addAllEntries(entries).setLeaderCommit(index);

        assertThat(parsed(append(AppendRequest.NO_TERM, index, entries)))
            .isEqualTo(expected.build());
        expected.setPreviousLog(TermIndexProto.newBuilder().setTerm(term).setIndex(index));
        assertThat(parsed(append(term, index, entries))).isEqualTo(expected.build());
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"SUCCESS", "NOT_LEADER", "INCONSISTENCY"})
  void acknowledgementLacksOnlyTheAddresses(AppendResult result) throws IOException {
    for (long number : NUMBERS) {
      AppendEntriesReplyProto.Builder reply =
          AppendEntriesReplyProto.newBuilder()
              .setResult(result)
              .setTerm(number)
              .setNextIndex(number ^ 1)
              .setFollowerCommit(number ^ 2)
              .setMatchIndex(number ^ 3);
      reply.getServerReplyBuilder().setCallId(1);
      AppendAck ack = new AppendAck(reply.build());
      byte[] bytes = new byte[ack.size()];

      ack.writeTo(CodedOutputStream.newInstance(bytes));

      assertThat(AppendEntriesReplyProto.parseFrom(bytes))
          .isEqualTo(reply.clearServerReply().build());
    }
  }

  private static AppendRequest append(long term, long index, List<LogEntryProto> entries) {
    return new AppendRequest(HEADER.toByteString(), term, index, entries, index);
  }

  private static LogEntryProto entry(int index, int bytes) {
    return LogEntryProto.newBuilder()
        .setIndex(index)
        .setStateMachineLogEntry(
            StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(new byte[bytes])))
        .build();
  }
}
