// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.io.PrintStream;

/** A progress line that is overwritten in place on an interactive terminal. */
public final class ProgressLine {
  private static final String ERASE = "\r\u001b[K";

  private final PrintStream out;
  private final boolean interactive;
  private boolean shown;

  /**
   * @param interactive whether {@code out} is an interactive terminal; nothing is written otherwise
   */
  public ProgressLine(PrintStream out, boolean interactive) {
    this.out = out;
    this.interactive = interactive;
  }

  /** Replaces the line with {@code text}. */
  public void show(String text) {
    if (interactive) {
      shown = true;
      out.print(ERASE + text);
      out.flush();
    }
  }

  /** Clears the line. */
  public void end() {
    if (shown) {
      out.print(ERASE);
      out.flush();
    }
  }
}
