// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.io.PrintStream;

/** A line that is written over again and again, where a person looks. */
public final class ProgressLine {
  private static final String ERASE = "\r\u001b[K";

  private final PrintStream out;
  private final boolean interactive;
  private boolean shown;

  /**
   * @param interactive whether a person looks at {@code out}; nothing is written otherwise
   */
  public ProgressLine(PrintStream out, boolean interactive) {
    this.out = out;
    this.interactive = interactive;
  }

  /** Shows {@code text} in place of what stands there. */
  public void show(String text) {
    if (interactive) {
      shown = true;
      out.print(ERASE + text);
      out.flush();
    }
  }

  /** Takes the line away. */
  public void end() {
    if (shown) {
      out.print(ERASE);
      out.flush();
    }
  }
}
