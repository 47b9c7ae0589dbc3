// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

/** Ends a reconciliation whose key is stuck until something changes. The message says why. */
final class ParkedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ParkedException(String reason) {
    super(reason);
  }
}
