// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import com.google.common.base.CharMatcher;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.Connection;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.nio.charset.CharacterCodingException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An HTTP request without its body, in either version of HTTP.
 *
 * @param method such as {@code POST}
 * @param path percent-decoded, without the query
 * @param query the decoded parameters, in their order
 * @param headers by lower-case name. Repeated headers are joined with commas, and HTTP/2's {@code
 *     :authority} appears as {@code host}
 * @param target the path and query as they were sent
 */
public record RequestHead(
    String method,
    String path,
    Map<String, List<String>> query,
    Map<String, String> headers,
    String target,
    Connection connection) {
  /** A target of these characters needs no decoding, like that of every gRPC call. */
  private static final CharMatcher PLAIN =
      CharMatcher.ascii().and(CharMatcher.noneOf("#%?")).precomputed();

  private static final Pattern BAD_ESCAPE = Pattern.compile("%(?!\\p{XDigit}{2})");

  /** Credentials that a password-protected proxy passes on. They are never meant for a node. */
  private static final Pattern OF_A_PROXY = Pattern.compile("(?i)(Basic|Digest|Negotiate|NTLM) .*");

  /**
   * Decodes the target. Bytes beyond ASCII are UTF-8, whether they are escaped or not.
   *
   * @param target one character for each byte
   * @throws RefusedException if a part of it would be dropped or replaced
   */
  static RequestHead of(
      String method, String target, Map<String, String> headers, Connection connection) {
    if (PLAIN.matchesAllOf(target)) {
      return new RequestHead(method, target, Map.of(), headers, target, connection);
    }
    if (target.indexOf('#') >= 0) {
      throw invalidAt(target, target.indexOf('#'), "has a #: write it as %23");
    }
    Matcher escape = BAD_ESCAPE.matcher(target);
    if (target.indexOf('%') >= 0 && escape.find()) {
      throw invalidAt(target, escape.start(), "has a malformed percent escape: write % as %25");
    }
    // The size limit of the head bounds the parameters. The decoder's own would drop some.
    QueryStringDecoder parts =
        new QueryStringDecoder(target, ISO_8859_1, true, Integer.MAX_VALUE, true);
    Map<String, List<String>> query = new LinkedHashMap<>();
    parts
        .parameters()
        .forEach((name, values) -> {
          String field = utf8("query", name);
          query.put(field, values.stream().map(value -> utf8(field, value)).toList());
        });
    return new RequestHead(method, utf8("path", parts.path()), query, headers, target, connection);
  }

  private static String utf8(String field, String bytes) {
    try {
      return CharMatcher.ascii().matchesAllOf(bytes)
          ? bytes
          : UTF_8.newDecoder().decode(ISO_8859_1.encode(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw invalid(field, "is not UTF-8: write é as %C3%A9, for example");
    }
  }

  /** Names the parameter, or the path, in which {@code index} is. */
  private static RefusedException invalidAt(String target, int index, String problem) {
    String before = target.substring(0, index);
    int start = Math.max(before.indexOf('?'), before.lastIndexOf('&')) + 1;
    int end = before.indexOf('=', start);
    return invalid(
        !before.contains("?") ? "path" : end < 0 ? "query" : before.substring(start, end), problem);
  }

  private static RefusedException invalid(String name, String problem) {
    String field = Ascii.truncate(name, 64, "…");
    return new RefusedException(Reason.INVALID_FIELD, field, field + " " + problem);
  }

  /** Whether the connection uses TLS. */
  public boolean encrypted() {
    return connection.isEncrypted();
  }

  /** The value of {@code Authorization}, unless it is a proxy's. */
  public Optional<String> authorization() {
    return header("authorization").filter(value -> !OF_A_PROXY.matcher(value).matches());
  }

  /** Whether the method is GET or HEAD. */
  public boolean isRead() {
    return method.equals("GET") || method.equals("HEAD");
  }

  /**
   * @param name in lower case
   */
  public Optional<String> header(String name) {
    return Optional.ofNullable(headers.get(name));
  }

  /**
   * The value of {@code grpc-timeout}.
   *
   * @throws RefusedException if it is malformed
   */
  public Optional<Duration> grpcTimeout() {
    return header("grpc-timeout").map(GrpcFormat::timeout);
  }
}
