// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.StoreClient;
import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.core.model.Limits;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.StorageSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The {@link Inventory} that a release read from its own data. This build raises the feature level
 * of that data, which changes the state hash and nothing else in the inventory.
 */
record Recorded(Path file) {
  private static final Pattern LEVEL = Pattern.compile(", feature level (\\d+)$");
  private static final Pattern STATE = Pattern.compile("^revision (\\d+), state \\p{XDigit}{16}$");

  void assertSame(List<String> now) throws IOException {
    // Only a release that is being recorded lacks the file.
    if (Files.notExists(file)) {
      Path output = Files.createDirectories(Path.of("target", "released"));
      Files.write(output.resolve(file.getFileName()), now);
    }
    assertThat(now).anyMatch(line -> line.endsWith(", feature level " + Limits.FEATURE_LEVEL_MAX));
    if (isBelowHighestLevel()) {
      assertThat(withoutLevel(now)).as("%s", file).containsExactlyElementsOf(withoutLevel(lines()));
    } else {
      assertThat(now).as("%s", file).containsExactlyElementsOf(lines());
    }
  }

  /**
   * Whether the state hash can be compared only on a node that {@link #holdLevel holds} its level.
   */
  boolean hasHashOfLowerLevel() throws IOException {
    return isBelowHighestLevel() && lines().stream().anyMatch(STATE.asPredicate());
  }

  ConfigBuilder holdLevel(ConfigBuilder config) throws IOException {
    return config.set("node.max-feature-level", Long.toString(number(LEVEL)));
  }

  void assertSameStateHash(StoreClient heldAtItsLevel) throws IOException {
    assertThat(lines())
        .as("%s", file)
        .startsWith(Inventory.state(heldAtItsLevel).toArray(String[]::new));
  }

  /** Opening the store can change it, so pass a copy that no node will use. */
  void assertTailIsOnlyInLog(Path dataDirectory) throws IOException {
    assertThat(flushedRevision(dataDirectory)).isPositive().isLessThan(number(STATE));
  }

  static long flushedRevision(Path dataDirectory) {
    try (RocksStateStore store =
        RocksStateStore.open(
            dataDirectory.resolve("store"), StorageSettings.defaults().withReserve(0))) {
      return store.meta().revision();
    }
  }

  private boolean isBelowHighestLevel() throws IOException {
    return number(LEVEL) < Limits.FEATURE_LEVEL_MAX;
  }

  private long number(Pattern pattern) throws IOException {
    return lines().stream()
        .map(pattern::matcher)
        .filter(Matcher::find)
        .mapToLong(found -> Long.parseLong(found.group(1)))
        .findFirst()
        .orElseThrow(() -> new AssertionError(file + " has no line with " + pattern));
  }

  private List<String> lines() throws IOException {
    return Files.readAllLines(file);
  }

  private static List<String> withoutLevel(List<String> lines) {
    return lines.stream()
        .map(line -> LEVEL.matcher(line).replaceFirst(""))
        .map(line -> STATE.matcher(line).replaceFirst("revision $1"))
        .toList();
  }
}
