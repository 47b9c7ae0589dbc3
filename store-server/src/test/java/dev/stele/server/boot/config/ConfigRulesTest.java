// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.stele.server.common.AnonymousCallers;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ConfigRulesTest {
  private static final String SECRET = "0123456789abcdef";
  private static final String TWO_NODES =
      "n0=127.0.0.1:7400/127.0.0.1:7401,n1=127.0.0.1:7410/127.0.0.1:7411";

  @Test
  void theNodeMustBeOneOfTheCluster() {
    assertThat(problems("node.id", "n1"))
        .containsExactly(
            "node.id: \"n1\" is not in cluster.nodes; expected one of n0 (did you mean n0?)");
  }

  @Test
  void duplicateClusterNodeIsRejected() {
    assertThat(
            problems(
                "cluster.secret",
                SECRET,
                "cluster.nodes",
                "n0=127.0.0.1:7400/127.0.0.1:7401,n0=127.0.0.1:7410/127.0.0.1:7401"))
        .containsExactly(
            "cluster.nodes: the id n0 is listed twice",
            "cluster.nodes: 127.0.0.1:7401 is listed twice; every listener needs its own"
                + " address");
  }

  @Test
  void everyListenerHasItsOwnPort() {
    assertThat(problems("raft.listen", "127.0.0.1:7400", "http.listen", "127.0.0.1:7400"))
        .hasSize(3)
        .contains(
            "raft.listen: \"127.0.0.1:7400\" is also api.listen; each listener needs its own"
                + " port");
    assertThat(problems("api.listen", "127.0.0.1:0", "http.listen", "127.0.0.1:0")).isEmpty();
  }

  @Test
  void electionTimeoutsMustBeARange() {
    assertThat(problems("raft.election-timeout-min", "400ms", "raft.election-timeout-max", "400ms"))
        .singleElement()
        .asString()
        .startsWith("raft.election-timeout-max: \"400ms\" must be longer than")
        .contains("split votes");
    assertThat(problems("raft.election-timeout-min", "400ms", "raft.election-timeout-max", "401ms"))
        .isEmpty();
  }

  @Test
  void moreThanOneNodeNeedsASecret() {
    assertThat(problems("cluster.nodes", TWO_NODES))
        .singleElement()
        .asString()
        .startsWith("cluster.secret: must be set, because cluster.nodes has more than one node");
    assertThat(problems("cluster.nodes", TWO_NODES, "cluster.secret", SECRET)).isEmpty();
  }

  @Test
  void theSecretIsInTheConfigurationOrInAFileOfItsOwn() {
    assertThat(problems("cluster.nodes", TWO_NODES, "cluster.secret-file", "secrets")).isEmpty();
    assertThat(problems("cluster.secret", SECRET, "cluster.secret-file", "secrets"))
        .singleElement()
        .asString()
        .startsWith("cluster.secret-file: cannot be set together with cluster.secret");
  }

  @ParameterizedTest
  @ValueSource(strings = {"api", "raft", "http", "etcd", "web"})
  void networkListenerNeedsTlsOrTheOperatorsStatement(String section) {
    String key = section + ".listen";
    assertThat(problems(key, "0.0.0.0:7409", "cluster.secret", SECRET))
        .singleElement()
        .asString()
        .startsWith(key + ": \"0.0.0.0:7409\" can be reached by other machines")
        .contains("stele cert init", "insecure-network: true");
    assertThat(problems(key, "0.0.0.0:7409", "tls.cert", "c", "tls.key", "k", "tls.ca", "a"))
        .isEmpty();
    assertThat(problems(key, "0.0.0.0:7409", "insecure-network", "true")).isEmpty();
    assertThat(problems(key, "0.0.0.0:7409", "raft.allow-unauthenticated-network", "true"))
        .isEmpty();
  }

  @Test
  void certificateImpliesTlsUnlessTheModeIsSet() {
    assertThat(problems("tls.ca", "ca.crt"))
        .hasSize(2)
        .allMatch(problem -> problem.contains("must be set, because tls.mode is \"require\""));
    assertThat(problems("tls.ca", "ca.crt", "tls.mode", "off")).isEmpty();
  }

  @Test
  void anEtcdListenerImpliesEtcdsRetentionUnlessOneIsSet() {
    Duration hour = Duration.ofHours(1);
    Duration year = Duration.ofDays(366);
    assertThat(retention("etcd.listen", "")).containsExactly(hour, 1_000_000, false, Duration.ZERO);
    assertThat(retention("log.level", "info")).containsExactly(year, 0, true, hour);
    assertThat(retention("compaction.follow-etcd", "true"))
        .containsExactly(year, 0, true, Duration.ZERO);
    assertThat(retention("compaction.keep-age", "1h"))
        .containsExactly(hour, 1_000_000, false, Duration.ZERO);
    assertThat(retention("compaction.keep-revisions", "7"))
        .containsExactly(hour, 7, false, Duration.ZERO);
  }

  /** Of a node with an etcd listener and one more setting. */
  private static List<Object> retention(String key, String value) {
    Map<String, String> settings = new HashMap<>(Map.of("etcd.listen", "127.0.0.1:2379"));
    settings.put(key, value);
    StoreConfig.Compaction kept = StoreConfig.of(settings).compaction();
    return List.of(kept.keepAge(), kept.keepRevisions(), kept.followEtcd(), kept.interval());
  }

  @Test
  void formerRefusalOfAnonymousCallersIsNeverDroppedSilently() {
    Map<String, String> settings =
        new HashMap<>(
            Map.of("auth.anonymous", "refuse", "tls.cert", "c", "tls.key", "k", "tls.ca", "a"));
    assertThat(StoreConfig.of(settings).anonymous()).isEqualTo(AnonymousCallers.REFUSED);
    settings.put("tls.mode", "allow");
    assertThatThrownBy(() -> StoreConfig.of(settings))
        .hasMessageContainingAll("auth.anonymous", "set tls.mode to require");
  }

  @Test
  void tlsNeedsItsFilesAndMakesTheRaftPortSafe() {
    assertThat(problems("tls.mode", "allow", "tls.key", "n0.key"))
        .hasSize(2)
        .allMatch(problem -> problem.contains("must be set, because tls.mode is \"allow\""));
    assertThat(problems("http.tls", "true")).singleElement().asString().contains("tls.mode");
    assertThat(
            problems(
                "tls.mode",
                "require",
                "tls.key",
                "n0.key",
                "tls.cert",
                "n0.crt",
                "tls.ca",
                "ca.crt",
                "raft.listen",
                "10.0.0.5:7401",
                "cluster.secret",
                SECRET))
        .isEmpty();
  }

  @Test
  void authModeNeedsFeatureLevelAndEnforceNeedsCertificates() {
    assertThat(problems("cluster.auth", "observe")).isEmpty();
    assertThat(problems("cluster.auth", "observe", "node.max-feature-level", "2"))
        .singleElement()
        .asString()
        .startsWith("cluster.auth: \"observe\" needs feature level 3");
    assertThat(problems("cluster.auth", "enforce"))
        .singleElement()
        .asString()
        .startsWith("cluster.auth: \"enforce\" needs tls.mode");
  }

  /** Such a node can lead like any other, but as a follower it is cut off. */
  @Test
  void warnsWhenListenPortIsNotAdvertised() {
    String secret = "cluster.secret=" + SECRET;
    String nodes = "cluster.nodes=" + TWO_NODES;
    String raft = "raft.listen=127.0.0.1:7999";
    ConfigSources none = ConfigSources.none();
    assertThat(ConfigLoader.load(none.withOverrides(List.of(secret, nodes))).warnings()).isEmpty();
    assertThat(ConfigLoader.load(none.withOverrides(List.of(secret, nodes, raft))).warnings())
        .singleElement()
        .asString()
        .startsWith("raft.listen is 127.0.0.1:7999, but cluster.nodes advertises");
  }

  @Test
  void randomApiPortIsRejectedInMultiNodeCluster() {
    assertThat(
            problems(
                "cluster.nodes", TWO_NODES, "cluster.secret", SECRET, "api.listen", "127.0.0.1:0"))
        .singleElement()
        .asString()
        .startsWith("api.listen: \"127.0.0.1:0\" picks a random port");
  }

  @Test
  void rulesSkipKeysThatAreAlreadyInvalid() {
    assertThat(problems("raft.election-timeout-min", "1d", "raft.election-timeout-max", "200ms"))
        .singleElement()
        .asString()
        .startsWith("raft.election-timeout-min");
  }

  @Test
  void recognizesLoopbackAddresses() {
    for (String host : List.of("localhost", "127.0.0.1", "127.1.2.3", "::1")) {
      assertThat(new Endpoint(host, 1).isLoopback()).as(host).isTrue();
    }
    for (String host : List.of("0.0.0.0", "::", "10.0.0.1", "127.example.org", "localhost.x")) {
      assertThat(new Endpoint(host, 1).isLoopback()).as(host).isFalse();
    }
  }

  private static List<String> problems(String... keysAndValues) {
    Map<String, String> settings = new HashMap<>();
    for (int i = 0; i < keysAndValues.length; i += 2) {
      settings.put(keysAndValues[i], keysAndValues[i + 1]);
    }
    ConfigException thrown =
        catchThrowableOfType(ConfigException.class, () -> StoreConfig.of(settings));
    return thrown == null
        ? List.of()
        : thrown.problems().stream().map(ConfigProblem::toString).toList();
  }
}
