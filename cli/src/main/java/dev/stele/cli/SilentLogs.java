// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.logging.LogManager;

/**
 * Silences {@code java.util.logging}, which gRPC and Protobuf use. The JVM instantiates this class
 * if the property {@code java.util.logging.manager} names it before the first logger is requested.
 */
public final class SilentLogs extends LogManager {
  /** Reads nothing, so there are no handlers. */
  @Override
  public void readConfiguration() {}
}
