// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderResult;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Netty's request decoder, with a limit on header lines and strict chunk sizes. */
final class Http1Decoder extends HttpRequestDecoder {
  /** Each line takes far more memory than its text. */
  static final int HEADER_LINES_MAX = 100;

  /**
   * RFC 9112, 7.1. Netty ignores what follows a space or a control character in the size, so a
   * proxy could disagree with it about where a request ends.
   */
  private static final Pattern SIZE_LINE =
      Pattern.compile("0*(\\p{XDigit}{1,8})[ \t]*+(?:;[\t\\P{Cntrl}]*+)?\r\n");

  private int lines;

  /** The bytes before the next line with a chunk size; negative if none follows. */
  private long untilSizeLine = -1;

  private boolean failed;

  Http1Decoder(HttpDecoderConfig limits) {
    super(limits);
  }

  /** Netty returns after a head and after each chunk, and consumes only whole size lines. */
  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
      throws Exception {
    if (!failed && untilSizeLine == 0) {
      checkSizeLine(in, out);
    }
    if (failed) {
      in.skipBytes(in.readableBytes());
      return;
    }
    int start = in.readerIndex();
    super.decode(context, in, out);
    untilSizeLine -= in.readerIndex() - start;
    if (!out.isEmpty()
        && out.get(out.size() - 1) instanceof HttpMessage head
        && HttpUtil.isTransferEncodingChunked(head)) {
      untilSizeLine = 0;
    }
  }

  private void checkSizeLine(ByteBuf in, List<Object> out) {
    int length = in.bytesBefore((byte) '\n') + 1;
    if (length == 0) {
      return;
    }
    Matcher line =
        SIZE_LINE.matcher(in.toString(in.readerIndex(), length, StandardCharsets.ISO_8859_1));
    if (line.matches()) {
      long size = Long.parseLong(line.group(1), 16);
      untilSizeLine = size == 0 ? -1 : length + size + "\r\n".length();
    } else {
      failed = true;
      LastHttpContent end = new DefaultLastHttpContent(Unpooled.EMPTY_BUFFER);
      end.setDecoderResult(DecoderResult.failure(new NumberFormatException("invalid chunk size")));
      out.add(end);
    }
  }

  @Override
  protected HttpMessage createMessage(String[] requestLine) throws Exception {
    lines = 0;
    return super.createMessage(requestLine);
  }

  @Override
  protected AsciiString splitHeaderName(byte[] line, int start, int length) {
    if (++lines > HEADER_LINES_MAX) {
      throw new TooLongHttpHeaderException();
    }
    return super.splitHeaderName(line, start, length);
  }
}
