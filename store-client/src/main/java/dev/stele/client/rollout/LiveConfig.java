// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.rollout;

import dev.stele.client.replica.ReplicaStatus;
import java.time.Duration;
import java.util.Optional;

/**
 * A document in the store, parsed into your program's settings and kept at the last valid version.
 * {@link #get} reads from memory, and works during an outage.
 *
 * <pre>{@code
 * LiveConfig<Settings> config = store.config(Keys.config("app/all"), Settings::parse)
 *     .named("app-1")
 *     .cache(Path.of("/var/cache/app"))
 *     .onChange(next -> server.rebind(next.port()))
 *     .start();
 * config.awaitReady(Duration.ofSeconds(10));
 * int port = config.get().port();
 * }</pre>
 *
 * <p>Thread-safe.
 *
 * @param <T> the type of the settings
 */
public interface LiveConfig<T> extends AutoCloseable {
  /**
   * Waits until settings are loaded. A start from the cache waits up to 3 s for the store's. If
   * they do not arrive by then, or within {@code atMost}, it applies the cached ones and returns.
   *
   * @throws dev.stele.client.error.UnavailableException if none are loaded within {@code atMost},
   *     or the thread is interrupted (its interrupt status stays set); the message has the cause
   */
  void awaitReady(Duration atMost);

  /**
   * The last accepted settings. All callers share this object, so make its type immutable. During a
   * start from the cache, this waits like {@link #awaitReady}.
   *
   * @throws dev.stele.client.error.UnavailableException if none are loaded yet
   */
  T get();

  /**
   * The time since the settings were last known to be current. It increases while the store is
   * unavailable, and while a newer version is refused.
   *
   * @throws dev.stele.client.error.UnavailableException if none are loaded yet
   */
  Duration age();

  /** Why the newest version was refused; empty if it was accepted or there is none. */
  Optional<String> refusal();

  /** The age, any refusal, and the cause if the settings are not updating. */
  ReplicaStatus status();

  /** Stops updating. The last settings stay readable. */
  @Override
  void close();
}
