// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

/** The minimum severity of logged messages. */
public enum LogLevel {
  ERROR,
  WARN,
  INFO,
  DEBUG,
  TRACE
}
