// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * How node processes are started.
 *
 * @param launcher the script that starts them
 * @param variables the only {@code STELE_} variables that a node gets
 * @param settings {@code key=value} each, which override a node's file
 * @param bound whether a node exits when this process does
 */
record NodeLaunch(
    Path launcher, Map<String, String> variables, List<String> settings, boolean bound) {
  NodeLaunch {
    variables = Map.copyOf(variables);
    settings = List.copyOf(settings);
  }
}
