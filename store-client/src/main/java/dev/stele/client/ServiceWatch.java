// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.controller.Problem;
import java.util.List;

/** A watch of a service's endpoints. Close it to end it. */
public interface ServiceWatch extends AutoCloseable {
  /** Why the listener may not have the current endpoints; empty while nothing fails or hangs. */
  default List<Problem> problems() {
    return List.of();
  }

  @Override
  void close();
}
