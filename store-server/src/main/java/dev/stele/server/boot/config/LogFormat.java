// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

/** How log lines are written. */
public enum LogFormat {
  /** Human-readable: a message followed by {@code key=value} fields. */
  TEXT,
  /** One JSON object per line. */
  JSON
}
