// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/** Why a {@link LeaseHandle} is LOST. */
public enum LeaseLoss {
  /** No renewal was acknowledged in time, by the holder's own clock. */
  EXPIRED,
  /** The store reported that the lease is not held with this token. */
  FENCED,
  /** This process released the lease: {@link LeaseHandle#release} or {@link LeaseHandle#close}. */
  RELEASED,
  /** This process handed the lease over: {@link LeaseHandle#handOver}. */
  HANDED_OVER,
  /** The client was closed, so the lease is no longer renewed. */
  CLIENT_CLOSED
}
