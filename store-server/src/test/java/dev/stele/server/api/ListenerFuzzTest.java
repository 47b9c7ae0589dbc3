// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.FrameClient.frame;
import static dev.stele.server.api.FuzzInputs.bytes;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.core.AppenderBase;
import com.google.common.base.Throwables;
import com.google.common.primitives.Bytes;
import com.sun.management.ThreadMXBean;
import dev.stele.server.TestTls;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.FreePorts;
import dev.stele.testsupport.Seeds;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Nothing that a caller without credentials sends may stop a node (G8). {@link FuzzTest} covers the
 * messages of admitted callers.
 */
@Tag("integration")
final class ListenerFuzzTest {
  private static final int ROUNDS = 8 * Integer.getInteger("simulations", 1);
  private static final int CONNECTIONS_PER_ROUND = 16;

  /** Far more than a round needs, and less than the sizes that its inputs claim. */
  private static final long ROUND_ALLOCATION_MAX_BYTES = 200 << 20;

  private static final String GROUP = UUID.nameUUIDFromBytes(bytes("stele")).toString();

  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  /** Lets a node act on a write before the next one, or the end of the input, arrives. */
  private static final Duration PACE = Duration.ofMillis(15);

  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** These log at the level DEBUG what they catch, including an {@link Error}. */
  private static final List<Logger> TRANSPORTS =
      List.of(
          logger("dev.stele.server.transport"),
          logger("dev.stele.server.consensus.ratis.transport"));

  private final FuzzInputs inputs = new FuzzInputs(Seeds.ofRun());
  private final Errors errors = new Errors();

  @TempDir private Path directory;

  /** etcd's peer URL leads to API and RAFT. */
  private enum Listener {
    API,
    HTTP,
    ETCD,
    WEB,
    RAFT
  }

  private static Logger logger(String name) {
    return (Logger) LoggerFactory.getLogger(name);
  }

  @BeforeEach
  void collectErrors() {
    errors.start();
    logger(Logger.ROOT_LOGGER_NAME).addAppender(errors);
    for (Logger transport : TRANSPORTS) {
      transport.setLevel(Level.DEBUG);
      transport.setAdditive(false);
      transport.addAppender(errors);
    }
  }

  @AfterEach
  void restoreLoggers() {
    logger(Logger.ROOT_LOGGER_NAME).detachAppender(errors);
    for (Logger transport : TRANSPORTS) {
      transport.setLevel(null);
      transport.setAdditive(true);
      transport.detachAppender(errors);
    }
  }

  @Test
  void aPlaintextNodeAndItsRelayKeepServing() throws Exception {
    try (Node node = new Node("n0", Map.of(), null)) {
      fuzz(node);
      String upstream = node.server.apiAddress().toString();
      try (Node relay = new Node("r0", Map.of("relay.upstreams", upstream), null)) {
        fuzz(relay);
        node.assertWrites();
        await().atMost(MAX_WAIT).until(() -> relay.server.revision() == node.server.revision());
      }
    }
  }

  @Test
  void aSecuredNodeKeepsServing() throws Exception {
    try (Node node = securedNode()) {
      fuzz(node);
      node.assertWrites();
    }
  }

  /** Netty 4.2.17 formatted its error text twice, so the number became the width of a field. */
  @Test
  void aPercentSignInAnInvalidHeaderNameIsNoFormat() throws Exception {
    byte[] request =
        Bytes.concat(
            FuzzInputs.PREFACE,
            frame(FrameClient.SETTINGS, 0, 0, new byte[0]),
            frame(
                FrameClient.HEADERS,
                FrameClient.END_HEADERS | FrameClient.END_STREAM,
                1,
                bytes("\u0083\u0086\u0084\0\u0012Capital%900000000%\1x")));
    String protocolError =
        new String(frame(FrameClient.RESET, 0, 1, new byte[] {0, 0, 0, 1}), ISO_8859_1);
    try (Node node = securedNode()) {
      for (Listener listener : List.of(Listener.API, Listener.HTTP, Listener.ETCD, Listener.WEB)) {
        long before = allocatedByOtherThreads();
        try (Caller caller = node.connect(listener, true)) {
          caller.top.getOutputStream().write(request);
          assertThat(caller.readThrough(protocolError)).contains(protocolError);
        } finally {
          assertUnharmed(node, before, listener.name());
        }
      }
    }
  }

  private Node securedNode() throws Exception {
    TlsFiles files = new TestTls(directory, "stele").node("n0");
    SSLContext anonymous = SSLContext.getInstance("TLS");
    anonymous.init(null, new TrustManager[] {TlsContext.ofClient(files).servers()}, null);
    return new Node(
        "n0",
        Map.of(
            "tls.mode",
            "require",
            "tls.cert",
            files.certificate().orElseThrow().toString(),
            "tls.key",
            files.key().orElseThrow().toString(),
            "tls.ca",
            files.authorities().toString(),
            "http.tls",
            "true",
            "cluster.auth",
            "enforce"),
        anonymous);
  }

  private void fuzz(Node node) throws Exception {
    StringBuilder responses = new StringBuilder();
    for (int round = 0; round < ROUNDS; round++) {
      for (Listener listener : node.ports.keySet()) {
        long before = allocatedByOtherThreads();
        try {
          responses.append(sendRound(node, listener));
        } finally {
          assertUnharmed(
              node, before, "round " + round + " at " + listener + ", seed " + Seeds.ofRun());
        }
      }
    }
    // Otherwise the inputs would all end in the first parser.
    assertThat(List.of("HTTP/1.1 400", "HTTP/1.1 404", "grpc-message"))
        .allMatch(text -> responses.indexOf(text) >= 0);
    node.assertServes();
    await().atMost(MAX_WAIT).untilAsserted(() -> assertThat(node.chargedMemory()).isEmpty());
  }

  /** Returns the responses. */
  private String sendRound(Node node, Listener listener) throws Exception {
    List<Caller> callers = new ArrayList<>();
    try {
      List<byte[]> secondWrites = new ArrayList<>();
      for (int i = 0; i < CONNECTIONS_PER_ROUND; i++) {
        boolean isTlsRecords = inputs.oneIn(node.tls == null ? 16 : 4);
        // Broken records also follow a complete handshake, and plaintext also reaches a TLS port.
        boolean encrypts = node.tls != null && inputs.oneIn(5) == isTlsRecords;
        Caller caller = node.connect(listener, encrypts);
        callers.add(caller);
        List<byte[]> writes = isTlsRecords ? inputs.tls() : requests(listener);
        if (isTlsRecords) {
          if (listener == Listener.RAFT && node.tls != null && !encrypts) {
            caller.askRaftForTls();
          }
          caller.top = caller.socket;
        }
        caller.write(writes.getFirst());
        secondWrites.add(writes.getLast());
      }
      Thread.sleep(PACE);
      for (int i = 0; i < callers.size(); i++) {
        callers.get(i).write(secondWrites.get(i));
      }
      Thread.sleep(PACE);
      callers.forEach(Caller::endInput);
      return String.join("", callers.stream().map(Caller::drain).toList());
    } finally {
      for (Caller caller : callers) {
        caller.close();
      }
    }
  }

  private List<byte[]> requests(Listener listener) throws IOException {
    if (listener == Listener.RAFT) {
      return inputs.raft(GROUP);
    }
    return inputs.oneIn(listener == Listener.API ? 6 : 2) ? inputs.http1() : inputs.http2();
  }

  private static long allocatedByOtherThreads() {
    return THREADS.getTotalThreadAllocatedBytes() - THREADS.getCurrentThreadAllocatedBytes();
  }

  private void assertUnharmed(Node node, long allocatedBefore, String where) {
    assertThat(node.server.fault()).as(where).isEmpty();
    assertThat(errors.logged).as(where).isEmpty();
    assertThat(allocatedByOtherThreads() - allocatedBefore)
        .as("bytes allocated in %s", where)
        .isLessThan(ROUND_ALLOCATION_MAX_BYTES);
  }

  /** A node or a relay in this JVM, with all its listeners. */
  private final class Node implements AutoCloseable {
    final Map<Listener, Integer> ports = new EnumMap<>(Listener.class);
    final @Nullable SSLContext tls;
    final StoreServer server;
    private final CompletableFuture<MeterRegistry> meters = new CompletableFuture<>();

    Node(String id, Map<String, String> more, @Nullable SSLContext tls) throws Exception {
      this.tls = tls;
      Map<String, String> settings = new HashMap<>(more);
      for (Listener listener : Listener.values()) {
        int port = FreePorts.find();
        ports.put(listener, port);
        settings.put(listener.name().toLowerCase(Locale.ROOT) + ".listen", "127.0.0.1:" + port);
      }
      if (more.containsKey("relay.upstreams")) {
        ports.remove(Listener.RAFT);
      } else {
        String addresses = settings.get("api.listen") + "/" + settings.get("raft.listen");
        settings.put("cluster.nodes", id + "=" + addresses);
      }
      settings.put("node.id", id);
      settings.put("node.data-dir", directory.resolve(id).toString());
      settings.put("cluster.secret", "a-secret-that-no-input-has");
      settings.put("raft.min-free-space", "0B");
      settings.put("storage.reserve", "0B");
      server =
          StoreServer.start(
              StoreConfig.of(settings),
              StoreServer.Options.embedded().withMeters(meters::complete));
      if (!server.awaitReady(MAX_WAIT)) {
        String why = server.whyNotReady().orElse("it was late");
        server.kill();
        throw new AssertionError(id + " did not start: " + why);
      }
    }

    Caller connect(Listener listener, boolean encrypts) throws IOException {
      Caller caller = new Caller(ports.get(listener));
      if (encrypts && tls != null) {
        if (listener == Listener.RAFT) {
          caller.askRaftForTls();
        }
        SSLSocket top =
            (SSLSocket)
                tls.getSocketFactory()
                    .createSocket(caller.socket, "127.0.0.1", ports.get(listener), true);
        top.startHandshake();
        caller.top = top;
      }
      return caller;
    }

    void assertServes() throws Exception {
      assertThat(server.awaitReady(MAX_WAIT)).isTrue();
      for (Listener listener : ports.keySet()) {
        try (Caller caller = connect(listener, true)) {
          if (listener == Listener.RAFT) {
            assertThat(caller.readRaftFrame()).as("the kind of the challenge").isEqualTo(1);
          } else if (listener == Listener.API) {
            caller.write(FuzzInputs.PREFACE);
            caller.write(frame(FrameClient.SETTINGS, 0, 0, new byte[0]));
            caller.write(FrameClient.call(1, "grpc.health.v1.Health/Check"));
            caller.write(frame(FrameClient.DATA, FrameClient.END_STREAM, 1, new byte[5]));
            assertThat(caller.readThrough("grpc-status\u00010")).endsWith("grpc-status\u00010");
          } else {
            caller.write(bytes("GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            assertThat(caller.readThrough("\r\n")).as("%s", listener).startsWith("HTTP/1.1 200");
          }
        }
      }
    }

    void assertWrites() {
      assertThat(server.putPermission("role/after", "read desired/", MAX_WAIT))
          .succeedsWithin(MAX_WAIT)
          .isInstanceOf(Proposal.Decided.class);
    }

    List<String> chargedMemory() {
      return meters.resultNow().get("stele.memory.used.bytes").gauges().stream()
          .filter(gauge -> !"caches".equals(gauge.getId().getTag("pool")) && gauge.value() != 0)
          .map(Node::describe)
          .toList();
    }

    private static String describe(Gauge gauge) {
      return gauge.getId().getTags() + " = " + gauge.value();
    }

    @Override
    public void close() {
      server.kill();
    }
  }

  /** One connection, which the node may close at any time. */
  private static final class Caller implements AutoCloseable {
    final Socket socket;

    /** The socket itself, or TLS on top of it. */
    Socket top;

    Caller(int port) throws IOException {
      socket = new Socket(InetAddress.getLoopbackAddress(), port);
      socket.setSoTimeout((int) MAX_WAIT.toMillis());
      socket.setTcpNoDelay(true);
      top = socket;
    }

    void askRaftForTls() throws IOException {
      write(FuzzInputs.RAFT_TLS);
      assertThat(List.of(readRaftFrame(), readRaftFrame())).containsExactly(1, 10);
    }

    /** Returns the frame's kind. */
    int readRaftFrame() throws IOException {
      int length = new DataInputStream(top.getInputStream()).readInt();
      return top.getInputStream().readNBytes(length)[0];
    }

    /** Reads through {@code end}, or until the node closes the connection. */
    String readThrough(String end) throws IOException {
      StringBuilder text = new StringBuilder();
      for (int next; text.indexOf(end) < 0 && (next = top.getInputStream().read()) >= 0; ) {
        text.append((char) next);
      }
      return text.toString();
    }

    void write(byte[] bytes) {
      try {
        top.getOutputStream().write(bytes);
      } catch (IOException closed) {
        // The node has rejected an earlier part.
      }
    }

    void endInput() {
      try {
        socket.shutdownOutput();
      } catch (IOException closed) {
        // The node has rejected the input.
      }
    }

    /** Returns all that the node sends. A valid watch would never end, so silence also ends it. */
    String drain() {
      ByteArrayOutputStream all = new ByteArrayOutputStream();
      try {
        socket.setSoTimeout(2_000);
        top.getInputStream().transferTo(all);
      } catch (IOException resetOrSilent) {
        // The test checks the node, not its response.
      }
      return all.toString(ISO_8859_1);
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  /** Collects the lines at the level ERROR, and those whose cause is an {@link Error}. */
  private static final class Errors extends AppenderBase<ILoggingEvent> {
    final List<String> logged = new CopyOnWriteArrayList<>();

    @Override
    protected void append(ILoggingEvent event) {
      List<Throwable> causes =
          event.getThrowableProxy() instanceof ThrowableProxy proxy
              ? Throwables.getCausalChain(proxy.getThrowable())
              : List.of();
      if (event.getLevel().equals(Level.ERROR)
          || causes.stream().anyMatch(Error.class::isInstance)) {
        logged.add(
            event.getFormattedMessage()
                + (causes.isEmpty()
                    ? ""
                    : ": " + Throwables.getStackTraceAsString(causes.getLast())));
      }
    }
  }
}
