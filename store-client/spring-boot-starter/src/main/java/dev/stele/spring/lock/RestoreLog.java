// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import dev.stele.client.error.WrongEpochException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;

/**
 * Logs, once per restore of the store, that an adapter cannot lock until someone acts. Its callers
 * may drop the exception, which names the remedy. Thread-safe.
 */
final class RestoreLog {
  private final AtomicBoolean logged = new AtomicBoolean();
  private final Logger log;

  RestoreLog(Logger log) {
    this.log = log;
  }

  void failed(RuntimeException failure) {
    if (failure instanceof WrongEpochException && logged.compareAndSet(false, true)) {
      log.error("cannot acquire any lock: {}", failure.getMessage());
    }
  }

  void succeeded() {
    logged.set(false);
  }
}
