// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

/** What reserved memory holds. The name is the label {@code purpose} of the memory gauges. */
public enum Purpose {
  /** An open connection, with the headers or frame that it has received in part. */
  CONNECTION,
  /** A call that stays open: a stream, or a waiter for a lock. */
  STREAM,
  /** A watch, and whatever else a stream keeps while it is idle. */
  WATCH,
  /** A call with a deadline, without its messages. */
  CALL,
  /** A request, with its parsed form and its copies. */
  REQUEST,
  /** A response that is being produced, or that the client has not read yet. */
  RESPONSE,
  /** Watch messages that the client has not read yet. */
  BACKLOG,
  /** Anything held for another node's own call. */
  PEER
}
