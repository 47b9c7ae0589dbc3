// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

/** The cluster or its client is stuck, or broke a guarantee. The message names the condition. */
final class Violation extends Exception {
  private static final long serialVersionUID = 1L;

  Violation(String message) {
    super(message);
  }
}
