// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.cli.Cli;
import dev.stele.cli.CliException;
import dev.stele.cli.Terminal;
import dev.stele.server.boot.DataDirectory;
import dev.stele.server.boot.config.EffectiveSettings;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.AnonymousCallers;
import dev.stele.server.testing.FreePorts;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How {@code stele etcd serve} turns flags into a configuration. No node is started. */
final class EtcdFlagsTest {
  private static final String TLS =
      "--listen-client-urls=https://127.0.0.1:2379 --listen-peer-urls=https://127.0.0.1:2380"
          + " --initial-advertise-peer-urls=https://127.0.0.1:2380 --cert-file=s.crt --key-file=s.key"
          + " --peer-cert-file=p.crt --peer-key-file=p.key --peer-trusted-ca-file=ca.crt";

  @TempDir Path directory;

  private LoadedConfig load(String flags, Map<String, String> environment) throws Exception {
    return EtcdServeCommand.prepare(
        ServedMember.terminal(directory, environment),
        List.of(flags.replace("TLS ", TLS + " ").split(" ", -1)));
  }

  @ParameterizedTest
  @CsvSource({
    "http://127.0.0.1, http://10.0.0.1, false, REFUSED_EXCEPT_ETCD",
    "http://10.0.0.2, http://10.0.0.1, false, REFUSED_EXCEPT_ETCD",
    "http://10.0.0.1, http://10.0.0.1, false, ALLOWED",
    "http://0.0.0.0, http://10.0.0.1, false, ALLOWED",
    "http://127.0.0.1, http://10.0.0.1, true, ALLOWED",
    "http://0.0.0.0, https://10.0.0.1, true, REFUSED_EXCEPT_ETCD",
    "https://10.0.0.1, http://10.0.0.1, true, ALLOWED"
  })
  void httpClientUrlOpensOnlyItsOwnAddress(
      String client, String peer, String isStated, AnonymousCallers expected) throws Exception {
    String flags =
        "TLS --listen-client-urls=%s:2379 --listen-peer-urls=%2$s:2380 --initial-advertise-peer-urls=%2$s:2380"
            .formatted(client, peer);
    Map<String, String> variables =
        Map.of("STELE_CLUSTER_SECRET", "s".repeat(16), "STELE_INSECURE_NETWORK", isStated);
    assertThat(settings(flags, variables).config().anonymous()).isEqualTo(expected);
  }

  @Test
  void httpsClientUrlOnTheNetworkNeedsCertificatesOrPasswords() throws Exception {
    String flags = "TLS --listen-client-urls=https://10.0.0.1:2379";
    assertThatThrownBy(() -> settings(flags))
        .hasMessageContainingAll("--trusted-ca-file", "STELE_INSECURE_NETWORK");
    assertThat(settings(flags + " --trusted-ca-file=ca.crt").config().anonymous())
        .isEqualTo(AnonymousCallers.REFUSED);
    assertThat(settings(flags, Map.of("STELE_CLUSTER_AUTH", "enforce")).config().anonymous())
        .isEqualTo(AnonymousCallers.REFUSED);
  }

  @Test
  void mapsTheFlagsOfKubeadmsManifest() throws Exception {
    LoadedConfig loaded =
        load(
            "TLS --listen-client-urls=https://127.0.0.1:2379,https://127.0.0.2:2379 --name=cp1"
                + " --advertise-client-urls=https://127.0.0.2:2379 --client-cert-auth=true"
                + " --data-dir=etcd --feature-gates=InitialCorruptCheck=true --snapshot-count=10000"
                + " --initial-cluster=cp1=https://127.0.0.1:2380 --peer-client-cert-auth=true"
                + " --listen-metrics-urls=http://127.0.0.1:2381 --trusted-ca-file=ca.crt"
                + " --experimental-watch-progress-notify-interval=1m30s",
            Map.of());

    assertThat(EffectiveSettings.of(loaded.config()))
        .containsEntry("etcd.name", "cp1")
        .containsEntry("etcd.listen", "127.0.0.1:2379")
        .containsEntry("etcd.also-listen", "127.0.0.2:2379")
        .containsEntry("etcd.advertise", "https://127.0.0.2:2379")
        .containsEntry("etcd.client-ca", directory.resolve("ca.crt").toString())
        .containsEntry("raft.listen", "127.0.0.1:2380")
        .containsEntry("http.listen", "127.0.0.1:2381")
        .containsEntry("api.listen", "127.0.0.1:2382")
        .containsEntry("tls.mode", "require");
    assertThat(loaded.config().etcd().progressInterval()).hasSeconds(90);
    assertThat(loaded.warnings())
        .containsExactly(
            "ignored, because Stele has no equivalent: --feature-gates, --snapshot-count");
  }

  @ParameterizedTest
  @CsvSource({
    "0, ETCD_NAME, a, true",
    "1h, ETCD_NAME, a, false",
    "100, ETCD_AUTO_COMPACTION_MODE, revision, false",
    "0, STELE_COMPACTION_KEEP_AGE, 2h, false",
    "1h, STELE_COMPACTION_FOLLOW_ETCD, true, true"
  })
  void anExplicitRetentionOutlastsTheCompactionsOfClients(
      String retention, String variable, String value, boolean follows) throws Exception {
    LoadedConfig loaded = load("--auto-compaction-retention " + retention, Map.of(variable, value));
    assertThat(loaded.config().compaction().followEtcd()).isEqualTo(follows);
  }

  @Test
  void withoutARetentionOnlyTheSizeLimitShortensHistory() throws Exception {
    StoreConfig config = load("--name a", Map.of()).config();

    assertThat(config.compaction().keepAge()).hasDays(366);
    assertThat(config.compaction().keepBytes()).isEqualTo(4L << 30);
    assertThat(config.compaction().keepRevisions()).isZero();
    assertThat(config.compaction().interval()).as("what etcd clients cannot drop").hasHours(1);
  }

  @Test
  void corsAdmitsOnlyTheOriginsThatItNames() throws Exception {
    LoadedConfig named = load("--cors https://app.test:8443,http://b.test:80", Map.of());
    assertThat(named.config().web().origins())
        .containsExactly("https://app.test:8443", "http://b.test:80");
    assertThat(named.warnings()).noneMatch(warning -> warning.contains("--cors"));

    LoadedConfig any = load("--cors *", Map.of());
    assertThat(any.config().web().origins()).isEmpty();
    assertThat(any.warnings()).anyMatch(warning -> warning.startsWith("--cors * is ignored"));
  }

  @Test
  void readsVariablesAndLowersLimitsToStelesCeilings() throws Exception {
    LoadedConfig loaded =
        load(
            "-max-request-bytes 33554432 --pre-vote --auto-tls=false --election-timeout 1000",
            Map.of(
                "ETCD_NAME", "a",
                "ETCD_AUTO_COMPACTION_RETENTION", "8",
                "ETCD_CIPHER_SUITES", "",
                "ETCD_SERVICE_PORT", "2379"));

    StoreConfig config = loaded.config();
    assertThat(config.node().dataDir()).isEqualTo(directory.resolve("a.etcd/member/stele"));
    assertThat(config.etcd().maxRequestBytes()).isEqualTo(3 << 20);
    assertThat(config.compaction().keepAge()).hasHours(8);
    assertThat(config.raft().electionTimeoutMax()).hasSeconds(2);
    assertThat(String.join("\n", loaded.warnings()))
        .contains("ETCD_SERVICE_PORT", "--pre-vote", "using 3145728 instead of 33554432");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          --no-such-flag=1 | --no-such-flag is not a flag
          --name | needs a value
          --force-new-cluster | --force-new-cluster needs a member
          --config-file=etcd.yaml | etcd.yaml cannot be read
          --discovery-srv=example.test | --discovery-srv is not supported
          --client-cert-auth=yes | must be true or false
          --listen-client-urls=https://127.0.0.1:2379 | --cert-file is required
          --initial-advertise-peer-urls=https://localhost:2380 | must have the scheme
          --api-port-offset=0 | to no other port
          --api-port-offset=two | must be a whole number
          --listen-client-urls=unix://socket | has only Unix sockets
          --listen-peer-urls=unixs://localhost:0 | has only Unix sockets
          --listen-client-urls=127.0.0.1:2379 | needs URLs
          --listen-peer-urls=http://127.0.0.1:0 --initial-cluster-state=existing | other than 0
          --listen-peer-urls=http://127.0.0.1:0 --initial-cluster=a=http://a:1,b=http://b:1 | other than 0
          --listen-peer-urls=http://0.0.0.0:2380 | STELE_CLUSTER_SECRET
          --initial-cluster=other=http://localhost:2380 | must have default=http://localhost:2380
          --initial-cluster= | --initial-cluster is empty
          --initial-cluster-state=old | must be one of
          --watch-progress-notify-interval=5 | must be a duration
          --host-whitelist=example.test | --host-whitelist is not supported
          --proxy=on | --proxy is not supported
          TLS --peer-cert-file= --peer-auto-tls | --peer-auto-tls is not supported
          TLS --client-cert-auth | --trusted-ca-file is required
          TLS --client-crl-file=crl.pem | --client-crl-file is not supported
          TLS --peer-cert-allowed-cn=etcd | --peer-cert-allowed-cn is not supported
          TLS --tls-min-version=TLS1.1 | must be one of
          TLS --tls-min-version=TLS1.3 --tls-max-version=TLS1.2 | above --tls-max-version
          TLS --cipher-suites=AES128-SHA | unknown suite AES128-SHA
          TLS --cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA --tls-max-version=TLS1.2 | needs a suite
          """)
  void refusesAndCreatesNothing(String flags, String message) {
    assertThatThrownBy(() -> load(flags, Map.of()))
        .isInstanceOf(CliException.class)
        .hasMessageContaining(message);
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void anEmptyMemberListIsRefusedInAFileButNotInAVariableOrWithData() throws Exception {
    Files.writeString(directory.resolve("etcd.yaml"), "initial-cluster: ''");
    assertThatThrownBy(() -> load("--config-file=etcd.yaml", Map.of()))
        .hasMessageContaining("--initial-cluster is empty");

    StoreConfig first = load("--name=a", Map.of("ETCD_INITIAL_CLUSTER", "")).config();
    DataDirectory.open(first.node().dataDir(), "etcd", first.node().id()).close();
    assertThat(load("--name=a --initial-cluster=", Map.of()).config().node())
        .isEqualTo(first.node());
  }

  @Test
  void stelesDataDirectoryVariableIsRefusedInPlaceOfTheFlagButMovesNoMember() throws Exception {
    Map<String, String> variable = Map.of("STELE_NODE_DATA_DIR", directory.resolve("v").toString());
    assertThatThrownBy(() -> load("--name=a", variable))
        .hasMessageContainingAll("--data-dir", "STELE_NODE_DATA_DIR");
    assertThat(directory).isEmptyDirectory();
    assertThat(load("--data-dir=flag", variable).warnings()).isEmpty();

    Path data = load("--name=a", Map.of()).config().node().dataDir();
    LoadedConfig restarted = load("--name=a", variable);
    assertThat(restarted.config().node().dataDir()).isEqualTo(data);
    assertThat(restarted.warnings())
        .anyMatch(it -> it.startsWith("STELE_NODE_DATA_DIR is ignored"));
  }

  @Test
  void aConfigurationFileReplacesTheFlags() throws Exception {
    Files.writeString(
        directory.resolve("etcd.yaml"),
        """
        name: file
        wal-dir:
        proxy: 'off'
        listen-client-urls: https://127.0.0.1:2379,http://127.0.0.1:4001
        listen-metrics-urls: http://127.0.0.1:2381,https://127.0.0.2:2381
        experimental-watch-progress-notify-interval: 90000000000
        cipher-suites: [TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305, TLS_RSA_WITH_AES_128_CBC_SHA]
        client-transport-security: {cert-file: s.crt, key-file: s.key, client-cert-auth: yes, trusted-ca-file: ca.crt}
        peer-transport-security: {cert-file: , auto-tls: false}
        peer-cert-file: p.crt
        next-years-key: 1
        auth-token-ttl: 20
        """);
    LoadedConfig loaded = load("--config-file=etcd.yaml --name=flag --auto-tls", Map.of());

    assertThat(EffectiveSettings.of(loaded.config()))
        .containsEntry("etcd.name", "file")
        .containsEntry("etcd.plaintext", "127.0.0.1:4001")
        .containsEntry("http.also-listen", "https://127.0.0.2:2381")
        .containsEntry("etcd.progress-interval", "90s")
        .containsEntry("etcd.token-ttl", "20s")
        .containsEntry("tls.cipher-suites", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256")
        .containsEntry("etcd.client-cert-auth", "true")
        .containsEntry("tls.mode", "off");
    assertThat(String.join("\n", loaded.warnings()))
        .contains(
            "peer-cert-file, next-years-key",
            "is set: --name, --auto-tls",
            "TLS_RSA_WITH_AES_128_CBC_SHA");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          '' | has no keys
          name: [ | is not valid YAML
          name: [[a]] | needs a plain value for name
          &a {b: {<<: *a}} | contains the alias
          name: a\\n---\\nname: b | sets name in two documents
          peer-transport-security: true | needs keys below
          {listen-peer-urls: "https://localhost:2380", peer-transport-security: {allowed-cn: [etcd]}} | --peer-cert-allowed-cn is not supported
          {listen-client-urls: "https://localhost:2379", client-transport-security: {Allowed-CN: [a]}} | --client-cert-allowed-cn is not supported
          {listen-client-urls: "https://localhost:2379", x: &x {allowed-cn: a}, client-transport-security: {<<: *x}} | --client-cert-allowed-cn is not supported
          """)
  void refusesAConfigurationFile(String content, String message) throws Exception {
    Files.writeString(directory.resolve("etcd.yaml"), content.translateEscapes());

    assertThatThrownBy(() -> load("--config-file=etcd.yaml", Map.of()))
        .isInstanceOf(CliException.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          --name=a | localhost:2382
          --api-port-offset=-10 | localhost:2370
          --listen-client-http-urls=http://127.0.0.1:2382 | localhost:7400
          --initial-cluster=a=http://10.0.0.1:2380,b=http://10.0.0.1:2382 | localhost:7400
          --initial-cluster=a=http://10.0.0.1:2380,b=http://10.0.0.2:2382 | localhost:2382
          --initial-cluster-token=k8s_etcd | localhost:7400
          --listen-client-urls=http://0.0.0.0:4001 | localhost:7400
          --listen-peer-urls=http://127.0.0.1:2380,http://10.0.0.1:2380 | 10.0.0.1:2382
          """)
  void theApiPortAvoidsThePortsOfOtherListeners(String flags, String address) throws Exception {
    EtcdFlags parsed = new EtcdFlags(List.of(flags), Map.of(), directory);

    assertThat(PeerUrls.of(parsed, directory).listen().apiAddress()).isEqualTo(address);
  }

  @Test
  void printsEtcdsVersionLine() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();

    assertThat(
            Cli.run(ServedMember.terminal(directory, Map.of(), out), "etcd", "serve", "--version"))
        .isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .matches("etcd Version: 3[.0-9]+\\Rstele .*\\R");
  }

  @Test
  void refusesSecurityVariablesAndConflicts() {
    assertThatThrownBy(() -> load("TLS --name=a", Map.of("ETCD_PEER_CRL_FILE", "crl.pem")))
        .hasMessageContaining("--peer-crl-file is not supported");
    assertThatThrownBy(
            () -> load("--client-cert-auth=false", Map.of("ETCD_CLIENT_CERT_AUTH", "true")))
        .hasMessageContaining("conflicts with the variable ETCD_CLIENT_CERT_AUTH");
  }

  @Test
  void theCommandLeavesEtcdsFlagsToItsOwnParserAndExitsWith2() {
    Terminal terminal = ServedMember.terminal(directory, Map.of());

    assertThat(Cli.run(terminal, "etcd", "serve", "-heartbeat-interval", "100", "--proxy=on"))
        .isEqualTo(2);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          --enable-v2 | --enable-v2
          --auto-tls --cert-file=s.crt --client-cert-auth | --cert-file, --client-cert-auth, --auto-tls
          --peer-trusted-ca-file=ca.crt --peer-cert-allowed-cn=etcd | peer connections have no TLS
          --listen-client-urls=unix://socket:0,http://127.0.0.1:2379 | unix://socket:0
          --listen-metrics-urls=unix://metrics:0 | unix://metrics:0
          --advertise-client-urls=unix://socket:0 | unix://socket:0
          TLS --listen-client-urls=http://127.0.0.1:0,https://127.0.0.1:2379 | http://127.0.0.1:0
          --discovery-srv-name=a --log-level=WARN -- | --discovery-srv-name
          --auto-compaction-mode=revision --auto-compaction-retention=5m | instead of 300000000000
          --auto-compaction-retention=0h0m0s | is 0
          TLS --auto-tls --peer-auto-tls | --peer-auto-tls is ignored
          TLS --host-whitelist=example.test | --host-whitelist is ignored
          TLS --client-cert-file=c.crt --client-key-file=c.key | --client-cert-file
          """)
  void warnsOfFlagsWithoutAnEffect(String flags, String warning) throws Exception {
    assertThat(String.join("\n", settings(flags).warnings())).contains(warning);
  }

  @ParameterizedTest
  @CsvSource({
    "--name=a, , , ALL",
    "--initial-cluster-state=existing, , , ALL",
    "--initial-cluster-state=new, , , MAJORITY",
    "--name=a, ETCD_INITIAL_CLUSTER_STATE, new, MAJORITY",
    "--config-file=new.yaml, , , MAJORITY",
    "--initial-cluster-state=new, STELE_CLUSTER_FOUNDING, all, ALL"
  })
  void aMajorityFormsTheClusterOnlyIfTheOperatorStatesThatItIsNew(
      String flag, @Nullable String variable, String value, StoreConfig.Founding founding)
      throws Exception {
    Files.writeString(directory.resolve("new.yaml"), "initial-cluster-state: new\n");
    Map<String, String> variables = variable == null ? Map.of() : Map.of(variable, value);
    EtcdFlagSettings settings =
        new EtcdFlagSettings(
            new EtcdFlags(List.of(flag), variables, directory),
            ServedMember.terminal(directory, variables));
    EtcdMember member = EtcdMember.founder(settings.peerUrl(), List.of(settings.peerUrl()), "seed");

    assertThat(settings.load(member).config().cluster().founding()).isEqualTo(founding);
  }

  @Test
  @Tag("integration")
  void theJoinVariableCountsAndAnOverriddenVariableIsNamed() throws Exception {
    String founder =
        "--data-dir=etcd --name=a --listen-peer-urls=http://127.0.0.1:%1$s --initial-advertise-peer-urls=http://127.0.0.1:%1$s"
            .formatted(FreePorts.find());
    Map<String, String> variables =
        Map.of(
            "STELE_CLUSTER_JOIN",
            "true",
            "STELE_CLUSTER_SECRET",
            "sixteen-characters-or-more",
            "STELE_NODE_ID",
            "chosen");
    assertThatThrownBy(() -> load(founder, variables))
        .hasMessageContaining("STELE_CLUSTER_JOIN is true, but no other member was found");
    assertThat(directory.resolve("etcd")).doesNotExist();

    String own = founder.substring(founder.lastIndexOf('=') + 1);
    LoadedConfig loaded =
        load(
            founder + " --initial-cluster=a=" + own + ",b=http://127.0.0.1:" + FreePorts.find(),
            variables);

    assertThat(loaded.config().cluster().join()).isTrue();
    assertThat(loaded.warnings()).anyMatch(it -> it.startsWith("STELE_NODE_ID is ignored"));
  }

  @Test
  @Tag("integration")
  void aSingleMemberFoundsNoClusterWhileItsPeerPortIsInUse() throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String url = "http://127.0.0.1:" + taken.getLocalPort();

      assertThatThrownBy(() ->
              load(
                  "--data-dir=etcd --listen-peer-urls="
                      + url
                      + " --initial-advertise-peer-urls="
                      + url,
                  Map.of()))
          .hasMessageContaining("cannot listen for peers");
    }
    assertThat(directory.resolve("etcd")).doesNotExist();
  }

  @Test
  @Tag("integration")
  void aSingleMemberDoesNotNeedThePortThatItOnlyAdvertises() throws Exception {
    try (ServerSocket proxy = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String flags =
          "--data-dir=etcd --listen-peer-urls=http://127.0.0.1:"
              + FreePorts.findRow(3)
              + " --initial-advertise-peer-urls=http://127.0.0.1:"
              + proxy.getLocalPort();

      assertThat(load(flags, Map.of()).config().cluster().nodes()).hasSize(1);
    }
  }

  private LoadedConfig settings(String flags) throws Exception {
    return settings(flags, Map.of());
  }

  private LoadedConfig settings(String flags, Map<String, String> variables) throws Exception {
    List<String> arguments = List.of(flags.replace("TLS ", TLS + " ").split(" ", -1));
    EtcdFlagSettings settings =
        new EtcdFlagSettings(
            new EtcdFlags(arguments, Map.of(), directory),
            ServedMember.terminal(directory, variables));
    return settings.load(
        EtcdMember.founder(settings.peerUrl(), List.of(settings.peerUrl()), "seed"));
  }

  @ParameterizedTest
  @CsvSource({"2097152", "2_097_152", "2.097152e+06", "2.097152E6", "2097152.0", "0x200000"})
  void readsNumbersInTheNotationsOfYaml(String number) throws Exception {
    Files.writeString(directory.resolve("etcd.yaml"), "name: 1e3\nmax-request-bytes: " + number);
    EtcdFlags flags = new EtcdFlags(List.of("--config-file=etcd.yaml"), Map.of(), directory);

    assertThat(flags.number("max-request-bytes")).contains(2L << 20);
    assertThat(flags.get("name")).contains("1e3");
  }

  /** Without its address it cannot hear the members that joined it before it lost its disk. */
  @Test
  @Tag("integration")
  void aSingleFounderDecidesNothingUntilItCanListen() throws Exception {
    Map<String, String> secret = Map.of("STELE_CLUSTER_SECRET", "the-same-on-every-member");
    String advertised = "--initial-advertise-peer-urls=http://192.0.2.1:2380";

    assertThatThrownBy(() -> load(advertised + " --listen-peer-urls=http://192.0.2.1:2380", secret))
        .isInstanceOf(CliException.class)
        .hasMessageContaining("192.0.2.1 is not an address of this machine");
    assertThat(directory).isEmptyDirectory();
    String listen = " --listen-peer-urls=http://127.0.0.1:" + FreePorts.findRow(3);
    assertThat(load(advertised + listen, secret).config().cluster().nodes())
        .as("behind NAT")
        .hasSize(1);
  }

  @Test
  @Tag("integration")
  void aSingleMemberMayHaveAnyFreePortsAndASpaceInItsName() throws Exception {
    String flags =
        "--listen-client-urls=URL --advertise-client-urls=URL --listen-metrics-urls=URL"
            + " --listen-peer-urls=URL --initial-advertise-peer-urls=URL";
    String any = "http://127.0.0.1:0";
    Map<String, String> named =
        Map.of(
            "ETCD_NAME",
            "my nöde",
            "ETCD_DATA_DIR",
            "data",
            "ETCD_INITIAL_CLUSTER",
            "my nöde=" + any);

    assertThat(EffectiveSettings.of(load(flags.replace("URL", any), named).config()))
        .containsEntry("etcd.name", "my nöde")
        .hasEntrySatisfying("etcd.listen", it -> assertThat(it).matches("127.0.0.1:[0-9]{5}"))
        .hasEntrySatisfying("raft.listen", it -> assertThat(it).matches("127.0.0.1:[0-9]{5}"))
        .containsEntry("api.listen", "127.0.0.1:0");
  }

  @Test
  void aRestoredMemberIgnoresDiscovery() throws Exception {
    Files.createDirectories(directory.resolve("default.etcd/member/snap"));
    assertThat(settings("--discovery-srv=example.test").warnings())
        .anyMatch(it -> it.contains("has data"));
  }

  @Test
  void warnsOfKeysAndVariablesThatEtcdDoesNotRead() throws Exception {
    Files.writeString(
        directory.resolve("etcd.yaml"),
        "{peer-crl-file: a, peer-transport-security: {peer-client-cert-auth: true}}");
    EtcdFlags flags =
        new EtcdFlags(
            List.of("--config-file=etcd.yaml", "--name=a"), Map.of("ETCD_NAME", "b"), directory);
    assertThat(String.join("\n", flags.warnings()))
        .contains("peer-crl-file", "peer-transport-security.peer-client-cert-auth", "--name");
  }

  @ParameterizedTest
  @CsvSource({"revision, 1, 5", "periodic, .5h, 30", "periodic, 72, 60"})
  void compactsAsOftenAsEtcd(String mode, String retention, long minutes) throws Exception {
    LoadedConfig loaded =
        settings("--auto-compaction-mode=" + mode + " --auto-compaction-retention=" + retention);
    assertThat(loaded.config().compaction().interval()).hasMinutes(minutes);
  }

  @Test
  void knowsEveryFlagOfEtcdAndWhetherItTakesAValue() throws Exception {
    for (String line : Files.readAllLines(Path.of("src/test/resources/etcd-flags.txt"))) {
      if (!line.startsWith("#")) {
        List<String> arguments = List.of((line + " --name=last").split(" ", -1));
        assertThat(new EtcdFlags(arguments, Map.of(), directory).get("name"))
            .as(line)
            .contains("last");
      }
    }
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs symbolic links")
  void aMarkerThatCannotBeLookedUpIsNotAFirstStart() throws Exception {
    Path data = Files.createDirectories(directory.resolve("default.etcd/member/stele"));
    // A loop fails for root too, unlike a missing permission.
    Files.createSymbolicLink(data.resolve("node.json"), Path.of("node.json"));

    assertThatThrownBy(() -> load("--name=default", Map.of())).hasMessageContaining("node.json");
    assertThat(data.resolveSibling("stele-member")).doesNotExist();
  }
}
