// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.common.base.Ascii;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.Credentials;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Decides what a request is: a gRPC call, a JSON call or a page. Thread-safe. */
final class Dispatcher {
  /** A longer name is cut in error messages. */
  private static final int NAME_MAX_CHARS = 200;

  /** The objects of one decoded header or query parameter. */
  private static final int ENTRY_BYTES = 160;

  private final Site site;
  private final JsonDialect dialect;

  Dispatcher(Site site) {
    this.site = site;
    this.dialect = site.dialect();
  }

  boolean servesHttp2() {
    return site.servesHttp2().getAsBoolean();
  }

  /**
   * Serves a request whose head has arrived. Runs on the event loop.
   *
   * @param target the path with the query
   */
  void dispatch(
      Exchange exchange,
      String method,
      String target,
      Iterable<? extends Map.Entry<? extends CharSequence, ? extends CharSequence>> headers) {
    serve(exchange, method, target, headers);
    exchange.ensureAdmitted();
  }

  private void serve(
      Exchange exchange,
      String method,
      String target,
      Iterable<? extends Map.Entry<? extends CharSequence, ? extends CharSequence>> headers) {
    HeaderMap fields = new HeaderMap(headers);
    RequestHead head;
    try {
      head = RequestHead.of(method, target, fields, exchange.link.connection);
    } catch (RefusedException malformed) {
      exchange.link.rejected(Reason.INVALID_FIELD);
      Reply reply = error(malformed.failure());
      exchange.respond(reply, Map.of(), method.equals("HEAD"));
      return;
    }
    int chars = target.length() + fields.chars();
    if (!exchange.isHttp2()) {
      exchange.link.partialInput.parsed(chars);
    }
    exchange.headBytes = chars;
    exchange.link.connection.stats().userAgent(fields.getOrDefault("user-agent", ""));
    try {
      if (site.servesGrpc() && exchange.isHttp2() && GrpcFormat.isGrpc(head)) {
        grpc(exchange, head);
      } else {
        // Unlike a gRPC call, a JSON call keeps its whole head.
        int values = head.query().values().stream().mapToInt(List::size).sum();
        exchange.headBytes += chars + ENTRY_BYTES * (fields.lines() + values);
        json(exchange, head);
      }
    } catch (RuntimeException e) {
      failed(exchange, head, e);
    }
  }

  private void grpc(Exchange exchange, RequestHead head) {
    Rpc rpc = site.rpcs().find(head.path());
    boolean oneResponse =
        (rpc == null || !rpc.sendsManyResponses())
            && !head.headers().containsKey(Credentials.BATCH.name());
    String encoding = head.headers().getOrDefault("grpc-encoding", "identity");
    CallFormat format = new GrpcFormat(exchange, oneResponse, encoding.equals("gzip"));
    if (!encoding.equals("identity") && !encoding.equals("gzip")) {
      exchange.link.rejected(Reason.INVALID_FIELD);
      format.refuse(
          Status.UNIMPLEMENTED.withDescription(
              "the only supported compression is gzip: use it, or turn compression off"),
          new Metadata());
    } else {
      call(exchange, head, format, head.path(), head::grpcTimeout);
    }
  }

  private void json(Exchange exchange, RequestHead head) {
    Optional<Reply> checked = dialect.check(head);
    if (checked.isPresent()) {
      respond(exchange, head, checked.get());
      return;
    }
    if (!Ascii.equalsIgnoreCase(head.header("content-encoding").orElse("identity"), "identity")) {
      Reply error =
          error(
              Failure.of(
                  Reason.INVALID_FIELD,
                  "Content-Encoding",
                  "Content-Encoding is not supported: send the body uncompressed"));
      respond(
          exchange,
          head,
          new Reply(415, error.headers(), error.body()).with("accept-encoding", "identity"));
      return;
    }
    follow(exchange, head, site.routes().find(head.method(), head.path()).orElse(null));
  }

  private void follow(Exchange exchange, RequestHead head, @Nullable Route route) {
    switch (route) {
      case Route.Choice choice -> follow(exchange, head, choice.choose(head));
      case Route.Prelude prelude -> {
        CallFormat errors =
            new JsonCallFormat(exchange, dialect, head, new Route.Rpc(prelude.method()));
        CallFormat format =
            new PreludeFormat(exchange, prelude, errors, next -> follow(exchange, head, next));
        // A stream is limited by its patience instead of a timeout.
        call(
            exchange,
            head,
            format,
            "/" + prelude.method().getFullMethodName(),
            () -> format.outlivesBody() ? Optional.empty() : dialect.timeout(head));
      }
      case Route.Rpc rpc -> {
        CallFormat format = new JsonCallFormat(exchange, dialect, head, rpc);
        call(
            exchange,
            head,
            format,
            "/" + rpc.method().getFullMethodName(),
            () -> dialect.timeout(head));
      }
      case Route.Resource resource -> {
        CompletableFuture<Reply> unused =
            resource
                .get(head)
                .whenComplete((reply, thrown) ->
                    exchange.link.executeOutOfTurn(() -> {
                      if (thrown == null) {
                        respond(exchange, head, reply);
                      } else {
                        failed(exchange, head, thrown);
                      }
                    }));
      }
      case null ->
          respond(exchange, head, dialect.noRoute(head, site.routes().methods(head.path())));
    }
  }

  private void call(
      Exchange exchange,
      RequestHead head,
      CallFormat format,
      String path,
      Supplier<Optional<Duration>> timeout) {
    Rpc rpc = site.rpcs().find(path);
    if (rpc == null) {
      exchange.link.rejected(Reason.NOT_FOUND);
      String shown =
          path.substring(Math.min(1, path.length()), Math.min(path.length(), NAME_MAX_CHARS + 1));
      format.refuse(dialect.unimplemented(shown), new Metadata());
      return;
    }
    try {
      HttpCall.start(exchange, format, rpc, dialect.metadata(head), timeout.get());
    } catch (RefusedException e) {
      exchange.link.rejected(e.failure().reason());
      format.refuse(StatusMapping.status(e.failure()), StatusMapping.trailers(e.failure()));
    }
  }

  private void respond(Exchange exchange, RequestHead head, Reply reply) {
    switch (reply.status()) {
      case 400, 405, 415, 421 -> exchange.link.rejected(Reason.INVALID_FIELD);
      case 403 -> exchange.link.rejected(Reason.FORBIDDEN);
      case 404 -> exchange.link.rejected(Reason.NOT_FOUND);
      default -> {}
    }
    exchange.respond(reply, dialect.responseHeaders(head), head.method().equals("HEAD"));
  }

  private void failed(Exchange exchange, RequestHead head, Throwable thrown) {
    Failure failure = exchange.link.runtime.failure(thrown);
    if (exchange.hasBegun()) {
      exchange.reset();
    } else {
      respond(exchange, head, error(failure));
    }
  }

  private Reply error(Failure failure) {
    return dialect.error(StatusMapping.status(failure), StatusMapping.trailers(failure));
  }
}
