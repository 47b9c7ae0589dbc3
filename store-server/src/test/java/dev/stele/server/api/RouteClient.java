// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.google.protobuf.util.JsonFormat;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.api.RawCall.Heard;
import dev.stele.server.api.RouteTable.Row;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.tls.TlsFiles;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import javax.net.SocketFactory;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** One caller's connections to the listeners of one server. */
final class RouteClient implements AutoCloseable {
  static final String SERVED = "served";
  static final String REFUSED = "refused";

  private static final Pattern ETCD_REFUSAL =
      Pattern.compile("permission denied|user name is empty|invalid auth token|refuses anonymous");
  private static final ObjectMapper MAPPER = new ObjectMapper();
  private static final String LOGIN = "etcdserverpb.Auth/Authenticate";

  private final ManagedChannel api;
  private final ManagedChannel etcd;
  private final JsonChannel json;
  private final JsonChannel gateway;
  private final SocketFactory sockets;
  private final int etcdPort;
  private final boolean logsIn;
  private String token;

  /**
   * @param token empty for none
   * @param logsIn whether it sends its password before each call, as Go's client does for streams
   */
  RouteClient(StoreConfig server, TlsFiles shown, Path trusted, String token, boolean logsIn) {
    this.token = token;
    this.logsIn = logsIn;
    etcdPort = server.etcd().listen().orElseThrow().port();
    try {
      TlsChannelCredentials.Builder tls =
          TlsChannelCredentials.newBuilder().trustManager(trusted.toFile());
      if (shown.certificate().isPresent()) {
        tls.keyManager(shown.certificate().get().toFile(), shown.key().orElseThrow().toFile());
      }
      api = Grpc.newChannelBuilder(server.api().listen().toString(), tls.build()).build();
      etcd = Grpc.newChannelBuilder("127.0.0.1:" + etcdPort, tls.build()).build();
      sockets = JsonChannel.tls(shown, trusted);
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
    gateway = new JsonChannel(sockets, etcdPort);
    json = new JsonChannel(sockets, server.web().listen().orElseThrow().port());
  }

  /** The first response, or why there is none. */
  private record Answer(@Nullable Message message, String failure) {}

  /** Makes a call that must succeed. */
  Message must(String method, String request) {
    Answer answer =
        call(Objects.requireNonNull(RouteTable.METHODS.get(method)), Protocol.GRPC, request);
    return Objects.requireNonNull(answer.message(), () -> method + ": " + answer.failure());
  }

  /** {@link #SERVED}, {@link #REFUSED}, or the message of any other error. */
  String outcome(Row row, Protocol protocol, String request) {
    if (logsIn) {
      Answer login =
          call(
              Objects.requireNonNull(RouteTable.METHODS.get(LOGIN)),
              Protocol.GRPC,
              "name: 'password' password: 'example'");
      if (login.message() == null && !login.failure().contains("not enabled")) {
        return "login failed: " + login.failure();
      }
      token = login.message() == null ? "" : RoutedCluster.field(login.message(), "token");
    }
    Answer answer =
        row.isEtcd() && protocol == Protocol.JSON
            ? gateway(row, request)
            : call(row.method(), protocol, request);
    if (answer.message() instanceof WatchResponse watch && watch.getCanceled()) {
      return ofEtcd(watch.getCancelReason());
    }
    String outcome =
        answer.message() == null ? answer.failure() : AccessMatrixTest.outcome(answer.message());
    return outcome.equals("FORBIDDEN") || outcome.equals("UNAUTHENTICATED") ? REFUSED : outcome;
  }

  private static String ofEtcd(String error) {
    return ETCD_REFUSAL.matcher(error).find() ? REFUSED : error;
  }

  /** The native listener over gRPC. */
  Channel api() {
    return withToken(api);
  }

  /** The etcd listener over gRPC. */
  Channel etcd() {
    return withToken(etcd);
  }

  private Channel withToken(Channel channel) {
    return token.isEmpty()
        ? channel
        : ClientInterceptors.intercept(
            channel,
            MetadataUtils.newAttachHeadersInterceptor(
                RawCall.headers("authorization", "Bearer " + token)));
  }

  private Answer call(MethodDescriptor<?, ?> method, Protocol protocol, String request) {
    boolean isNative = method.getFullMethodName().startsWith("stele.");
    Channel channel = !isNative ? etcd : protocol == Protocol.GRPC ? api : json;
    Heard heard = RawCall.listen(withToken(channel), method, parse(method, request).toByteArray());
    if (heard.status().isOk()) {
      return new Answer(
          (Message) method.parseResponse(new ByteArrayInputStream(heard.messages().get(0))), "");
    }
    String text = String.valueOf(heard.status().getDescription());
    return new Answer(
        null,
        !isNative
            ? ofEtcd(text)
            : heard.reason().matches("FORBIDDEN|UNAUTHENTICATED") ? REFUSED : text);
  }

  private Answer gateway(Row row, String request) {
    try {
      String path = "/v3/" + row.gateway();
      Map<String, String> headers = token.isEmpty() ? Map.of() : Map.of("Authorization", token);
      String line =
          JsonFormat.printer().omittingInsignificantWhitespace().print(parse(row.method(), request))
              + "\n";
      MethodDescriptor.MethodType type = row.method().getType();
      if (type == MethodDescriptor.MethodType.UNARY) {
        return answer(row, gateway.post(path, headers, line).body(), false);
      }
      try (RawHttp http = RawHttp.connect(sockets, etcdPort)) {
        http.begin(path, headers);
        http.sendChunk(line);
        if (type.clientSendsOneMessage()) {
          http.sendChunk("");
        }
        RawHttp.Response head = http.readHead();
        boolean isStream = head.status() == 200 && !type.serverSendsOneMessage();
        return answer(row, isStream ? http.readLine() : http.readBody(head), isStream);
      }
    } catch (IOException e) {
      return new Answer(null, e.toString());
    }
  }

  private static Answer answer(Row row, String text, boolean isStream) throws IOException {
    JsonNode body = MAPPER.readTree(text);
    if (body.has("error")) {
      return new Answer(null, ofEtcd(body.findValue("message").asString()));
    }
    Message.Builder response = builder(row.method().getResponseMarshaller());
    JsonFormat.parser().merge((isStream ? body.get("result") : body).toString(), response);
    return new Answer(response.build(), "");
  }

  private static Message parse(MethodDescriptor<?, ?> method, String text) {
    Message.Builder request = builder(method.getRequestMarshaller());
    try {
      TextFormat.merge(text, request);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(text, e);
    }
    return request.build();
  }

  private static Message.Builder builder(MethodDescriptor.Marshaller<?> marshaller) {
    return ((Message) ((MethodDescriptor.PrototypeMarshaller<?>) marshaller).getMessagePrototype())
        .newBuilderForType();
  }

  @Override
  public void close() {
    api.shutdownNow();
    etcd.shutdownNow();
    json.close();
    gateway.close();
  }
}
