// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A stop-the-world pause of a garbage collector.
 *
 * @param phase the collector's name for it
 */
public record GcPause(double millis, String phase) {
  private static final Pattern JVM = Pattern.compile("GC\\(\\d+\\) (Pause .*) (\\d+[.,]\\d+)ms");

  /** The second of the three phases is concurrent. */
  private static final Pattern GO = Pattern.compile("([\\d.]+)\\+[\\d.]+\\+([\\d.]+) ms clock");

  /** The pauses in the output of a JVM's {@code -Xlog:gc} or Go's {@code GODEBUG=gctrace=1}. */
  public static List<GcPause> parse(String log) {
    List<GcPause> pauses = new ArrayList<>();
    for (Matcher jvm = JVM.matcher(log); jvm.find(); ) {
      pauses.add(new GcPause(Double.parseDouble(jvm.group(2).replace(',', '.')), jvm.group(1)));
    }
    for (Matcher go = GO.matcher(log); go.find(); ) {
      pauses.add(new GcPause(Double.parseDouble(go.group(1)), "sweep termination"));
      pauses.add(new GcPause(Double.parseDouble(go.group(2)), "mark termination"));
    }
    return pauses;
  }
}
