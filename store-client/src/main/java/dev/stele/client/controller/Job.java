// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Compare;
import dev.stele.client.Facts;

/** One item of a pool, which this process owns exclusively while it works on it. */
public interface Job {
  /** The item to work on: the last segment of the claim's key. */
  String item();

  /**
   * The claim epoch, which increases with each owner. Pass it to other systems, so that they can
   * reject requests from an earlier owner.
   */
  long epoch();

  /** The number of this attempt in this process, from 1. */
  int attempt();

  /** Fenced access to facts: writes are rejected once this process has lost its claims. */
  Facts facts();

  /** A transaction condition that holds only while this process owns the item. */
  Compare stillOwned();
}
