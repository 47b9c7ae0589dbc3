// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

/** A body that can't be stored as it is written. The message is for people. */
public final class BadBodyException extends Exception {
  private static final long serialVersionUID = 1L;

  BadBodyException(String message) {
    super(message);
  }
}
