// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.common.Marker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DataLocationTest {
  @TempDir private Path etc;
  @TempDir private Path working;

  private DataLocation inFile(String value, Path from) {
    return DataLocation.of(Path.of(value), Optional.of(etc.resolve("server.yaml")), from);
  }

  private static Path withData(Path parent) throws IOException {
    Path data = Files.createDirectory(parent.resolve("data"));
    Files.createFile(Marker.NODE.in(data));
    return data;
  }

  private ConfigSources file(String yaml) throws IOException {
    return ConfigSources.none().withFile(Files.writeString(etc.resolve("server.yaml"), yaml));
  }

  @Test
  void aRelativePathInAFileStartsAtTheFile() throws IOException {
    Path data = withData(etc);
    LoadedConfig loaded = ConfigLoader.load(file("node: {data-dir: data}")).requireData();
    assertThat(loaded.config().node().dataDir()).isEqualTo(data);
    assertThat(loaded.print()).contains("node.data-dir = " + data);
    assertThat(loaded.warnings()).isEmpty();
  }

  /**
   * The data may be beside the target of a link to the file, or in an earlier working directory.
   */
  @Test
  void aRelativePathNeverStartsAnEmptyNode() throws IOException {
    Files.createDirectory(etc.resolve("empty"));
    for (String name : List.of("empty", "missing")) {
      assertThatThrownBy(ConfigLoader.load(file("node: {data-dir: " + name + "}"))::requireData)
          .hasMessageContainingAll("has no data", "\"data-dir: " + etc.resolve(name) + "\"");
    }
  }

  @Test
  void dataAtTheFormerLocationIsNeverLeftBehind() throws IOException {
    Path former = withData(working);
    String fix = "\"data-dir: " + former + "\"";
    assertThat(inFile("./data", working).problem().orElseThrow().message()).contains(fix);
    assertThat(inFile("", working).problem().orElseThrow().message())
        .endsWith("node.data-dir=" + former);

    Path beside = withData(etc);
    assertThat(inFile("data", working).problem().orElseThrow().message()).contains(fix);
    assertThat(inFile("./data", etc).problem()).isEmpty();
    assertThat(inFile(beside.toString(), working).problem()).isEmpty();
  }

  @Test
  void aRelativePathFromAFlagOrAVariableIsRefused() throws IOException {
    ConfigSources file = file("node: {data-dir: store}");
    for (ConfigSources sources :
        List.of(
            file.withOverrides(List.of("node.data-dir=store")),
            file.withEnvironment(Map.of("STELE_NODE_DATA_DIR", "store")))) {
      assertThatThrownBy(ConfigLoader.load(sources)::requireData)
          .hasMessageEndingWith("node.data-dir=" + Path.of("store").toAbsolutePath());
    }
  }

  @Tag("integration")
  @Test
  void noNodeStartsWithoutADataDirectory() throws IOException {
    String missing = "node.data-dir: must be set";
    assertThatThrownBy(ConfigLoader.load(file("node: {id: n0}"))::requireData)
        .hasMessageContaining(missing);
    assertThatThrownBy(StoreConfig.builder()::build).hasMessageContaining(missing);
    assertThatThrownBy(() -> StoreServer.start(StoreConfig.defaults()))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining(missing);
  }
}
