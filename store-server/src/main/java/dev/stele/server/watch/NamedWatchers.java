// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Reason;
import java.util.Optional;

/** Receives the reports of this node's named watchers. Any thread; never blocks. */
public interface NamedWatchers {
  /** Accepts every watcher and stores nothing. */
  NamedWatchers NONE = (name, selector, share) -> new Seat.Empty();

  /**
   * Opens a watch with a name. It replaces an older watch of the same name, whose later reports are
   * refused.
   */
  Opening open(WatcherName name, Selector selector, Share share);

  sealed interface Opening {}

  /**
   * A newer incarnation has the name, or there are too many names.
   *
   * @param reason FENCED or LIMIT_REACHED
   */
  record Turned(Reason reason, String message) implements Opening {}

  /** Receives the reports of one named watcher on one stream. */
  non-sealed interface Seat extends Opening {
    /**
     * The watcher has handled everything that it was sent up to {@code revision}.
     *
     * @param refusal why it refused the revision; empty if it applied it
     * @return the problem if the report is not accepted: FENCED if a newer stream has the name
     */
    Optional<Turned> report(long revision, String refusal);

    /** The stream is gone. The last reports are kept for a while. */
    void close();

    /** Stores nothing. */
    final class Empty implements Seat {
      @Override
      public Optional<Turned> report(long revision, String refusal) {
        return Optional.empty();
      }

      @Override
      public void close() {
        // Nothing is stored.
      }
    }
  }
}
