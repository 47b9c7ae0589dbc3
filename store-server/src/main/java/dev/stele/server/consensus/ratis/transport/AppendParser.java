// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;

/**
 * Parses the appends of one connection. Consecutive appends begin with the same addresses, which
 * take more memory than a small entry, so those are parsed only when they change. An idle leader
 * repeats a whole heartbeat, which is parsed once.
 */
final class AppendParser {
  private RaftRpcRequestProto addresses = RaftRpcRequestProto.getDefaultInstance();

  /** An append that has only {@link #addresses}. */
  private ByteBuf prefix = Unpooled.EMPTY_BUFFER;

  private AppendEntriesRequestProto heartbeat = AppendEntriesRequestProto.getDefaultInstance();
  private ByteBuf heartbeatBytes = Unpooled.EMPTY_BUFFER;

  AppendEntriesRequestProto parse(ByteBuf frame) throws IOException {
    if (ByteBufUtil.equals(frame, heartbeatBytes)) {
      return heartbeat;
    }
    int start = frame.readerIndex();
    int length = frame.readableBytes();
    AppendEntriesRequestProto request = parseNew(frame);
    if (request.getEntriesCount() == 0 && request.getCommitInfosCount() > 0) {
      heartbeat = request;
      heartbeatBytes = Unpooled.wrappedBuffer(ByteBufUtil.getBytes(frame, start, length));
    }
    return request;
  }

  private AppendEntriesRequestProto parseNew(ByteBuf frame) throws IOException {
    int known = prefix.readableBytes();
    int start = frame.readerIndex();
    if (known > 0 && ByteBufUtil.equals(frame, start, prefix, 0, known)) {
      return AppendEntriesRequestProto.newBuilder()
          .setServerRequest(addresses)
          .mergeFrom(FrameCodec.input(frame.skipBytes(known)))
          .build();
    }
    AppendEntriesRequestProto request = AppendEntriesRequestProto.parseFrom(frame.nioBuffer());
    addresses = request.getServerRequest();
    prefix =
        Unpooled.wrappedBuffer(
            AppendEntriesRequestProto.newBuilder()
                .setServerRequest(addresses)
                .build()
                .toByteArray());
    return request;
  }
}
