// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Position;
import java.util.ArrayList;
import java.util.List;

/**
 * Combines events into messages. All events of a revision go into one message. Only a revision that
 * is larger than {@link #MESSAGE_BYTES} is split, and its parts are marked as fragments. One thread
 * at a time uses it.
 */
final class EventBatch {
  /** The maximum size of a message, in bytes. A single event may be larger. */
  static final int MESSAGE_BYTES = 1 << 20;

  /** A message of this size takes no further revision. */
  static final int ENOUGH_BYTES = 64 << 10;

  /** A reference to an event in a watch's growing list. */
  static final int REFERENCE_BYTES = 8;

  private final Exit exit;
  private List<Bytes> events = new ArrayList<>(1);
  private long bytes;
  private Position first = Position.NONE;

  /** The last revision in the message, and the index of its first event. */
  private long revision;

  private int revisionStart;
  private long revisionStartBytes;
  private Position revisionFirst = Position.NONE;

  EventBatch(Exit exit) {
    this.exit = exit;
  }

  /** Sends messages. */
  interface Exit {
    /**
     * Sends a message, or returns false.
     *
     * @param through everything up to this revision is sent with these events
     */
    boolean send(List<Bytes> events, boolean fragment, long through);
  }

  /**
   * Adds the event at {@code at}, which must follow all earlier ones. Returns false if the message
   * is full and could not be sent. {@link #first} then returns the first event that was not sent.
   */
  boolean add(Position at, Bytes event) {
    boolean begins = events.isEmpty() || at.revision() != revision;
    if (begins && isTooMuch(event) && !flush()) {
      return false;
    }
    if (!begins && bytes + event.length() > MESSAGE_BYTES && !cut(event)) {
      return false;
    }
    if (events.isEmpty()) {
      first = at;
    }
    if (begins || events.isEmpty()) {
      revision = at.revision();
      revisionStart = events.size();
      revisionStartBytes = bytes;
      revisionFirst = at;
    }
    events.add(event);
    bytes += event.length();
    return true;
  }

  private boolean isTooMuch(Bytes event) {
    return bytes >= ENOUGH_BYTES || bytes + event.length() > MESSAGE_BYTES;
  }

  /**
   * Frees space in the middle of a revision: sends the earlier revisions, or else a fragment of
   * this one.
   */
  private boolean cut(Bytes event) {
    if (revisionStart > 0) {
      List<Bytes> before = List.copyOf(events.subList(0, revisionStart));
      if (!exit.send(before, false, revision - 1)) {
        return false;
      }
      events = new ArrayList<>(events.subList(revisionStart, events.size()));
      bytes -= revisionStartBytes;
      first = revisionFirst;
      revisionStart = 0;
      revisionStartBytes = 0;
    }
    if (bytes + event.length() <= MESSAGE_BYTES) {
      return true;
    }
    return send(true);
  }

  /** Sends the message, which must end with a complete revision. Returns false if that failed. */
  boolean flush() {
    return events.isEmpty() || send(false);
  }

  private boolean send(boolean fragment) {
    if (!exit.send(events, fragment, fragment ? revision - 1 : revision)) {
      return false;
    }
    clear();
    return true;
  }

  /** Drops the events that were not sent. */
  void clear() {
    events = new ArrayList<>(1);
    bytes = 0;
  }

  boolean isEmpty() {
    return events.isEmpty();
  }

  /** The bytes that wait to be sent. */
  long bytes() {
    return bytes;
  }

  /** The first event that was not sent. */
  Position first() {
    return first;
  }
}
