// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

/** A text that is not a valid value of its type. The message says what is accepted. */
final class BadValue extends Exception {
  private static final long serialVersionUID = 1L;

  BadValue(String whatWouldBeRight) {
    super(whatWouldBeRight);
  }
}
