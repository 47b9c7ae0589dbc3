// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.controller.Elector;
import dev.stele.client.controller.ElectorBuilder;
import dev.stele.client.controller.Leader;

/** A bean that runs as an {@link Elector} while the application context runs. */
public interface SteleElector extends Leader {
  /** The name of the lease, without its kind, for example {@code controllers/billing}. */
  String lease();

  /** Sets options, such as the TTL. Called before each start. */
  default ElectorBuilder configure(ElectorBuilder elector) {
    return elector;
  }
}
