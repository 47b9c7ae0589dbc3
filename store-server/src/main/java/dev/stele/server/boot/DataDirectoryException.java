// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

/**
 * The data directory is unusable for this node. The message has the cause and the next step.
 * Nothing was changed.
 */
public final class DataDirectoryException extends StartException {
  private static final long serialVersionUID = 1L;

  DataDirectoryException(String message) {
    super(message, null, INPUT);
  }

  DataDirectoryException(String message, Throwable cause) {
    super(message, cause, INPUT);
  }
}
