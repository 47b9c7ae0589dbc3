// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.boot.config.Setting.Quantities;
import dev.stele.server.core.model.Limits;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

final class SettingsTest {
  /** Key, what is accepted at its limits, what is refused beyond them. */
  static Stream<Arguments> limits() {
    return Stream.of(
        row(
            "cluster.name",
            List.of("a", "a" + "b".repeat(62), "a-1"),
            List.of("", "1a", "A", "a_b", "a" + "b".repeat(63))),
        row(
            "cluster.secret",
            List.of("", "s".repeat(16), "!".repeat(256)),
            List.of("s".repeat(15), "s".repeat(257), "s".repeat(15) + " ", "ü".repeat(16))),
        row("cluster.kinds-file", List.of("", "../config/kinds.yaml"), List.of("a\0b")),
        // ConfigLoaderTest checks which other keys it needs.
        row("cluster.join", List.of("false"), List.of("yes", "", "1")),
        row("cluster.rejoin", List.of("off", "empty", "damaged"), List.of("true", "")),
        row("cluster.founding", List.of("majority", "all"), List.of("true", "")),
        row("node.id", List.of("n0"), List.of("", "-n", "N0", "n".repeat(64))),
        row("cluster.secret-file", List.of("", inA("secrets")), List.of("a\0b")),
        // ConfigRulesTest checks what enforce needs.
        row("cluster.auth", List.of("", "open", "observe"), List.of("on", "enforced")),
        row("node.leader-priority", List.of("0", "100"), List.of("-1", "101", "")),
        row("node.max-heap", List.of("0B", "32MiB", "1024GiB"), List.of("31MiB", "1025GiB")),
        row("node.data-dir", List.of("", "/var/lib/stele", "."), List.of("a\0b")),
        row(
            "node.stop-timeout",
            List.of("0s", "10m"),
            List.of("601s", "-1s", "10", "1d", "1.5s", "", "s")),
        row(
            "node.max-feature-level",
            List.of("0", "1", "2"),
            List.of("-1", Integer.toString(Limits.FEATURE_LEVEL_MAX + 1), "")),
        row(
            "api.listen",
            List.of("127.0.0.1:0", "localhost:65535", "[::1]:7400"),
            List.of(
                "127.0.0.1",
                "127.0.0.1:65536",
                ":7400",
                "::1:7400",
                "a b:7400",
                "127.0.0.1:-1",
                "http://127.0.0.1:7400")),
        row(
            "raft.listen",
            List.of("127.0.0.1:1", "127.0.0.1:65535"),
            List.of("127.0.0.1:0", "127.0.0.1:65536")),
        // ConfigRulesTest checks which files the other modes need.
        row("tls.mode", List.of("off"), List.of("on", "")),
        row("tls.cert", List.of("", inA("n0.crt")), List.of("a\0b")),
        row("tls.key", List.of("", inA("n0.key")), List.of("a\0b")),
        row("tls.ca", List.of("", inA("ca.crt")), List.of("a\0b")),
        row("tls.client-ca", List.of("", inA("ca.crt")), List.of("a\0b")),
        row("tls.min-version", List.of("1.2", "1.3"), List.of("1.1", "TLS1.2", "")),
        row("tls.max-version", List.of("1.3", "1.2"), List.of("1.4", "")),
        row(
            "tls.cipher-suites",
            List.of("", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"),
            List.of("TLS_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA")),
        row("http.also-listen", List.of("", "http://[::1]:2381"), List.of("a:2381", "http://a:0")),
        row("etcd.quota", List.of("1KiB", "16GiB"), List.of("1023B", "16385MiB")),
        row("etcd.plaintext", List.of(""), List.of("7403", "a:0")),
        row("etcd.listen", List.of("", "[::1]:7403"), List.of("7403", "127.0.0.1:0")),
        // Other values need etcd.listen.
        row("etcd.also-listen", List.of(""), List.of("7403", "127.0.0.1:0", "a:65536", "a:1,")),
        row("etcd.name", List.of("", "cp1.example"), List.of("a\tb", "a".repeat(254))),
        row(
            "etcd.advertise",
            List.of("", "http://a:1", "https://a.example:7403, https://[::1]:7403"),
            List.of("a:7403", "http://a:7403/", "http://a,", "unix://a")),
        row("etcd.token-ttl", List.of("1s", "8760h"), List.of("0s", "8761h")),
        row("etcd.progress-interval", List.of("100ms", "1h"), List.of("99ms", "61m")),
        // ConfigRulesTest checks what the files need.
        row("etcd.gateway", List.of("true", "false"), List.of("off")),
        row("etcd.max-txn-ops", List.of("1", "4096"), List.of("0", "4097")),
        row("etcd.max-request-bytes", List.of("1KiB", "3MiB"), List.of("1023B", "3073KiB")),
        row("etcd.cert", List.of(""), List.of("a\0b")),
        row("etcd.key", List.of(""), List.of("a\0b")),
        row("etcd.client-ca", List.of(""), List.of("a\0b")),
        row("etcd.client-cert-auth", List.of("true", "false"), List.of("yes", "")),
        row("web.listen", List.of("", "localhost:7404"), List.of("7404", "127.0.0.1:0")),
        row("web.hosts", List.of("", "a.example,b"), List.of("a:7404", "*", "a,,b")),
        row(
            "web.origins",
            List.of("", "http://a:80,https://b"),
            List.of("*", "null", "https://a/")),
        // A valid value needs other keys too: see RelayOutageTest.
        row("relay.upstreams", List.of(""), List.of("n0", "n0:0", "n0:65536", "n0:7400,")),
        row("relay.advertise", List.of(""), List.of("r0", "r0:0", "a:1,b:2")),
        row("http.tls", List.of("false"), List.of("yes", "")),
        row("http.listen", List.of("127.0.0.1:0", "localhost:7402"), List.of("7402")),
        row("insecure-network", List.of("true", "false"), List.of("yes", "", "1")),
        row("raft.election-timeout-min", List.of("50ms", "599ms"), List.of("49ms", "30001ms")),
        row(
            "raft.election-timeout-max",
            List.of("301ms", "60s"),
            List.of("99ms", "60001ms", "99999999999999h")),
        row("raft.keep-log", List.of("0B", "1024GiB"), List.of("1025GiB", "-1B", "1")),
        row("raft.checkpoint-rate", List.of("1MiB", "4GiB"), List.of("1023KiB", "4097MiB")),
        row("raft.min-free-space", List.of("0B", "1024GiB"), List.of("1025GiB", "-1B", "1GB", "1")),
        row(
            "storage.block-cache",
            List.of("1MiB", "64GiB"),
            List.of("1048575B", "65GiB", "9007199254740993GiB")),
        row("storage.row-cache", List.of("0B", "1GiB"), List.of("1025MiB")),
        row("storage.write-buffer", List.of("6MiB", "4GiB"), List.of("6143KiB", "4097MiB")),
        row("storage.compression", List.of("none", "lz4"), List.of("zip")),
        row("storage.background-jobs", List.of("2", "16"), List.of("1", "17")),
        row("api.max-connections", List.of("0", "1", "65536"), List.of("-1", "65537")),
        row("raft.segment-size", List.of("1MiB", "1GiB"), List.of("1023KiB", "1025MiB")),
        row("storage.scrub-interval", List.of("0s", "8784h"), List.of("8785h", "-1s", "1")),
        row("storage.scrub-rate", List.of("64KiB", "16GiB"), List.of("65535B", "17GiB", "0B")),
        row(
            "storage.flush-commands",
            List.of("1", "10000000"),
            List.of("0", "10000001", "1e3", "99999999999")),
        row("storage.flush-bytes", List.of("64KiB", "4GiB"), List.of("65535B", "5GiB")),
        row("storage.flush-interval", List.of("100ms", "1h"), List.of("99ms", "61m")),
        row("storage.reserve", List.of("0B", "1024GiB"), List.of("1025GiB", "-1B")),
        row("compaction.keep-age", List.of("0s", "1h", "8784h"), List.of("-1s", "8785h", "1")),
        row("compaction.keep-size", List.of("0B", "1024GiB"), List.of("1025GiB", "-1B")),
        row("compaction.interval", List.of("0s", "1h"), List.of("61m", "5")),
        row("compaction.follow-etcd", List.of("true", "false"), List.of("yes", "1")),
        row(
            "compaction.keep-revisions",
            List.of("0", "1000000", "999999999"),
            List.of("-1", "1000000000", "1e6")),
        row(
            "members.report-threshold-percent",
            List.of("0", "100"),
            List.of("-1", "101", "10%", "1.5")),
        row("members.report-interval", List.of("0s", "1h"), List.of("-1s", "3600001ms", "1")),
        row(
            "members.report-writes-per-second",
            List.of("1", "1000000"),
            List.of("0", "1000001", "1e3")),
        // AnonymousCallersTest checks what refuse needs.
        row("auth.stale-access", List.of("1s", "8784h"), List.of("0s", "8785h")),
        row("log.slow", List.of("0s", "1ms", "1m"), List.of("61s", "-1ms", "250")),
        row(
            "trace.endpoint",
            List.of("", "http://[::1]:4318", "https://a.example/otlp/v1/traces"),
            List.of(
                "a:4318",
                "grpc://a",
                "http://u:p@a",
                "http://a?k=v",
                "http://a:65536",
                "http://a b")),
        row("log.format", List.of("text", "json"), List.of("xml", "")),
        row("log.level", List.of("error", "trace"), List.of("verbose")));
  }

  @ParameterizedTest
  @MethodSource("limits")
  void aConfigurationShowsTheValuesThatItWasLoadedFrom(
      String key, List<String> accepted, List<String> unusedRefused) {
    List<String> overrides =
        List.of(
            "cluster.secret=" + "s".repeat(16),
            "tls.mode=off",
            key + "=" + accepted.get(accepted.size() - 1));
    LoadedConfig loaded =
        ConfigLoader.load(
            ConfigSources.none()
                .withOverrides(
                    key.equals("cluster.secret-file") ? overrides.subList(1, 3) : overrides));

    assertThat(EffectiveSettings.of(loaded.config()).entrySet())
        .containsExactlyElementsOf(
            loaded.values().stream()
                .filter(value -> !value.key().equals("cluster.kinds-file"))
                .map(value -> Map.entry(value.key(), value.value()))
                .toList());
  }

  /** With TLS, one certificate file would call for the others. */
  private static StoreConfig alone(String key, String text) {
    List<String> overrides = List.of("tls.mode=off", key + "=" + text);
    return ConfigLoader.load(ConfigSources.none().withOverrides(overrides)).config();
  }

  private static String inA(String name) {
    return Path.of("a", name).toString();
  }

  private static Arguments row(String key, List<String> accepted, List<String> refused) {
    return Arguments.of(key, accepted, refused);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("limits")
  void keyAcceptsItsLimitsAndReportsOutOfRangeValues(
      String key, List<String> accepted, List<String> refused) {
    for (String text : accepted) {
      assertThat(alone(key, text)).as(text).isNotNull();
    }
    for (String text : refused) {
      String shown = key.equals("cluster.secret") ? Setting.MASK : text;
      assertThatThrownBy(() -> alone(key, text))
          .as(text)
          .isInstanceOfSatisfying(
              ConfigException.class,
              e -> {
                assertThat(e.problems()).hasSize(1);
                assertThat(e.problems().get(0).toString())
                    .startsWith(key + ": ")
                    .contains("\"" + shown + "\"", "expected ");
              });
    }
  }

  @Test
  void onlyDefaultDiskLimitsShrinkWithTheVolume() {
    StoreConfig defaults = StoreConfig.defaults();

    assertThat(EffectiveSettings.of(defaults.onVolumeOf(1L << 30)))
        .containsEntry("storage.reserve", "256MiB")
        .containsEntry("raft.min-free-space", "128MiB")
        .containsEntry("raft.keep-log", "128MiB")
        .containsEntry("compaction.keep-size", "256MiB");
    assertThat(defaults.onVolumeOf(16L << 30)).isEqualTo(defaults);
    assertThat(
            EffectiveSettings.of(
                StoreConfig.of(Map.of("storage.reserve", "900MiB")).onVolumeOf(1L << 30)))
        .containsEntry("storage.reserve", "900MiB");
    // A node that has filled its disk up to the reserve must be able to restart.
    assertThat(
            EffectiveSettings.of(
                StoreConfig.of(Map.of("raft.min-free-space", "1280MiB")).onVolumeOf(4L << 30)))
        .containsEntry("storage.reserve", "1792MiB");
  }

  @Test
  void everyKeyHasItsLimitsTested() {
    List<String> tested = new ArrayList<>(limits().map(row -> (String) row.get()[0]).toList());
    tested.add("cluster.nodes");
    assertThat(tested)
        .containsExactlyInAnyOrderElementsOf(Settings.all().stream().map(Setting::name).toList());
  }

  @Test
  void aValueThatIsPrintedIsReadBack() throws BadValue {
    for (Setting<?> setting : Settings.all()) {
      assertReadBack(setting);
    }
  }

  private static <T> void assertReadBack(Setting<T> setting) throws BadValue {
    T value = setting.defaultValue();
    assertThat(setting.parse(setting.print(value))).as(setting.name()).isEqualTo(value);
  }

  @Test
  void durationsAndSizesAreWrittenWithTheGreatestUnitThatFits() throws BadValue {
    for (String text : List.of("0s", "1ms", "1500ms", "2s", "90s", "5m", "2h")) {
      assertThat(Quantities.print(Quantities.duration(text))).isEqualTo(text);
    }
    for (String text : List.of("0B", "1B", "1025B", "1KiB", "3MiB", "4GiB")) {
      assertThat(Quantities.printSize(Quantities.size(text))).isEqualTo(text);
    }
  }

  @Test
  void aClusterHasOneToNineNodes() {
    assertThat(StoreConfig.of(cluster(9)).cluster().nodes()).hasSize(9);
    assertThatThrownBy(() -> StoreConfig.of(cluster(10)))
        .hasMessageContaining("cluster.nodes")
        .hasMessageContaining("there are 10");
  }

  private static Map<String, String> cluster(int size) {
    List<String> nodes = new ArrayList<>();
    for (int i = 0; i < size; i++) {
      nodes.add("n" + i + "=127.0.0.1:" + (7400 + 10 * i) + "/127.0.0.1:" + (7401 + 10 * i));
    }
    return Map.of("cluster.nodes", String.join(",", nodes), "cluster.secret", "0123456789abcdef");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "n0",
        "n0=127.0.0.1:7400",
        "n0=127.0.0.1:7400/127.0.0.1:0",
        "n0=127.0.0.1/127.0.0.1:7401",
        "N0=127.0.0.1:7400/127.0.0.1:7401",
        "n0=127.0.0.1:7400/127.0.0.1:7401,",
      })
  void aNodeWithoutIdOrAddressIsRefused(String nodes) {
    assertThatThrownBy(() -> StoreConfig.of(Map.of("cluster.nodes", nodes)))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("cluster.nodes: (--set) \"" + nodes + "\" is invalid");
  }

  @Test
  void everyKeyHasItsOwnVariableAndASectionThatIsExplained() {
    assertThat(Settings.all().stream().map(Setting::environmentVariable)).doesNotHaveDuplicates();
    List<String> names = Settings.names().filter(name -> !name.equals("insecure-network")).toList();
    assertThat(names.stream().map(name -> name.substring(0, name.indexOf('.'))))
        .allSatisfy(section -> assertThat(Settings.SECTIONS).containsKey(section));
    assertThat(names).allMatch(name -> name.matches("[a-z]+\\.[a-z-]+"));
  }

  @Test
  void directlyConstructedRecordIsValidated() {
    assertThatThrownBy(
            () -> new StoreConfig.Http(new Endpoint("127.0.0.1", 65_536), false, List.of()))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> new StoreConfig.Node("N", Path.of("x"), Duration.ZERO, 0, 0, 0))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("node.id: \"N\" is invalid");
  }

  @Test
  void theSecretIsShownNowhere() {
    String secret = "correct-horse-battery";
    LoadedConfig loaded =
        ConfigLoader.load(ConfigSources.none().withOverrides(List.of("cluster.secret=" + secret)));
    assertThat(loaded.print()).contains("cluster.secret = " + Setting.MASK + "  (--set)");
    assertThat(loaded + loaded.print()).doesNotContain(secret);
  }
}
