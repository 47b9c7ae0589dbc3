// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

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

  @Test
  void nonLoopbackListenerRequiresSecret() {
    assertThat(problems("api.listen", "0.0.0.0:7400"))
        .singleElement()
        .asString()
        .startsWith("cluster.secret: must be set, because api.listen is \"0.0.0.0:7400\"");
    assertThat(problems("api.listen", "0.0.0.0:7400", "cluster.secret", SECRET)).isEmpty();
  }

  @Test
  void nonLoopbackRaftPortRequiresOptIn() {
    assertThat(problems("raft.listen", "10.0.0.5:7401", "cluster.secret", SECRET))
        .singleElement()
        .asString()
        .startsWith("raft.listen: \"10.0.0.5:7401\" can be reached by other machines")
        .contains("raft.allow-unauthenticated-network: true");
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
  void warnsAboutListenersOpenToNetwork() {
    LoadedConfig loaded =
        ConfigLoader.load(
            ConfigSources.none()
                .withOverrides(
                    List.of(
                        "cluster.secret=" + SECRET,
                        "api.listen=0.0.0.0:7400",
                        "raft.listen=0.0.0.0:7401",
                        "raft.allow-unauthenticated-network=true")));
    assertThat(loaded.warnings())
        .hasSize(3)
        .anyMatch(warning -> warning.matches("api.listen is 0.0.0.0:7400: .*`stele cert`.*"))
        .anyMatch(warning -> warning.matches("api.listen is 0.0.0.0:7400: .*`stele auth mode.*"))
        .anyMatch(warning -> warning.startsWith("raft.listen is 0.0.0.0:7401"));
    assertThat(ConfigLoader.load(ConfigSources.none()).warnings()).isEmpty();
  }

  @Test
  void anApiPortWithTlsAndPermissionsIsNoReasonToWarn() {
    List<String> secure =
        List.of(
            "cluster.secret=" + SECRET,
            "api.listen=0.0.0.0:7400",
            "tls.mode=require",
            "tls.cert=n0.crt",
            "tls.key=n0.key",
            "tls.ca=ca.crt");
    assertThat(ConfigLoader.load(ConfigSources.none().withOverrides(secure)).warnings())
        .singleElement()
        .asString()
        .contains("cluster.auth: enforce");
    List<String> enforced = new ArrayList<>(secure);
    enforced.add("cluster.auth=enforce");
    assertThat(ConfigLoader.load(ConfigSources.none().withOverrides(enforced)).warnings())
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
