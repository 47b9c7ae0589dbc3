// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.abort;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import dev.stele.proto.v1.NumberRange;
import dev.stele.proto.v1.Pool;
import dev.stele.server.api.RouteTable.Row;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.SteadyLeader;
import dev.stele.tls.AccessToken;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A leader, a follower and a relay with all listeners, and the tenants acme and beta. Every
 * credential has acme's role. The relay has only its clients' roles.
 */
final class RoutedCluster implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  enum Route {
    LEADER,
    FOLLOWER,
    RELAY
  }

  enum Credential {
    NONE,
    CERTIFICATE,
    COMMON_NAME,
    NO_COMMON_NAME,
    TOKEN,
    JWT,
    PASSWORD,
    NO_COMMON_NAME_AND_PASSWORD;

    /** Only the etcd listener trusts etcd's CA. */
    boolean isOnlyForEtcd() {
      return name().contains("COMMON_NAME");
    }

    boolean hasRole() {
      return this != NONE && this != NO_COMMON_NAME;
    }
  }

  final LocalCluster cluster;
  private final Path folder;
  private final Map<Route, StoreServer> servers = new EnumMap<>(Route.class);
  private final Map<List<Object>, RouteClient> clients = new HashMap<>();
  private final Map<String, String> relaySettings = new HashMap<>();
  private final String jwt;
  private final TlsFiles admin;
  private int number;

  /**
   * @param closed whether the nodes trust etcd's CA
   */
  RoutedCluster(Path folder, boolean closed) throws Exception {
    this(folder, closed, Map.of());
  }

  /**
   * @param common more settings for the nodes and the relay
   */
  RoutedCluster(Path folder, boolean closed, Map<String, String> common) throws Exception {
    this.folder = folder;
    Map<String, String> settings =
        SteadyLeader.with(
            Map.of(
                "tls.mode",
                "require",
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT));
    settings.putAll(common);
    relaySettings.putAll(common);
    if (closed) {
      certificate("ca", "/CN=etcd-ca");
      certificate("named", "/CN=named");
      certificate("unnamed", "/O=unnamed");
      relaySettings.put("etcd.client-ca", folder.resolve("ca.crt").toString());
      settings.putAll(relaySettings);
    }
    cluster = LocalCluster.start(2, settings);
    int leader = cluster.awaitLeader(TIMEOUT);
    servers.put(Route.LEADER, cluster.node(leader));
    servers.put(Route.FOLLOWER, cluster.node(1 - leader));
    admin = cluster.admin("root");
    ECKey key = new ECKeyGenerator(Curve.P_256).generate();
    jwt = OpenStreamsTest.jwt(key, Duration.ofHours(12).toSeconds());
    permit("issuer/corp", "iss https://id.example\naud stele\nkey " + key.toPublicJWK());
    defineTenants();
    configureRelay();
    restartRelay();
  }

  static String token(String name) {
    return "stele_" + name + "X".repeat(43 - name.length());
  }

  private void defineTenants() throws Exception {
    for (String name : List.of("acme", "beta", "token")) {
      permit("token/" + name, "sha256 " + AccessToken.of(token(name)).orElseThrow().sha256());
    }
    for (String tenant : List.of("acme", "beta")) {
      permit("tenant/" + tenant, "etcd /" + tenant + "/");
      permit("role/" + tenant, "read tenant:" + tenant + "\nwrite tenant:" + tenant);
      permit("grant/" + tenant, "name token:" + tenant + "\nrole " + tenant);
    }
    permit(
        "grant/clients",
        "role acme\nname spiffe://stele/client/app\nname cn:named\nname token:token\nname token:password\nname jwt:corp/bob");
    permit("grant/relay", "name spiffe://stele/relay/eu\nrole relay\nrole acme\nrole beta");
    admin().must("etcdserverpb.Auth/UserAdd", "name: 'password' password: 'example'");
    Pool pool =
        Pool.newBuilder().setNumbers(NumberRange.newBuilder().setFirst(1).setLast(60_000)).build();
    for (String tenant : List.of("acme", "beta")) {
      admin()
          .must(
              "stele.v1.Facts/Put",
              "key: 'pool/"
                  + tenant
                  + "' body: '"
                  + TextFormat.escapeBytes(pool.toByteString())
                  + "'");
    }
  }

  private void configureRelay() throws Exception {
    Path tls = cluster.directory().resolve("tls");
    CertificateIssuer.Issued issued =
        CertificateIssuer.read(tls.resolve("ca.crt"), tls.resolve("ca.key"))
            .node(
                CertificateName.relay("stele", "eu"),
                List.of("127.0.0.1"),
                Instant.now(),
                Duration.ofHours(12));
    PemFiles.write(tls.resolve("eu.key"), issued.key(), true);
    PemFiles.write(tls.resolve("eu.crt"), List.of(issued.certificate()), true);
    relaySettings.putAll(
        Map.of(
            "node.id",
            "eu",
            "node.data-dir",
            folder.resolve("relay").toString(),
            "relay.upstreams",
            String.join(",", cluster.endpoints()),
            "raft.min-free-space",
            "0B",
            "storage.reserve",
            "0B",
            "storage.block-cache",
            "8MiB",
            "tls.mode",
            "require",
            "tls.ca",
            tls.resolve("ca.crt").toString(),
            "tls.cert",
            tls.resolve("eu.crt").toString(),
            "tls.key",
            tls.resolve("eu.key").toString()));
    for (String listener : List.of("api", "http", "etcd", "web")) {
      relaySettings.put(listener + ".listen", "127.0.0.1:" + FreePorts.find());
    }
  }

  void restartRelay() throws InterruptedException {
    Optional.ofNullable(servers.get(Route.RELAY)).ifPresent(StoreServer::close);
    disconnect();
    StoreServer relay =
        StoreServer.start(StoreConfig.of(relaySettings), StoreServer.Options.embedded());
    servers.put(Route.RELAY, relay);
    assertThat(relay.awaitReady(TIMEOUT)).isTrue();
  }

  /** Restarts a node with other settings for callers. */
  void restartNode(int node, boolean clientCertAuth) {
    cluster.stop(node);
    cluster.restart(
        node,
        old ->
            new StoreConfig(
                old.cluster(),
                old.node(),
                old.api(),
                old.raft(),
                old.http(),
                old.tls(),
                old.storage(),
                old.compaction(),
                old.members(),
                old.auth(),
                old.log(),
                new StoreConfig.Etcd(
                    old.etcd().listen(),
                    old.etcd().advertise(),
                    old.etcd().progressInterval(),
                    old.etcd().tokenTtl(),
                    old.etcd().cert(),
                    old.etcd().key(),
                    old.etcd().clientCa(),
                    old.etcd().maxTxnOps(),
                    old.etcd().maxRequestBytes(),
                    old.etcd().alsoListen(),
                    old.etcd().name(),
                    clientCertAuth,
                    List.of(),
                    old.etcd().quotaBytes(),
                    old.etcd().gateway()),
                old.web(),
                old.trace(),
                StoreConfig.Relay.OFF));
  }

  /** Replaces the relay with one that has no data, and follows {@code node}. */
  void newRelay(int node) throws InterruptedException {
    relaySettings.put("node.data-dir", folder.resolve("relay-of-" + node).toString());
    relaySettings.put("relay.upstreams", cluster.address(node).api());
    restartRelay();
  }

  private void certificate(String name, String subject) throws InterruptedException {
    String command =
        "openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj %s -keyout %s.key -out %<s.crt"
                .formatted(subject, name)
            + (name.equals("ca")
                ? ""
                : " -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE");
    try {
      Process process =
          new ProcessBuilder(command.split(" "))
              .directory(folder.toFile())
              .redirectErrorStream(true)
              .start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      assertThat(process.waitFor()).as(output).isZero();
    } catch (IOException e) {
      abort("needs openssl on the PATH");
    }
  }

  /** Returns once every route has applied it. */
  void permit(String name, String body) throws InterruptedException {
    StoreServer leader = cluster.node(cluster.awaitLeader(TIMEOUT));
    assertThat(leader.putPermission(name, body, TIMEOUT).join())
        .isInstanceOfSatisfying(
            Proposal.Decided.class, it -> assertThat(it.result()).isNotInstanceOf(Refusal.class));
    long revision = leader.revision();
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> servers.values().stream().allMatch(server -> server.revision() >= revision));
  }

  private RouteClient client(Route route, String name, TlsFiles shown, String token) {
    return clients.computeIfAbsent(
        List.of(route, name),
        any ->
            new RouteClient(
                servers.get(route).config(),
                shown,
                admin.authorities(),
                token,
                name.endsWith("PASSWORD")));
  }

  private TlsFiles files(@Nullable String name) {
    Optional<String> own = Optional.ofNullable(name);
    return new TlsFiles(
        admin.authorities(),
        own.map(it -> folder.resolve(it + ".crt")),
        own.map(it -> folder.resolve(it + ".key")),
        Optional.empty());
  }

  RouteClient client(Route route, Credential credential) {
    TlsFiles shown =
        switch (credential) {
          case CERTIFICATE -> cluster.client("app");
          case COMMON_NAME -> files("named");
          case NO_COMMON_NAME, NO_COMMON_NAME_AND_PASSWORD -> files("unnamed");
          default -> files(null);
        };
    String token =
        switch (credential) {
          case TOKEN -> token("token");
          case JWT -> jwt;
          default -> "";
        };
    return client(route, credential.name(), shown, token);
  }

  StoreConfig config(Route route) {
    return servers.get(route).config();
  }

  /** New connections, which the test closes. {@code who} is admin, a tenant, or empty. */
  RouteClient connect(Route route, String who) {
    boolean isAdmin = who.equals("admin");
    return new RouteClient(
        config(route),
        isAdmin ? admin : files(null),
        admin.authorities(),
        isAdmin || who.isEmpty() ? "" : token(who),
        false);
  }

  RouteClient admin() {
    return client(Route.LEADER, "admin", admin, "");
  }

  /** Another caller of {@code tenant}, at the leader. */
  RouteClient owner(String tenant) {
    return client(Route.LEADER, tenant, files(null), token(tenant));
  }

  /** The request of {@code row}, for which the tenant's owner creates what it names. */
  String request(Row row, String tenant) {
    Map<String, String> words = new HashMap<>();
    return Pattern.compile("\\$[A-Z_]+")
        .matcher(row.request())
        .replaceAll(word -> Matcher.quoteReplacement(value(word.group(), tenant, words)));
  }

  private String value(String word, String tenant, Map<String, String> words) {
    if (!words.containsKey(word)) {
      words.put(word, create(word, tenant, words));
    }
    return words.get(word);
  }

  private String create(String word, String tenant, Map<String, String> words) {
    RouteClient owner = owner(tenant);
    // Counts down, away from the claims that Next takes.
    int next = 60_000 - number++;
    String name = tenant + "/" + next;
    return switch (word) {
      case "$T" -> tenant;
      case "$N" -> Integer.toString(next);
      case "$TOKEN" -> token("new");
      case "$WATCH" -> "create { " + WatchCall.create(1, "desired/" + tenant + "/") + " }";
      case "$LEASE" ->
          lease(
              name,
              owner.must(
                  "stele.v1.Leases/Acquire", "name: '" + name + "' holder: 'me' ttl_millis: 60000"),
              "token");
      case "$MEMBER" -> {
        owner.must("stele.v1.Members/Register", MembersTest.registration(name).toString());
        yield lease(
            "member/" + name,
            admin().must("stele.v1.Facts/Get", "key: 'lease/member/" + name + "'"),
            "fact",
            "mod_revision");
      }
      case "$CLAIM" -> {
        owner.must(
            "stele.v1.Claims/Takeover",
            "claim: 'claim/" + name + "' lease " + value("$LEASE", tenant, words));
        yield "claim/" + name;
      }
      case "$ID" -> field(owner.must("etcdserverpb.Lease/LeaseGrant", "TTL: 60"), "ID");
      case "$ETCD_LEASE" -> {
        String lease = EtcdKeys.leaseName(Long.parseLong(value("$ID", tenant, words)));
        yield lease(
            lease,
            admin().must("stele.v1.Facts/Get", "key: 'lease/" + lease + "'"),
            "fact",
            "mod_revision");
      }
      case "$LEADER" ->
          "{" + field(campaign(name, value("$ID", tenant, words), owner), "leader") + "}";
      case "$ELECTION" -> {
        campaign(name, value("$ID", tenant, words), owner);
        yield "/" + name;
      }
      default -> throw new IllegalArgumentException(word);
    };
  }

  private static Message campaign(String name, String lease, RouteClient owner) {
    return owner.must("v3electionpb.Election/Campaign", "name: '/" + name + "' lease: " + lease);
  }

  private static String lease(String name, Message response, String... token) {
    return "{ name: '" + name + "' token: " + field(response, token) + " }";
  }

  static String field(Message message, String... path) {
    Object at = message;
    for (String name : path) {
      Message parent = (Message) at;
      at = parent.getField(parent.getDescriptorForType().findFieldByName(name));
    }
    return at.toString();
  }

  private void disconnect() {
    clients.values().forEach(RouteClient::close);
    clients.clear();
  }

  @Override
  public void close() {
    disconnect();
    servers.get(Route.RELAY).kill();
    cluster.close();
  }
}
