// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.check.Names;

/**
 * A lease's name with one holder's fencing token.
 *
 * @param name without the kind, such as {@code controllers/scheduler}
 * @param token the fencing token: the revision of the acquisition, at least 1
 */
public record LeaseRef(String name, long token) {
  public LeaseRef {
    Names.text("lease name", name);
  }
}
