// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.common.base.Ascii;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.http.JsonDialect;
import dev.stele.server.transport.http.LoopbackGuard;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import dev.stele.tls.AccessToken;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** The JSON of etcd's gateway: Protobuf's standard mapping, with the field names of the files. */
final class GatewayDialect implements JsonDialect {
  /** {@link JsonFormat} builds a tree of the whole request, which takes memory for each token. */
  static final int TOKENS_MAX = 50_000;

  static final int DEPTH_MAX = 200;

  private static final JsonFactory SYNTAX =
      JsonFactory.builder()
          .streamReadConstraints(
              StreamReadConstraints.builder()
                  .maxTokenCount(TOKENS_MAX)
                  .maxNestingDepth(DEPTH_MAX)
                  .build())
          .disable(JsonFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
          .build();
  private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();
  private static final JsonFormat.Printer PRINTER =
      JsonFormat.printer().preservingProtoFieldNames().omittingInsignificantWhitespace();
  private static final Metadata.Key<String> AUTHORIZATION = key(AccessToken.HEADER);
  private static final Metadata.Key<String> TRACEPARENT = key("traceparent");

  private static final String BEARER = "Bearer ";
  private static final Reply PREFLIGHT = new Reply(200, Map.of(), Bytes.EMPTY);

  private final LoopbackGuard loopback;

  /** The setting {@code web.origins}. */
  private final List<String> origins;

  GatewayDialect(LoopbackGuard loopback, List<String> origins) {
    this.origins = origins;
    this.loopback = loopback;
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /** Browsers send Origin with every POST, and only a POST reaches the store. */
  @Override
  public Optional<Reply> check(RequestHead head) {
    if (listedOrigin(head).isPresent()) {
      return Optional.of(PREFLIGHT).filter(_ -> head.method().equals("OPTIONS"));
    }
    return head.header("origin")
        .map(_ -> "this web page may not call etcd.listen: add its origin to web.origins or --cors")
        .or(() -> loopback.refusal(head))
        .map(why ->
            error(Status.PERMISSION_DENIED.withDescription("stele: " + why), new Metadata()));
  }

  @Override
  public Map<String, String> responseHeaders(RequestHead head) {
    return listedOrigin(head)
        .map(origin ->
            Map.of(
                "x-content-type-options", "nosniff",
                "access-control-allow-origin", origin,
                "access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE",
                "access-control-allow-headers", "accept, content-type, authorization",
                "vary", "origin"))
        .orElse(Map.of("x-content-type-options", "nosniff"));
  }

  private Optional<String> listedOrigin(RequestHead head) {
    return head.header("origin")
        .filter(page -> origins.stream().anyMatch(listed -> Ascii.equalsIgnoreCase(listed, page)));
  }

  @Override
  public Reply noRoute(RequestHead head, SortedSet<String> allowed) {
    if (allowed.isEmpty()) {
      return error(Status.NOT_FOUND.withDescription("Not Found"), new Metadata());
    }
    return error(405, Status.UNIMPLEMENTED.withDescription("Method Not Allowed"))
        .with("allow", String.join(", ", allowed));
  }

  @Override
  public Status unimplemented(String method) {
    return EtcdErrors.unimplemented(method);
  }

  /** etcd's clients send their token as {@code token}, or without the scheme. */
  @Override
  public Metadata metadata(RequestHead head) {
    Metadata metadata = new Metadata();
    String token = passed(head, "token", "grpc-metadata-token");
    if (token.isEmpty()) {
      token =
          head.authorization()
              .orElse(head.headers().getOrDefault("grpc-metadata-authorization", ""));
    }
    if (!token.isEmpty()) {
      boolean hasScheme = token.regionMatches(true, 0, BEARER, 0, BEARER.length());
      metadata.put(AUTHORIZATION, hasScheme ? token : BEARER + token);
    }
    pass(passed(head, "hasleader", "grpc-metadata-hasleader"), InboundCall.HAS_LEADER, metadata);
    pass(passed(head, "traceparent", "grpc-metadata-traceparent"), TRACEPARENT, metadata);
    return metadata;
  }

  private static void pass(String value, Metadata.Key<String> key, Metadata metadata) {
    if (!value.isEmpty()) {
      metadata.put(key, value);
    }
  }

  /** The gateway also takes metadata from headers with a prefix. Empty if there is none. */
  private static String passed(RequestHead head, String name, String prefixed) {
    String value = head.headers().get(name);
    return value != null ? value : head.headers().getOrDefault(prefixed, "");
  }

  @Override
  public Optional<Duration> timeout(RequestHead head) {
    return head.grpcTimeout();
  }

  @Override
  public Message decode(Message prototype, RequestHead head, byte[] json) {
    try {
      String text = new String(json, StandardCharsets.UTF_8);
      if (text.isBlank()) {
        return prototype;
      }
      checkSyntax(text);
      Message.Builder request = prototype.newBuilderForType();
      PARSER.merge(text, request);
      return request.build();
    } catch (IOException | JacksonException e) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "request",
          "the body is not a valid "
              + prototype.getDescriptorForType().getName()
              + ": "
              + (e instanceof JacksonException bad ? bad.getOriginalMessage() : e.getMessage()));
    }
  }

  /** {@link JsonFormat} itself is lenient, and ignores what follows the first value. */
  private static void checkSyntax(String text) throws IOException {
    try (JsonParser parser = SYNTAX.createParser(ObjectReadContext.empty(), text)) {
      parser.nextToken();
      parser.skipChildren();
      if (parser.nextToken() != null) {
        throw new IOException("more text follows the JSON object");
      }
    }
  }

  @Override
  public void encode(Message response, OutputStream out) throws IOException {
    write("", response, "", out);
  }

  @Override
  public void encodeLine(Message response, OutputStream out) throws IOException {
    write("{\"result\":", response, "}\n", out);
  }

  private static void write(String before, Message response, String after, OutputStream out)
      throws IOException {
    Writer text = new BufferedWriter(new OutputStreamWriter(out, StandardCharsets.UTF_8), 512);
    PRINTER.appendTo(response, text.append(before));
    text.append(after).flush();
  }

  @Override
  public String streamContentType() {
    return "application/json";
  }

  @Override
  public Reply error(Status status, Metadata trailers) {
    return error(Reply.statusOf(status.getCode()), status);
  }

  /** Older releases of Patroni read only {@code error}. */
  private static Reply error(int httpStatus, Status status) {
    String text = text(status);
    ObjectNode body =
        JsonNodeFactory.instance
            .objectNode()
            .put("error", text)
            .put("code", status.getCode().value())
            .put("message", text);
    return Reply.json(httpStatus, Bytes.utf8(body.toString()));
  }

  @Override
  public byte[] errorLine(Status status, Metadata trailers) {
    int httpStatus = Reply.statusOf(status.getCode());
    ObjectNode line = JsonNodeFactory.instance.objectNode();
    line.putObject("error")
        .put("grpc_code", status.getCode().value())
        .put("http_code", httpStatus)
        .put("message", text(status))
        .put("http_status", HttpResponseStatus.valueOf(httpStatus).reasonPhrase());
    return (line + "\n").getBytes(StandardCharsets.UTF_8);
  }

  private static String text(Status status) {
    return Objects.requireNonNullElse(status.getDescription(), status.getCode().name());
  }
}
