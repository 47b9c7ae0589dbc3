// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.rollout;

import dev.stele.client.kind.ConfigDocument;
import java.nio.file.Path;

/**
 * Configures and starts a {@link LiveConfig}. Not thread-safe.
 *
 * @param <T> the type of the settings
 */
public interface LiveConfigBuilder<T> {
  /**
   * Parses a document into settings.
   *
   * @param <T> the type of the settings
   */
  @FunctionalInterface
  interface Parser<T> {
    /** Parses the document. An exception refuses it, and the previous settings stay in effect. */
    T parse(ConfigDocument document) throws Exception;
  }

  /**
   * Applies new settings.
   *
   * @param <T> the type of the settings
   */
  @FunctionalInterface
  interface Change<T> {
    /** Applies the settings. An exception refuses them. */
    void apply(T next) throws Exception;
  }

  /**
   * Reports accepted and refused versions under this watcher name, for {@code stele applied} and
   * {@link dev.stele.client.Cluster#awaitApplied}. Only one process at a time can use a name.
   *
   * @param watcher 1 to 120 letters, digits, {@code -}, {@code _}, {@code .} and {@code /}
   * @throws IllegalArgumentException if the name is invalid
   */
  LiveConfigBuilder<T> named(String watcher);

  /**
   * Keeps a copy in this directory, which is created if it is missing, so that the next process can
   * start during an outage. The parser and {@link #onChange} get the copy only if the store's
   * version does not arrive within 3 s, or is refused. They do not get it if the store reports that
   * the document does not exist. A client waits once per outage.
   */
  LiveConfigBuilder<T> cache(Path directory);

  /**
   * Sets a callback that receives new settings, including the first, before {@link LiveConfig#get}
   * returns them. If it throws, the new settings are refused, and it is called again with the
   * previous ones. Calls are made one at a time and may block. Refused settings are retried after a
   * minute, in case the failure was temporary.
   */
  LiveConfigBuilder<T> onChange(Change<? super T> change);

  /** Starts following the document and returns immediately. */
  LiveConfig<T> start();
}
