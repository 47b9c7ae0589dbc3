// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks that no term had two leaders, by the logs, in which each node names its leaders. */
final class Elections {
  private static final Pattern ELECTED =
      Pattern.compile("(\\S+) was elected leader in term (\\d+)");

  private Elections() {}

  /**
   * Returns the number of terms that had a leader.
   *
   * @throws IOException if the logs name no leader, and so prove nothing
   */
  static int requireOneLeaderPerTerm(Path logs) throws IOException, Violation {
    Map<String, String> leaders = new HashMap<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(logs)) {
      for (Path file : files) {
        Matcher elected = ELECTED.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
        while (elected.find()) {
          String leader = elected.group(1);
          String other = leaders.putIfAbsent(elected.group(2), leader);
          if (other != null && !other.equals(leader)) {
            throw new Violation(
                "term " + elected.group(2) + " had two leaders: " + other + " and " + leader);
          }
        }
      }
    }
    if (leaders.isEmpty()) {
      throw new IOException("the logs in " + logs + " name no leader");
    }
    return leaders.size();
  }
}
