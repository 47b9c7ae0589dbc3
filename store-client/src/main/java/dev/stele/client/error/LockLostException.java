// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

/**
 * This thread lost a {@link dev.stele.client.FencedLock} before it unlocked it. Work that was not
 * fenced may have overlapped with that of another holder.
 */
public final class LockLostException extends IllegalMonitorStateException {
  private static final long serialVersionUID = 1;

  /** Creates an exception whose message names the lock and the cause. */
  public LockLostException(String message) {
    super(message);
  }
}
