// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Objects;

/**
 * A set of items that can be claimed, and its rules: the body of {@code pool/<name>}.
 *
 * @param onLoss what happens to a claim when its owner is lost
 * @param maxOwned how many claims may be owned at a time; 0: no limit
 * @param maxOwnedPerOwner the same for each owner; 0: no limit
 * @param range where the items come from
 */
public record Pool(Loss onLoss, long maxOwned, long maxOwnedPerOwner, Range range) {
  public Pool {
    Objects.requireNonNull(onLoss, "onLoss");
    Objects.requireNonNull(range, "range");
  }

  /**
   * Creates a pool whose items are listed one by one, without limits. A claim becomes idle when its
   * owner is lost.
   */
  public static Pool listed() {
    return new Pool(Loss.IDLE, 0, 0, new Listed());
  }

  /** What happens to a claim when its owner is lost. */
  public enum Loss {
    /** Others can take the claim. */
    IDLE,
    /** The claim can never be taken again. */
    RETIRE,
    /** A value that only a newer release knows. It cannot be written. */
    UNRECOGNIZED
  }

  /** The source of a pool's items. */
  public sealed interface Range {}

  /** Only items that were added one by one. */
  public record Listed() implements Range {}

  /** Numbers from {@code first} to {@code last}, both included: ports, shards, ids. */
  public record Numbers(long first, long last) implements Range {}

  /** IPv4 addresses from {@code first} to {@code last}, both included. */
  public record Addresses(String first, String last) implements Range {}

  /**
   * All IPv4 networks of this {@code prefixLength} within {@code network}, for example 10.0.0.0/16.
   */
  public record Subnets(String network, int prefixLength) implements Range {}
}
