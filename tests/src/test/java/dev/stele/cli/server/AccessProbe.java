// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveResponse;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettySslContextChannelCredentials;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One caller's connection, watch and lease at one listener. It uses plain gRPC, because the client
 * would reopen what has ended.
 */
final class AccessProbe implements AutoCloseable {
  static final String SERVED = "served";
  static final String REFUSED = "refused";

  /** A stream has ended as at its credential's expiry, so that the client opens it again. */
  static final String EXPIRED = "expired";

  private static final Pattern REFUSAL =
      Pattern.compile(
          "UNAUTHENTICATED|PERMISSION_DENIED|FORBIDDEN|PermissionDenied|user name is empty"
              + "|may not write lease/");
  private static final Pattern NO_LEADER = Pattern.compile("code=UNAVAILABLE.*leader");
  private static final Pattern DISCONNECT = Pattern.compile("GOAWAY|Network closed");

  private final String address;
  private final boolean isEtcd;
  private final TlsFiles files;
  private final ChannelCredentials credentials;
  private final String token;
  private final ManagedChannel channel;
  private @Nullable Call watch;
  private @Nullable Call lease;
  private String renewal = "";

  AccessProbe(String address, boolean isEtcd, TlsFiles files) throws Exception {
    this(address, isEtcd, files, credentials(files));
  }

  private AccessProbe(
      String address, boolean isEtcd, TlsFiles files, ChannelCredentials credentials) {
    this.credentials = credentials;
    this.address = address;
    this.isEtcd = isEtcd;
    this.files = files;
    this.token = "";
    channel = Grpc.newChannelBuilder(address, credentials).build();
  }

  private static ChannelCredentials credentials(TlsFiles files) throws Exception {
    SslContextBuilder tls = GrpcSslContexts.forClient().trustManager(files.authorities().toFile());
    if (files.certificate().isPresent()) {
      // Netty would encrypt the key for a key store, which is slow.
      tls.keyManager(TlsContext.ofClient(files).keys());
    }
    return NettySslContextChannelCredentials.create(tls.build());
  }

  /** A new connection with the same certificate. */
  AccessProbe at(String address, boolean isEtcd) {
    return new AccessProbe(address, isEtcd, files, credentials);
  }

  /** A caller with a token. It shares the connection of {@code other}, as behind a proxy. */
  AccessProbe(AccessProbe other, String token) {
    address = other.address;
    isEtcd = other.isEtcd;
    files = other.files;
    credentials = other.credentials;
    channel = other.channel;
    this.token = token;
  }

  /** Watches the key that {@link #write} gives this name, and keeps a lease alive. */
  void open(String name) throws Exception {
    if (isEtcd) {
      watch =
          new Call(dev.stele.proto.etcd.WatchGrpc.getWatchMethod())
              .send("create_request { key: '" + name + "' }");
      renewal = "ID: " + field(LeaseGrpc.getLeaseGrantMethod(), "TTL: 3000", "ID");
      lease = new Call(LeaseGrpc.getLeaseKeepAliveMethod());
    } else {
      // Like etcd's, the watch must outlast a pause in which a relay hears from no leader.
      watch =
          new Call(WatchGrpc.getWatchMethod())
              .send(
                  "create { watch_id: 1 now: true stay_without_leader: true selector { prefix: 'config/"
                      + name
                      + "' } }");
      String own = "name: '" + UUID.randomUUID() + "' ";
      renewal =
          "leases { "
              + own
              + "token: "
              + field(
                  LeasesGrpc.getAcquireMethod(), own + "holder: 'me' ttl_millis: 600000", "token")
              + " }";
      lease = new Call(LeasesGrpc.getKeepAliveMethod());
    }
    assertThat(watch.outcome("created")).isEqualTo(SERVED);
    assertThat(withALeader(this::renew)).isEqualTo(SERVED);
  }

  /** A field of the response to a call that must succeed. */
  String field(MethodDescriptor<?, ?> method, String request, String name) throws Exception {
    Object response = new Call(method).send(request).next();
    assertThat(response).isInstanceOf(Message.class);
    Message message = (Message) response;
    return message.getField(message.getDescriptorForType().findFieldByName(name)).toString();
  }

  String write(String name) throws Exception {
    return (isEtcd
            ? new Call(KVGrpc.getPutMethod()).send("key: '" + name + "'")
            : new Call(FactsGrpc.getPutMethod()).send("key: 'config/" + name + "'"))
        .outcome("header");
  }

  /** The server answers it alone, so that the leader's check cannot hide a relay's mistake. */
  private String read() throws Exception {
    return (isEtcd
            ? new Call(KVGrpc.getRangeMethod()).send("key: 'a' serializable: true")
            : new Call(FactsGrpc.getGetMethod()).send("key: 'config/a'"))
        .outcome("header");
  }

  /** A relay that has lost the leader ends the stream, and a client then opens another. */
  private String renew() throws Exception {
    Call open = Objects.requireNonNull(lease);
    String outcome = open.send(renewal).outcome("TTL|renewed_ttl_millis");
    if (NO_LEADER.matcher(outcome).find()) {
      lease = new Call(open.method);
    }
    return outcome;
  }

  /** A relay's pause says nothing about access, so the call is repeated until it has an answer. */
  private static String withALeader(Callable<String> call) {
    return await()
        .atMost(LocalRelay.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInSameThread()
        .until(call, outcome -> !NO_LEADER.matcher(outcome).find());
  }

  /** A certificate is presented with a new connection, and a token with each call. */
  String newCall() throws Exception {
    try (AccessProbe other = token.isEmpty() ? at(address, isEtcd) : new AccessProbe(this, token)) {
      return other.write("a");
    }
  }

  /**
   * Call it after the watched key was written. The streams come first, because a refused call may
   * close them.
   */
  Map<String, String> outcomes() throws Exception {
    return Map.of(
        "watch",
        Objects.requireNonNull(watch).outcome("events"),
        "lease",
        withALeader(this::renew),
        "read",
        withALeader(this::read),
        "write",
        withALeader(() -> write("a")),
        "new call",
        withALeader(this::newCall));
  }

  /** Waits until the server ends the idle watch. */
  void awaitEnd() throws Exception {
    Objects.requireNonNull(watch).end.get(90, TimeUnit.SECONDS);
  }

  @Override
  public void close() {
    Stream.of(watch, lease)
        .filter(Objects::nonNull)
        .forEach(open -> open.call.cancel("done", null));
    if (token.isEmpty()) {
      channel.shutdownNow();
    }
  }

  @Override
  public String toString() {
    return (isEtcd ? "etcd at " : "native at ") + address;
  }

  private final class Call extends ClientCall.Listener<Message> {
    private final MethodDescriptor<Message, Message> method;
    private final ClientCall<Message, Message> call;
    private final BlockingQueue<Object> received = new LinkedBlockingQueue<>();
    private final CompletableFuture<Status> end = new CompletableFuture<>();

    @SuppressWarnings("unchecked") // Every method takes and returns messages.
    Call(MethodDescriptor<?, ?> descriptor) {
      method = (MethodDescriptor<Message, Message>) descriptor;
      call = channel.newCall(method, CallOptions.DEFAULT);
      Metadata headers = new Metadata();
      if (!token.isEmpty()) {
        headers.put(
            Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + token);
      }
      call.start(this, headers);
      call.request(Integer.MAX_VALUE);
    }

    Call send(String text) throws IOException {
      Message.Builder request = method.parseRequest(InputStream.nullInputStream()).toBuilder();
      TextFormat.merge(text, request);
      call.sendMessage(request.build());
      if (method.getType().clientSendsOneMessage()) {
        call.halfClose();
      }
      return this;
    }

    Object next() throws InterruptedException {
      return Objects.requireNonNull(
          received.poll(30, TimeUnit.SECONDS), "no response to " + method.getFullMethodName());
    }

    /**
     * Served if the next response has {@code field}, and refused if the caller's access is the
     * cause. Any other failure, such as a node without a leader, is returned as its text.
     */
    String outcome(String field) throws InterruptedException {
      Object response = next();
      String text = response.toString();
      if (response instanceof Status status) {
        return outcome(status);
      }
      if (text.matches("(?s).*\\b(canceled:|ended \\{|lost:).*")) {
        return REFUSAL.matcher(text).find() ? REFUSED : text;
      }
      if (text.matches("(?s).*\\b(" + field + ")\\b.*")) {
        return SERVED;
      }
      // etcd reports a lost lease by a TTL of 0. What remains are progress notifications.
      return response instanceof LeaseKeepAliveResponse ? "the lease has ended" : outcome(field);
    }

    private String outcome(Status status) {
      String text = status.toString();
      boolean isDisconnected =
          status.getCode() == Status.Code.UNAVAILABLE
              && files.certificate().isPresent()
              && (status.getCause() != null || DISCONNECT.matcher(text).find());
      if (REFUSAL.matcher(text).find()) {
        return REFUSED;
      }
      if (method.getType().serverSendsOneMessage()) {
        // A rejected certificate ends the connection.
        return isDisconnected ? REFUSED : text;
      }
      return status.isOk() || isDisconnected || text.contains("stream has expired")
          ? EXPIRED
          : text;
    }

    @Override
    public void onMessage(Message message) {
      received.add(message);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      received.add(status);
      end.complete(status);
    }
  }
}
