// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.common.base.CharMatcher;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.call.RequestBytes;
import dev.stele.server.transport.call.ResponseBytes;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/** gRPC over HTTP/2. Requests may be compressed with gzip; responses never are. */
final class GrpcFormat implements CallFormat {
  private static final Pattern CONTENT_TYPE =
      Pattern.compile("application/grpc(\\+proto)?(;.*)?", Pattern.CASE_INSENSITIVE);
  private static final CharMatcher DIGITS = CharMatcher.inRange('0', '9');

  static final Map<String, String> OK = Map.of("grpc-status", "0");

  static final Map<String, String> HEADERS =
      Map.of(Reply.CONTENT_TYPE, "application/grpc", "grpc-accept-encoding", "gzip");
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private final Exchange exchange;
  private final boolean oneResponse;
  private final Framing.LengthPrefixed framing;

  /** The remaining bytes of the current response. */
  private int missing;

  GrpcFormat(Exchange exchange, boolean oneResponse, boolean gzip) {
    framing = new Framing.LengthPrefixed(gzip);
    this.exchange = exchange;
    this.oneResponse = oneResponse;
  }

  static boolean isGrpc(RequestHead head) {
    String type = head.headers().getOrDefault(Reply.CONTENT_TYPE, "");
    return head.method().equals("POST")
        && (type.equals("application/grpc") || CONTENT_TYPE.matcher(type).matches());
  }

  static Duration timeout(String text) {
    String digits = text.substring(0, Math.max(0, text.length() - 1));
    if (digits.isEmpty()
        || digits.length() > 8
        || !DIGITS.matchesAllOf(digits)
        || "HMSmun".indexOf(text.charAt(digits.length())) < 0) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "grpc-timeout",
          "grpc-timeout must be 1 to 8 digits and a unit, but is '" + text + "'");
    }
    TimeUnit unit =
        switch (text.charAt(digits.length())) {
          case 'H' -> TimeUnit.HOURS;
          case 'M' -> TimeUnit.MINUTES;
          case 'S' -> TimeUnit.SECONDS;
          case 'm' -> TimeUnit.MILLISECONDS;
          case 'u' -> TimeUnit.MICROSECONDS;
          default -> TimeUnit.NANOSECONDS;
        };
    return Duration.of(Long.parseLong(digits), unit.toChronoUnit());
  }

  @Override
  public Framing framing() {
    return framing;
  }

  @Override
  public boolean isText() {
    return false;
  }

  @Override
  public boolean outlivesBody() {
    return false;
  }

  @Override
  public CompletableFuture<byte[]> request(byte[] framed) {
    return framing.isCompressed()
        ? exchange.link.runtime.convert(ApiSettings.REQUEST_MAX_BYTES, () -> inflate(framed))
        : CompletableFuture.completedFuture(framed);
  }

  private static byte[] inflate(byte[] compressed) {
    try (InputStream in = new BoundedGzip(compressed)) {
      byte[] bytes = in.readNBytes(ApiSettings.REQUEST_MAX_BYTES + 1);
      if (bytes.length > ApiSettings.REQUEST_MAX_BYTES) {
        throw new RefusedException(RequestBytes.tooLarge(ApiSettings.REQUEST_MAX_BYTES));
      }
      return bytes;
    } catch (IOException e) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "request", "is not valid gzip: " + e.getMessage());
    }
  }

  /** The JDK's decoder calls itself after each member, until one of them has data. */
  private static final class BoundedGzip extends GZIPInputStream {
    private static final int EMPTY_MEMBERS_MAX = 100;

    private int depth;

    BoundedGzip(byte[] compressed) throws IOException {
      super(new ByteArrayInputStream(compressed));
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      if (depth > EMPTY_MEMBERS_MAX) {
        throw new ZipException(
            "more than " + EMPTY_MEMBERS_MAX + " members in a row are empty: send one member");
      }
      depth++;
      try {
        return super.read(bytes, offset, length);
      } finally {
        depth--;
      }
    }
  }

  @Override
  public void send(ResponseBytes bytes, Reservation held, Runnable taken) {
    boolean isFirst = missing == 0;
    int prefix = isFirst ? Framing.LengthPrefixed.PREFIX_BYTES : 0;
    missing = (isFirst ? bytes.totalBytes() : missing) - bytes.sizeBytes();
    Runnable written =
        () -> {
          held.close();
          taken.run();
        };
    exchange.begin(200, HEADERS);
    ByteBuf frame = exchange.openFrame(prefix + bytes.sizeBytes());
    if (frame == null) {
      ByteBuf buffer = buffer(bytes, prefix);
      exchange.write(isFirst ? buffer.setInt(1, bytes.totalBytes()) : buffer, written);
    } else {
      copy(bytes, isFirst, frame);
      exchange.writeFrame(frame, written);
    }
    // Otherwise the trailers follow at once, and share the system call.
    if (!oneResponse
        || bytes.sizeBytes() < bytes.totalBytes()
        || bytes.sizeBytes() > Exchange.FRAME_BYTES) {
      exchange.link.flushSoon();
    }
  }

  /** Appends {@code bytes} to {@code frame}, after the message's prefix if {@code isFirst}. */
  static void copy(ResponseBytes bytes, boolean isFirst, ByteBuf frame) {
    if (isFirst) {
      frame.writeByte(0).writeInt(bytes.totalBytes());
    }
    for (int i = 0; i < bytes.parts().size(); i++) {
      frame.writeBytes(bytes.parts().get(i).unsafeArray());
    }
  }

  /** After a single write, {@code held} ends with the exchange. */
  @Override
  public void respond(ResponseBytes bytes, Reservation held, Metadata trailers) {
    if (!trailers.keys().isEmpty() || !exchange.respondInOneWrite(bytes)) {
      CallFormat.super.respond(bytes, held, trailers);
    }
  }

  private static ByteBuf buffer(ResponseBytes bytes, int headroom) {
    List<Bytes> parts = bytes.parts();
    if (bytes.isFragmented()) {
      return Unpooled.wrappedBuffer(bytes.join(headroom));
    }
    byte[][] arrays = new byte[parts.size() + 1][];
    arrays[0] = new byte[headroom];
    for (int i = 0; i < parts.size(); i++) {
      arrays[i + 1] = parts.get(i).unsafeArray();
    }
    return Unpooled.wrappedBuffer(Integer.MAX_VALUE, arrays);
  }

  @Override
  public void close(Status status, Metadata trailers) {
    if (missing > 0) {
      exchange.reset();
    } else if (exchange.hasBegun()) {
      exchange.finish(trailers(status, trailers));
    } else {
      refuse(status, trailers);
    }
  }

  @Override
  public void refuse(Status status, Metadata trailers) {
    Map<String, String> headers = new LinkedHashMap<>(HEADERS);
    headers.putAll(trailers(status, trailers));
    exchange.respond(200, headers);
  }

  @Override
  public void closed() {}

  private static Map<String, String> trailers(Status status, Metadata more) {
    if (status.isOk() && more.keys().isEmpty()) {
      return OK;
    }
    Map<String, String> trailers = new LinkedHashMap<>();
    trailers.put("grpc-status", Integer.toString(status.getCode().value()));
    if (status.getDescription() != null) {
      trailers.put("grpc-message", percentEncoded(status.getDescription()));
    }
    for (String name : more.keys()) {
      trailers.put(
          name,
          name.endsWith(Metadata.BINARY_HEADER_SUFFIX)
              ? Base64.getEncoder()
                  .withoutPadding()
                  .encodeToString(more.get(Metadata.Key.of(name, Metadata.BINARY_BYTE_MARSHALLER)))
              : more.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)));
    }
    return trailers;
  }

  private static String percentEncoded(String text) {
    StringBuilder encoded = new StringBuilder(text.length());
    for (byte next : text.strip().getBytes(StandardCharsets.UTF_8)) {
      if (next >= ' ' && next <= '~' && next != '%') {
        encoded.append((char) next);
      } else {
        encoded.append('%').append(HEX.toHexDigits(next));
      }
    }
    return encoded.toString();
  }
}
