// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.compare.Grid;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Findings as Markdown: a table for each kind of check, with the worst first. */
final class FindingTables {
  private FindingTables() {}

  /**
   * @param before the findings of an earlier run, for additional columns; empty for none
   */
  static String markdown(List<Finding> findings, List<Finding> before) {
    Map<String, Finding> earlier = new HashMap<>();
    before.forEach(finding -> earlier.put(finding.id(), finding));
    List<String> heads =
        new ArrayList<>(
            List.of("shape", "protocol", "Stele", "reference", "ratio", "failed calls", "verdict"));
    if (!before.isEmpty()) {
      heads.addAll(List.of("ratio before", "failed calls before"));
    }
    StringBuilder text = new StringBuilder("# Load shapes\n\n" + tally(findings) + ".\n");
    for (Check.Kind kind : Check.Kind.values()) {
      List<List<String>> rows =
          findings.stream()
              .filter(finding -> finding.kind() == kind)
              .sorted(
                  Comparator.comparing(Finding::failsAlone)
                      .thenComparingDouble(Finding::excess)
                      .reversed())
              .map(finding -> cells(finding, earlier.get(finding.id())).subList(0, heads.size()))
              .toList();
      if (!rows.isEmpty()) {
        text.append("\n## ")
            .append(kind.title)
            .append("\n\nThe limit of the ratio is ")
            .append(kind.limit)
            .append(".\n\n");
        text.append(new Grid(heads, rows).markdown());
      }
    }
    return text.toString();
  }

  static String tally(List<Finding> findings) {
    return findings.stream().filter(Finding::isMiss).count()
        + " of "
        + findings.size()
        + " checks missed their limit";
  }

  private static List<String> cells(Finding finding, @Nullable Finding before) {
    return List.of(
        finding.shape(),
        finding.protocol(),
        String.format(Locale.ROOT, "%,.0f", finding.value()),
        String.format(Locale.ROOT, "%,.0f", finding.reference()),
        ratio(finding),
        failures(finding),
        finding.verdict(),
        before == null ? "" : ratio(before),
        before == null ? "" : failures(before));
  }

  private static String ratio(Finding finding) {
    return String.format(Locale.ROOT, "%.2f", finding.ratio());
  }

  private static String failures(Finding finding) {
    return finding.failures()
        + (finding.etcdFailures() == 0 ? "" : " (etcd: " + finding.etcdFailures() + ")");
  }
}
