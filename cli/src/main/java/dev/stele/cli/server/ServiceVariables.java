// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The variables that systemd gives the packaged service. A command in an operator's shell needs
 * them to see the node's configuration as the node does.
 *
 * @param config the service's configuration
 * @param defaults its EnvironmentFile
 */
public record ServiceVariables(Path config, Path defaults) {
  /** As in config/systemd/stele.service. */
  public static final ServiceVariables PACKAGED =
      new ServiceVariables(Path.of("/etc/stele/server.yaml"), Path.of("/etc/default/stele"));

  private static final Pattern ASSIGNMENT = Pattern.compile("(STELE_\\w+)\\s*=\\s*(.*)");

  /** {@code own}, and the service's other variables if {@code file} is its configuration. */
  public Map<String, String> addTo(Map<String, String> own, Path file) {
    try {
      if (!Files.isReadable(defaults) || !Files.exists(config) || !Files.isSameFile(file, config)) {
        return own;
      }
      Map<String, String> all = new HashMap<>();
      for (String line : Files.readString(defaults).replace("\\\n", "").lines().toList()) {
        Matcher assignment = ASSIGNMENT.matcher(line.strip());
        if (assignment.matches()) {
          all.put(assignment.group(1), unquote(assignment.group(2)));
        }
      }
      all.putAll(own);
      return all;
    } catch (IOException e) {
      throw CliException.file(defaults, e);
    }
  }

  private static String unquote(String value) {
    if (value.matches("'.*'")) {
      return value.substring(1, value.length() - 1);
    }
    return value.matches("\".*\"")
        ? value.substring(1, value.length() - 1).replaceAll("\\\\([\"\\\\`$])", "$1")
        : value.replaceAll("\\\\(.)", "$1");
  }
}
