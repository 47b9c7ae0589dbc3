// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.request.RefusedException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * An HTTP request without its body, in either version of HTTP.
 *
 * @param method such as {@code POST}
 * @param path percent-decoded, without the query
 * @param query the decoded parameters, in their order
 * @param headers by lower-case name. Repeated headers are joined with commas, and HTTP/2's {@code
 *     :authority} appears as {@code host}
 * @param encrypted whether the connection uses TLS
 */
public record RequestHead(
    String method,
    String path,
    Map<String, List<String>> query,
    Map<String, String> headers,
    boolean encrypted) {

  /** What a proxy that asks for a password passes on. No such credential is meant for a node. */
  private static final Pattern OF_A_PROXY = Pattern.compile("(?i)(Basic|Digest|Negotiate|NTLM) .*");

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
