// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Exception;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Headers;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2HeadersEncoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Headers that Netty writes are read, and the other way round. */
final class HeaderBlockTest {
  private static final int TRIES = 500;

  @Test
  void whatNettyWritesIsReadCompressedOrNot() throws Exception {
    long seed = Long.getLong("headers.seed", new Random().nextInt());
    System.out.println("headers from seed " + seed);
    Random random = new Random(seed);
    for (int i = 0; i < TRIES; i++) {
      List<String> fields = new ArrayList<>(List.of(":status", "200"));
      for (int field = random.nextInt(5); field > 0; field--) {
        fields.add("name-" + random.nextInt(100));
        fields.add(text(random, random.nextInt(300)));
      }
      int compressedFrom = random.nextBoolean() ? 0 : Integer.MAX_VALUE;
      assertThat(texts(HeaderBlock.read(written(fields, compressedFrom))))
          .as("seed " + seed)
          .isEqualTo(fields);
    }
  }

  private static String text(Random random, int length) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < length; i++) {
      text.append((char) (' ' + random.nextInt('~' - ' ' + 1)));
    }
    return text.toString();
  }

  private static byte[] written(List<String> fields, int compressedFrom) throws Http2Exception {
    DefaultHttp2HeadersEncoder encoder =
        new DefaultHttp2HeadersEncoder(
            Http2HeadersEncoder.NEVER_SENSITIVE, true, 16, compressedFrom);
    // What the settings of this client ask for.
    encoder.configuration().maxHeaderTableSize(0);
    Http2Headers headers = new DefaultHttp2Headers(false);
    for (int i = 0; i < fields.size(); i += 2) {
      headers.add(fields.get(i), fields.get(i + 1));
    }
    ByteBuf block = Unpooled.buffer();
    encoder.encodeHeaders(1, headers, block);
    return ByteBufUtil.getBytes(block);
  }

  private static List<String> texts(List<byte[]> fields) {
    return fields.stream().map(each -> new String(each, StandardCharsets.US_ASCII)).toList();
  }

  @Test
  void nettyReadsARequest() throws Http2Exception {
    String path = "/stele.v1.Facts/" + "Get".repeat(100);
    byte[] block = HeaderBlock.request(true, "127.0.0.1:7400", path, 1_500, "Bearer x");
    Http2Headers headers =
        new DefaultHttp2HeadersDecoder().decodeHeaders(1, Unpooled.wrappedBuffer(block));
    assertThat(headers.method()).hasToString("POST");
    assertThat(headers.scheme()).hasToString("https");
    assertThat(headers.get("authorization")).hasToString("Bearer x");
    assertThat(headers.authority()).hasToString("127.0.0.1:7400");
    assertThat(headers.path()).hasToString(path);
    assertThat(headers.get("te")).hasToString("trailers");
    assertThat(headers.get("content-type")).hasToString("application/grpc");
    assertThat(headers.get("grpc-timeout")).hasToString("1500m");
  }

  @Test
  void whatIsNoHeaderIsAnIoException() {
    byte[][] broken = {
      {(byte) 0xff, (byte) 0xff, (byte) 0xff, (byte) 0xff, (byte) 0xff, (byte) 0xff},
      {(byte) (0x80 | 62)},
      {0, 5, 'a'},
      {0, (byte) 0x84, (byte) 0xff, (byte) 0xff, (byte) 0xff, (byte) 0xff, 0},
      {0},
    };
    for (byte[] block : broken) {
      assertThatThrownBy(() -> HeaderBlock.read(block)).isInstanceOf(IOException.class);
    }
  }
}
