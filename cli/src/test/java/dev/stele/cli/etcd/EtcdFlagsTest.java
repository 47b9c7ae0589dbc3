// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.cli.Cli;
import dev.stele.cli.CliException;
import dev.stele.cli.Terminal;
import dev.stele.server.boot.config.EffectiveSettings;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.boot.config.StoreConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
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
        .containsEntry("tls.mode", "require")
        .containsEntry("auth.anonymous", "refuse");
    assertThat(loaded.config().etcd().progressInterval()).hasSeconds(90);
    assertThat(loaded.warnings())
        .containsExactly(
            "ignored, because Stele has no equivalent: --feature-gates, --snapshot-count");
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
          --config-file=etcd.yaml | --config-file is not supported
          --discovery-srv=example.test | --discovery-srv is not supported
          --client-cert-auth | would have no effect
          --client-cert-auth=yes | must be true or false
          --peer-trusted-ca-file=ca.crt | would have no effect
          --listen-client-urls=https://127.0.0.1:2379 | TLS for all clients and peers
          --listen-client-urls=unix://socket | needs URLs
          --listen-peer-urls=http://0.0.0.0:2380 | STELE_CLUSTER_SECRET
          --initial-cluster=other=http://localhost:2380 | must have default=http://localhost:2380
          --initial-cluster-state=old | must be one of
          --watch-progress-notify-interval=5 | must be a duration
          TLS --peer-auto-tls | --peer-auto-tls is not supported
          TLS --client-cert-auth | --trusted-ca-file is required
          TLS --client-crl-file=crl.pem | --client-crl-file is not supported
          TLS --peer-cert-allowed-cn=etcd | --peer-cert-allowed-cn is not supported
          TLS --tls-min-version=TLS1.3 | --tls-min-version is not supported
          """)
  void refusesAndCreatesNothing(String flags, String message) {
    assertThatThrownBy(() -> load(flags, Map.of()))
        .isInstanceOf(CliException.class)
        .hasMessageContaining(message);
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void refusesSecurityVariablesAndConflicts() {
    assertThatThrownBy(() -> load("--name=a", Map.of("ETCD_PEER_CRL_FILE", "crl.pem")))
        .hasMessageContaining("--peer-crl-file is not supported");
    assertThatThrownBy(
            () -> load("--client-cert-auth=false", Map.of("ETCD_CLIENT_CERT_AUTH", "true")))
        .hasMessageContaining("conflicts with the variable ETCD_CLIENT_CERT_AUTH");
  }

  @Test
  void theCommandLeavesEtcdsFlagsToItsOwnParserAndExitsWith2() {
    Terminal terminal = ServedMember.terminal(directory, Map.of());

    assertThat(Cli.run(terminal, "etcd", "serve", "-heartbeat-interval", "100", "--auto-tls"))
        .isEqualTo(2);
  }
}
