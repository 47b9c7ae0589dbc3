// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.lifecycle.Damage.Kind;
import java.util.List;

/** Classifies the texts of releases up to 1.0.0, which saved no code. Never reword a phrase. */
final class ReleasedPhrases {
  private static final List<String> CORRUPT =
      List.of(
          "this node's state differs",
          " is damaged",
          "its files are damaged",
          "damaged row ",
          "damaged metadata row ",
          "(Corruption, ",
          ".StoreFault: ",
          "the Raft log in ",
          "the content hash of ",
          ", and what was written to ",
          " does not match the facts",
          "an operator ran `stele cluster rejoin`");

  private ReleasedPhrases() {}

  static Kind kind(String text) {
    if (text.contains("this node has committed entry")) {
      return Kind.AHEAD;
    }
    if (text.contains("this node has formed a new cluster")) {
      return Kind.SECOND_CLUSTER;
    }
    if (text.contains("this data is obsolete")) {
      return Kind.OBSOLETE;
    }
    return CORRUPT.stream().anyMatch(text::contains) ? Kind.CORRUPT : Kind.UNKNOWN;
  }
}
