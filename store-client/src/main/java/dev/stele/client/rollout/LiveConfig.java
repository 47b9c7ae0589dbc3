// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.rollout;

import dev.stele.client.replica.ReplicaStatus;
import java.time.Duration;
import java.util.Optional;

/**
 * A document of the store as your program's own settings, always the last version that it could
 * use. {@link #get} costs nothing and answers also while the store is away.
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
 * @param <T> the settings
 */
public interface LiveConfig<T> extends AutoCloseable {
  /**
   * Waits until there are settings.
   *
   * @throws dev.stele.client.error.UnavailableException when there are none within {@code atMost}
   *     or the thread is interrupted, which stays set; says why
   */
  void awaitReady(Duration atMost);

  /**
   * The last settings that were taken.
   *
   * @throws dev.stele.client.error.UnavailableException before there are any
   */
  T get();

  /**
   * How long ago they were last known to be the newest. It grows while the store is away, and while
   * a newer version is refused.
   *
   * @throws dev.stele.client.error.UnavailableException before there are any
   */
  Duration age();

  /** Why the newest version was not taken; empty when it was, or when there is none. */
  Optional<String> refusal();

  /** The age, the refusal, and why nothing new arrives if that is so. */
  default ReplicaStatus status() {
    throw new UnsupportedOperationException("this configuration has no status");
  }

  /** Follows the document no more. The settings stay. */
  @Override
  void close();
}
