// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import java.util.Locale;

public enum Measure {
  PUT("ops/s"),
  GET("ops/s"),
  /** A hundred facts below one prefix. */
  LIST("lists/s"),
  WATCH("events/s"),
  DISK("bytes a fact"),
  RESTART("ms");

  private final String unit;

  Measure(String unit) {
    this.unit = unit;
  }

  /** Its name in tables. */
  public String id() {
    return name().toLowerCase(Locale.ROOT);
  }

  public String unit() {
    return unit;
  }
}
