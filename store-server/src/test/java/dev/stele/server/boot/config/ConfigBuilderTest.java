// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.port.NodeAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ConfigBuilderTest {
  @Test
  void otherKeysKeepTheirDefaults() {
    assertThat(StoreConfig.builder().dataDir(Path.of("data")).build())
        .isEqualTo(StoreConfig.of(Map.of("node.data-dir", "data")));
  }

  @Test
  void singleNodeListensOnThreeConsecutivePorts() {
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(Path.of("somewhere"))
            .ports(9000)
            .set("node.id", "solo")
            .set("storage.block-cache", "16MiB")
            .build();
    assertThat(config.node().dataDir()).isEqualTo(Path.of("somewhere"));
    assertThat(config.address())
        .isEqualTo(new NodeAddress("solo", "127.0.0.1:9000", "127.0.0.1:9001"));
    assertThat(config.cluster().nodes()).hasSize(1);
    assertThat(config.api().listen()).hasToString("127.0.0.1:9000");
    assertThat(config.raft().listen()).hasToString("127.0.0.1:9001");
    assertThat(config.http().listen()).hasToString("127.0.0.1:9002");
    assertThat(config.storage().blockCacheBytes()).isEqualTo(16 << 20);
  }

  @Test
  void explicitClusterNodesAreKept() {
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(Path.of("data"))
            .ports(9000)
            .set("cluster.nodes", "n0=127.0.0.1:9000/127.0.0.1:9001,n1=10.0.0.2:1/10.0.0.2:2")
            .set("cluster.secret", "0123456789abcdef")
            .build();
    assertThat(config.cluster().nodes()).hasSize(2);
  }

  @Test
  void aServersVariablesApplyOnlyOnRequestAndNeverLeadToASeparateCluster(@TempDir Path data) {
    String nodes = "a=127.0.0.1:9000/127.0.0.1:9001,b=10.0.0.2:1/10.0.0.2:2";
    Map<String, String> variables =
        Map.of(
            "STELE_NODE_ID", "a",
            "STELE_CLUSTER_NODES", nodes,
            "STELE_CLUSTER_SECRET", "0123456789abcdef",
            "STELE_API_LISTEN", "127.0.0.1:1",
            "STELE_CLUSTER_PORT", "tcp://10.0.0.1:7400");
    ConfigBuilder builder = StoreConfig.builder().dataDir(data).ports(9000);
    assertThatThrownBy(() -> ServerVariables.buildWithout(variables, builder))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("STELE_CLUSTER_NODES");
    List<String> reported = new ArrayList<>();
    assertThat(builder.build(Map.of("STELE_NODE_ID", "a"), reported::addAll).node().id())
        .isEqualTo("n0");
    assertThat(reported).containsExactly("STELE_NODE_ID");
    assertThat(ServerVariables.ignored(variables, Map.of("cluster.nodes", nodes, "node.id", "b")))
        .containsExactly("STELE_CLUSTER_SECRET", "STELE_NODE_ID", "STELE_API_LISTEN");

    StoreConfig config = builder.environment(variables).build();
    assertThat(config.node().id()).isEqualTo("a");
    assertThat(config.cluster().nodes()).hasSize(2);
    assertThat(config.api().listen()).hasToString("127.0.0.1:9000");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, ConfigBuilder.LAST_PORT})
  void acceptsPortsAtLimits(int first) {
    assertThat(
            StoreConfig.builder()
                .dataDir(Path.of("data"))
                .ports(first)
                .build()
                .api()
                .listen()
                .port())
        .isEqualTo(first);
  }

  @ParameterizedTest
  @ValueSource(ints = {-1, 0, ConfigBuilder.LAST_PORT + 1})
  void rejectsPortsOutOfRange(int first) {
    assertThatThrownBy(() -> StoreConfig.builder().ports(first))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("api.listen");
  }

  @Test
  void reportsAllErrorsAtOnce() {
    ConfigBuilder builder =
        StoreConfig.builder().set("storage.blockcache", "1").set("node.id", "N0");
    assertThatThrownBy(builder::build)
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining("storage.blockcache")
        .hasMessageContaining("node.id");
  }
}
