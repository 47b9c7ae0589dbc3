// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import com.google.protobuf.Any;
import com.google.protobuf.Message;
import com.google.rpc.ErrorInfo;
import dev.stele.proto.v1.JsonError;
import dev.stele.server.api.json.JsonRoutes;
import dev.stele.server.api.json.MessageReader;
import dev.stele.server.api.json.MessageWriter;
import dev.stele.server.core.model.Reason;
import dev.stele.server.transport.call.ErrorTable;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import io.grpc.util.AdvancedTlsX509KeyManager;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import javax.net.SocketFactory;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.ObjectMapper;

/**
 * Makes gRPC calls through the JSON API, so that one test covers both protocols. All that a node
 * sends reaches the test: headers as metadata, and JSON through the strict reader.
 */
final class JsonChannel extends Channel implements AutoCloseable {
  private static final MessageWriter WRITER = new MessageWriter(kind -> false);
  private static final String ERROR_LINE = "{\"error\":";

  private final SocketFactory sockets;
  private final int port;
  private final Queue<RawHttp> idle = new ConcurrentLinkedQueue<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  JsonChannel(SocketFactory sockets, int port) {
    this.sockets = sockets;
    this.port = port;
  }

  /** Sockets that present the certificate of {@code shown}, if any, even if it has expired. */
  static SocketFactory tls(TlsFiles shown, Path trusted) throws Exception {
    KeyManager[] keys = {};
    if (shown.certificate().isPresent()) {
      AdvancedTlsX509KeyManager key = new AdvancedTlsX509KeyManager();
      key.updateIdentityCredentials(
          shown.certificate().get().toFile(), shown.key().orElseThrow().toFile());
      keys = new KeyManager[] {key};
    }
    TlsFiles trust = new TlsFiles(trusted, Optional.empty(), Optional.empty(), Optional.empty());
    SSLContext ssl = SSLContext.getInstance("TLS");
    ssl.init(keys, new TrustManager[] {TlsContext.ofClient(trust).servers()}, null);
    return ssl.getSocketFactory();
  }

  static Optional<JsonRoutes.Route> route(MethodDescriptor<?, ?> method) {
    return JsonRoutes.ALL.stream()
        .filter(route -> route.rpc().getFullMethodName().equals(method.getFullMethodName()))
        .findAny();
  }

  @Override
  public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
    return new JsonCall<>(method, route(method).orElseThrow(), options);
  }

  @Override
  public String authority() {
    return "127.0.0.1:" + port;
  }

  @Override
  public void close() {
    threads.shutdownNow();
    idle.forEach(JsonChannel::disconnect);
  }

  private static void disconnect(@Nullable RawHttp http) {
    try {
      if (http != null) {
        http.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Connections are kept, as a gRPC channel keeps its own, until the node closes them. */
  RawHttp.Response post(String path, Map<String, String> headers, String body) throws IOException {
    RawHttp kept = idle.poll();
    RawHttp http = kept == null ? RawHttp.connect(sockets, port) : kept;
    try {
      RawHttp.Response response = http.exchange("POST", path, headers, body);
      idle.add(http);
      return response;
    } catch (IOException e) {
      disconnect(http);
      if (kept == null || e instanceof SocketTimeoutException) {
        throw e;
      }
      return post(path, headers, body);
    }
  }

  private final class JsonCall<Q, R> extends ClientCall<Q, R> {
    private final MethodDescriptor<Q, R> method;
    private final JsonRoutes.Route route;
    private final CallOptions options;
    private final Map<String, String> headers = new HashMap<>();
    private final Semaphore wanted = new Semaphore(0);
    private Listener<R> listener;
    private String request = "";
    private volatile @Nullable RawHttp stream;

    JsonCall(MethodDescriptor<Q, R> method, JsonRoutes.Route route, CallOptions options) {
      this.method = method;
      this.route = route;
      this.options = options;
    }

    @Override
    public void start(Listener<R> listener, Metadata metadata) {
      this.listener = listener;
      headers.put("Content-Type", "application/json");
      metadata.keys().forEach(name -> headers.put(name, metadata.get(key(name))));
      if (options.getDeadline() != null) {
        long millis = options.getDeadline().timeRemaining(TimeUnit.MILLISECONDS);
        headers.put("Stele-Timeout", millis + "ms");
      }
      if (route.method().isClientStreaming()) {
        try {
          stream = RawHttp.connect(sockets, port);
          stream.begin(route.path(), headers);
          run(this::readStream);
        } catch (IOException e) {
          disconnect(stream);
          stream = null;
          end(Status.UNAVAILABLE.withCause(e), new Metadata());
        }
      }
    }

    @Override
    public void request(int count) {
      wanted.release(count);
    }

    @Override
    public void sendMessage(Q message) {
      request = WRITER.text(route.rpc().parseRequest(method.streamRequest(message)));
      send(request + "\n");
    }

    @Override
    public void halfClose() {
      if (route.method().isClientStreaming()) {
        send("");
      } else {
        run(this::callOnce);
      }
    }

    private void send(String chunk) {
      try {
        if (stream != null) {
          stream.sendChunk(chunk);
        }
      } catch (IOException ended) {
        // The reading thread reports why.
      }
    }

    @Override
    public void cancel(@Nullable String message, @Nullable Throwable cause) {
      disconnect(stream);
    }

    private void run(Reading reading) {
      threads.execute(() -> {
        try {
          reading.read();
        } catch (IOException | InterruptedException e) {
          end(Status.UNAVAILABLE.withCause(e), new Metadata());
        } catch (RuntimeException e) {
          end(Status.INTERNAL.withCause(e), new Metadata());
        }
      });
    }

    private void callOnce() throws IOException {
      RawHttp.Response response = post(route.path(), headers, request);
      begin(response);
      if (response.status() == 200) {
        deliver(response.body());
        end(Status.OK, new Metadata());
      } else {
        fail(response.body());
      }
    }

    private void readStream() throws IOException, InterruptedException {
      RawHttp.Response head = stream.readHead();
      begin(head);
      if (head.status() != 200) {
        fail(stream.readBody(head));
        return;
      }
      for (String lines = stream.readLine(); lines != null; lines = stream.readLine()) {
        for (String line : lines.lines().toList()) {
          if (line.startsWith(ERROR_LINE)) {
            fail(line.substring(ERROR_LINE.length(), line.length() - 1));
            return;
          }
          wanted.acquire();
          deliver(line);
        }
      }
      end(Status.OK, new Metadata());
    }

    private void begin(RawHttp.Response response) {
      Metadata metadata = new Metadata();
      response.headers().forEach((name, value) -> metadata.put(key(name), value));
      notify(() -> listener.onHeaders(metadata));
    }

    private void deliver(String json) {
      Message prototype =
          ((PrototypeMarshaller<Message>) route.rpc().getResponseMarshaller())
              .getMessagePrototype();
      R response = method.parseResponse(read(prototype, json).toByteString().newInput());
      notify(() -> listener.onMessage(response));
    }

    private void fail(String json) throws IOException {
      JsonError error = (JsonError) read(JsonError.getDefaultInstance(), json);
      Status.Code code = ErrorTable.of(Reason.valueOf(error.getReason())).status();
      ErrorInfo.Builder info =
          ErrorInfo.newBuilder().setDomain(StatusMapping.DOMAIN).setReason(error.getReason());
      new ObjectMapper()
          .readTree(json)
          .properties()
          .forEach(field -> info.putMetadata(field.getKey(), field.getValue().asString()));
      Metadata trailers = new Metadata();
      trailers.put(StatusMapping.REASON, error.getReason());
      trailers.put(
          StatusMapping.DETAILS,
          com.google.rpc.Status.newBuilder()
              .setCode(code.value())
              .addDetails(Any.pack(info.build()))
              .build());
      end(code.toStatus().withDescription(error.getMessage()), trailers);
    }

    private void end(Status status, Metadata trailers) {
      notify(() -> listener.onClose(status, trailers));
    }

    /** A blocking stub waits for its own executor. */
    private void notify(Runnable event) {
      Optional.ofNullable(options.getExecutor()).orElse(Runnable::run).execute(event);
    }
  }

  private static Message read(Message prototype, String json) {
    return MessageReader.read(prototype, json.getBytes(StandardCharsets.UTF_8));
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  private interface Reading {
    void read() throws IOException, InterruptedException;
  }
}
