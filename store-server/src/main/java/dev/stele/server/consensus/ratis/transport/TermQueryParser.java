// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;

/**
 * Parses the term queries of one connection. Every quorum check sends the same one, so it is parsed
 * only when it changes.
 */
final class TermQueryParser {
  private ByteBuf bytes = Unpooled.EMPTY_BUFFER;
  private RaftRpcRequestProto query = RaftRpcRequestProto.getDefaultInstance();

  RaftRpcRequestProto parse(ByteBuf frame) throws IOException {
    if (!ByteBufUtil.equals(frame, bytes)) {
      byte[] changed = ByteBufUtil.getBytes(frame);
      query = RaftRpcRequestProto.parseFrom(changed);
      bytes = Unpooled.wrappedBuffer(changed);
    }
    return query;
  }
}
