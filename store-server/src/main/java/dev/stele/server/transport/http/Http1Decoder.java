// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;

/** Netty's request decoder, with a limit on header lines. */
final class Http1Decoder extends HttpRequestDecoder {
  /** Each line takes far more memory than its text. */
  static final int HEADER_LINES_MAX = 100;

  private int lines;

  Http1Decoder(HttpDecoderConfig limits) {
    super(limits);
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
