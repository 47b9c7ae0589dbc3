// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.common.base.Ascii;
import com.google.common.base.Splitter;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The rules of RFC 9112 and RFC 9110 for a request's head that Netty's decoder does not apply. */
final class Http1Requests {
  private static final String AUTHORITY = "(?:\\[[\\w:.%~-]+]|[\\w.~%!$&'()*+,;=-]*)(?::[0-9]*)?";
  private static final Pattern HOST = Pattern.compile(AUTHORITY);
  private static final Pattern ABSOLUTE =
      Pattern.compile("(?is)https?://(?![:/?]|$)(" + AUTHORITY + ")([/?].*)?");

  private Http1Requests() {}

  /** The response to a request that cannot be served. Nothing after it can be trusted either. */
  static Optional<Reply> refusal(HttpRequest request) {
    HttpVersion version = request.protocolVersion();
    if (!version.protocolName().equals("HTTP") || version.majorVersion() != 1) {
      return refuse(505, "this listener supports HTTP/1.0, HTTP/1.1 and HTTP/2");
    }
    return framing(request)
        .or(() -> host(request))
        .or(() -> target(request))
        .or(() -> expectation(request));
  }

  /** A later minor version is served as HTTP/1.1 (RFC 9110, 2.5). */
  static boolean isHttp11(HttpRequest request) {
    return request.protocolVersion().minorVersion() > 0;
  }

  /** Returns the path and query. The host of an absolute target replaces Host (RFC 9112, 3.2.2). */
  static String toOriginForm(HttpRequest request) {
    Matcher absolute = ABSOLUTE.matcher(request.uri());
    if (!absolute.matches()) {
      return request.uri();
    }
    request.headers().set(HttpHeaderNames.HOST, absolute.group(1));
    String rest = absolute.group(2) == null ? "" : absolute.group(2);
    return rest.startsWith("/") ? rest : "/" + rest;
  }

  /** RFC 9112, 6.1 and 6.3. */
  private static Optional<Reply> framing(HttpRequest request) {
    if (!request.headers().contains(HttpHeaderNames.TRANSFER_ENCODING)) {
      return Optional.empty();
    }
    List<String> codings =
        Splitter.on(',')
            .trimResults()
            .omitEmptyStrings()
            .splitToList(
                Ascii.toLowerCase(
                    String.join(",", request.headers().getAll(HttpHeaderNames.TRANSFER_ENCODING))));
    if (!isHttp11(request)) {
      return refuse(400, "HTTP/1.0 has no Transfer-Encoding: send Content-Length");
    }
    return codings.size() > 1
        ? refuse(501, "the only supported Transfer-Encoding is chunked")
        : Optional.empty();
  }

  /** RFC 9112, 3.2. */
  private static Optional<Reply> host(HttpRequest request) {
    List<String> hosts = request.headers().getAll(HttpHeaderNames.HOST);
    boolean isValid =
        hosts.isEmpty()
            ? !isHttp11(request)
            : hosts.size() == 1 && HOST.matcher(hosts.get(0)).matches();
    return isValid
        ? Optional.empty()
        : refuse(400, "a request needs exactly one Host header, such as Host: localhost:7404");
  }

  private static Optional<Reply> target(HttpRequest request) {
    String target = request.uri();
    if (target.startsWith("/") || ABSOLUTE.matcher(target).matches()) {
      return Optional.empty();
    }
    String method = request.method().name();
    if (method.equals("OPTIONS") && target.equals("*")) {
      return Optional.empty();
    }
    return method.equals("CONNECT")
        ? refuse(501, "this listener is not a proxy")
        : refuse(400, "the request target must be a path that starts with /, or an http URL");
  }

  /** RFC 9110, 10.1.1. */
  private static Optional<Reply> expectation(HttpRequest request) {
    return request.headers().getAll(HttpHeaderNames.EXPECT).stream()
            .allMatch(value -> value.isEmpty() || Ascii.equalsIgnoreCase(value, "100-continue"))
        ? Optional.empty()
        : refuse(417, "the only supported expectation is Expect: 100-continue");
  }

  private static Optional<Reply> refuse(int status, String why) {
    return Optional.of(Reply.text(status, why));
  }
}
