// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * How node processes are started.
 *
 * @param launcher the script that starts them
 * @param variables all that a node gets of those that begin with {@code STELE_}
 * @param settings {@code key=value} each, which win over a node's file
 * @param bound whether a node ends when this process does
 */
record NodeLaunch(
    Path launcher, Map<String, String> variables, List<String> settings, boolean bound) {
  NodeLaunch {
    variables = Map.copyOf(variables);
    settings = List.copyOf(settings);
  }
}
