// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Reservation;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Sends the messages of one stream. Any thread, even several at a time. Methods never block or
 * throw. Messages for a closed stream are dropped.
 */
public interface WatchSink {
  /** The caller that receives the messages. */
  default Principal caller() {
    return Principal.ANONYMOUS;
  }

  /** How this sink's events are encoded. Empty for the node's own protocol. */
  default Optional<EventEncoder> encoder() {
    return Optional.empty();
  }

  /** Whether a revision that exceeds one message arrives as {@link WatchMessage.Large}. */
  default boolean needsWholeRevisions() {
    return false;
  }

  /** Whether later requests must wait while the start of a watch is being confirmed. */
  default boolean needsOrderedResponses() {
    return false;
  }

  /**
   * Whether the sink accepts messages without queueing many of them. When that changes to true,
   * {@link WatchStream#ready} is called.
   */
  boolean isReady();

  /** The account that holds the stream's watches. */
  Account memory();

  /**
   * Reserves the memory for a message of {@code bytes}, until it was sent. Returns null if there is
   * none. The sink is then not ready until there is.
   */
  @Nullable Reservation reserve(long bytes);

  /** Sends {@code message} for the watch {@code watchId}, or for none if that is 0. */
  void send(long watchId, WatchMessage message);

  /** Sends {@code events} to several watches, all of which accept shared events. */
  default void sendToAll(List<Long> watchIds, WatchMessage.Events events) {
    watchIds.forEach(id -> send(id, events));
  }

  /** The oldest request was handled. The sink must limit the requests that are not. */
  void taken();

  /** Ends the stream normally, after the last message. */
  void end();
}
