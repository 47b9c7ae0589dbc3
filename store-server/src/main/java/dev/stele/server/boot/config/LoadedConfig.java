// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.util.List;
import java.util.Optional;

/**
 * A configuration, and the origin of its values.
 *
 * @param values every key, in the table's order
 * @param warnings about settings that are allowed but risky
 * @param dataProblem why {@code node.data-dir} is unusable, which matters only to some commands
 */
public record LoadedConfig(
    StoreConfig config,
    List<Effective> values,
    List<String> warnings,
    Optional<ConfigProblem> dataProblem) {
  public LoadedConfig {
    values = List.copyOf(values);
    warnings = List.copyOf(warnings);
  }

  /**
   * A key's value and where it is from.
   *
   * @param value its text; secrets are masked
   * @param origin {@code default}, {@code FILE line N}, {@code environment VARIABLE} or {@code
   *     --set}
   */
  public record Effective(String key, String value, String origin) {}

  /**
   * Returns this configuration, for a command that opens or creates the node's data.
   *
   * @throws ConfigException if {@code node.data-dir} is unusable
   */
  public LoadedConfig requireData() {
    if (dataProblem.isPresent()) {
      throw new ConfigException(List.of(dataProblem.get()));
    }
    return this;
  }

  /** One human-readable line per key: {@code key = value (origin)}. */
  public String print() {
    StringBuilder text = new StringBuilder();
    for (Effective value : values) {
      text.append(value.key()).append(" = ").append(value.value());
      text.append("  (").append(value.origin()).append(")\n");
    }
    return text.toString();
  }
}
