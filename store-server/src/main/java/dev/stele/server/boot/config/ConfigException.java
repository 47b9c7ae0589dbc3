// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.util.List;
import java.util.stream.Collectors;

/** An invalid configuration, with all of its problems. */
public final class ConfigException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final transient List<ConfigProblem> problems;

  public ConfigException(List<ConfigProblem> problems) {
    super(
        problems.stream()
            .map(ConfigProblem::toString)
            .collect(Collectors.joining("\n", "invalid configuration:\n", "")));
    this.problems = List.copyOf(problems);
  }

  /** At least one, in the order in which they were found. */
  public List<ConfigProblem> problems() {
    return problems;
  }
}
