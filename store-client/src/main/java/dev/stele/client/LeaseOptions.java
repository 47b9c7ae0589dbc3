// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.check.Names;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * Options for acquiring a lease. Immutable. The server validates the lengths and the TTL (500 ms to
 * 24 h), and names the invalid field.
 */
public final class LeaseOptions {
  /** The maximum duration, chosen so that every duration fits in nanoseconds. */
  public static final Duration MAX_DURATION = Duration.ofDays(366);

  private final Duration ttl;
  private final Optional<String> holder;
  private final byte[] metadata;
  private final Duration wait;

  private LeaseOptions(Duration ttl, Optional<String> holder, byte[] metadata, Duration wait) {
    this.ttl = ttl;
    this.holder = holder;
    this.metadata = metadata;
    this.wait = wait;
  }

  /**
   * Creates options with this TTL, in whole milliseconds. The holder is named after this client
   * (host, process id and a random number). There is no metadata, and the acquisition does not
   * wait.
   *
   * @throws IllegalArgumentException if the TTL is negative or longer than {@link #MAX_DURATION}
   */
  public static LeaseOptions ttl(Duration ttl) {
    return new LeaseOptions(check("ttl", ttl), Optional.empty(), new byte[0], Duration.ZERO);
  }

  /**
   * Returns a copy with this holder name, 1 to 256 bytes, which is used for display and for
   * handovers. Two processes may use the same name, but only one of them gets the lease.
   *
   * @throws IllegalArgumentException if the name is not well-formed Unicode
   */
  public LeaseOptions holder(String name) {
    Names.text("holder", name);
    return new LeaseOptions(ttl, Optional.of(name), metadata, wait);
  }

  /** Returns a copy with this metadata, at most 1 KiB, which readers of the lease can see. */
  public LeaseOptions metadata(byte[] bytes) {
    return new LeaseOptions(ttl, holder, bytes.clone(), wait);
  }

  /**
   * Returns a copy that waits up to this long if the lease is held. Waiters are served in order of
   * arrival.
   *
   * @throws IllegalArgumentException if the time is negative or longer than {@link #MAX_DURATION}
   */
  public LeaseOptions waitingUpTo(Duration longest) {
    return new LeaseOptions(ttl, holder, metadata, check("wait", longest));
  }

  public Duration ttl() {
    return ttl;
  }

  /** The holder's name; empty: the client's default name. */
  public Optional<String> holder() {
    return holder;
  }

  public byte[] metadata() {
    return metadata.clone();
  }

  /** How long the acquisition waits; zero: it does not wait. */
  public Duration longestWait() {
    return wait;
  }

  private static Duration check(String name, Duration duration) {
    Objects.requireNonNull(duration, name);
    if (duration.isNegative() || duration.compareTo(MAX_DURATION) > 0) {
      throw new IllegalArgumentException(
          name + " must be between zero and " + MAX_DURATION + ", but is " + duration);
    }
    return duration;
  }
}
