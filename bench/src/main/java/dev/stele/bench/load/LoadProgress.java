// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.Durations;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.ProgressLine;
import java.util.Locale;

/** Shows the progress of a load on the terminal. */
public final class LoadProgress {
  private final ProgressLine line;

  public LoadProgress(Terminal terminal) {
    line = new ProgressLine(terminal.err(), terminal.interactive());
  }

  public void show(Progress progress) {
    String left = Durations.show(progress.remaining()) + " left";
    show(
        progress.warmup()
            ? "warming up, " + left
            : String.format(
                Locale.ROOT,
                "%,d operations/s, %,d failures, %s",
                progress.operations(),
                progress.failures(),
                left));
  }

  public void show(String text) {
    line.show(text);
  }

  public void end() {
    line.end();
  }
}
