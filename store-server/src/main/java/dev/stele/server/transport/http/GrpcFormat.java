// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** gRPC over HTTP/2, without compression. */
final class GrpcFormat implements CallFormat {
  private static final Pattern CONTENT_TYPE =
      Pattern.compile("application/grpc(\\+proto)?(;.*)?", Pattern.CASE_INSENSITIVE);
  private static final Pattern TIMEOUT = Pattern.compile("([0-9]{1,8})([HMSmun])");
  private static final Map<String, String> HEADERS =
      Map.of(Reply.CONTENT_TYPE, "application/grpc", "grpc-accept-encoding", "identity");
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private final Exchange exchange;
  private final boolean oneResponse;

  /** Bytes that the current response still lacks. */
  private int missing;

  GrpcFormat(Exchange exchange, boolean oneResponse) {
    this.exchange = exchange;
    this.oneResponse = oneResponse;
  }

  static boolean isGrpc(RequestHead head) {
    String type = head.header(Reply.CONTENT_TYPE).orElse("");
    return head.method().equals("POST")
        && (type.equals("application/grpc") || CONTENT_TYPE.matcher(type).matches());
  }

  static Duration timeout(String text) {
    Matcher parts = TIMEOUT.matcher(text);
    if (!parts.matches()) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "grpc-timeout",
          "grpc-timeout must be 1 to 8 digits and a unit, but is '" + text + "'");
    }
    TimeUnit unit =
        switch (parts.group(2)) {
          case "H" -> TimeUnit.HOURS;
          case "M" -> TimeUnit.MINUTES;
          case "S" -> TimeUnit.SECONDS;
          case "m" -> TimeUnit.MILLISECONDS;
          case "u" -> TimeUnit.MICROSECONDS;
          default -> TimeUnit.NANOSECONDS;
        };
    return Duration.of(Long.parseLong(parts.group(1)), unit.toChronoUnit());
  }

  @Override
  public Framing framing() {
    return new Framing.LengthPrefixed();
  }

  @Override
  public boolean outlivesBody() {
    return false;
  }

  @Override
  public CompletableFuture<byte[]> request(byte[] framed) {
    return CompletableFuture.completedFuture(framed);
  }

  @Override
  public void send(byte[] bytes, OptionalInt pieceOf, Runnable taken) {
    int size = bytes.length - HEADROOM;
    ByteBuf buffer = Unpooled.wrappedBuffer(bytes);
    if (missing == 0) {
      missing = pieceOf.orElse(size);
      buffer.setInt(1, missing);
    } else {
      buffer.skipBytes(HEADROOM);
    }
    missing -= size;
    exchange.begin(200, HEADERS);
    exchange.write(buffer, taken);
    // Otherwise the trailers follow at once, and share the system call.
    if (!oneResponse || pieceOf.isPresent()) {
      exchange.link.flushSoon();
    }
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
