// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Optional;

/**
 * The state of a lease and its cause.
 *
 * @param state the lease's state
 * @param loss why the lease is LOST; empty in other states
 * @param detail a human-readable explanation; may be empty
 */
public record LeaseStatus(LeaseState state, Optional<LeaseLoss> loss, String detail) {}
