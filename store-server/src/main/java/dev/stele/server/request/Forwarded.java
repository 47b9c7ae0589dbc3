// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

/**
 * What happened to a call that was to be forwarded.
 *
 * @param <R> its response
 */
public sealed interface Forwarded<R> {
  /** The caller can be answered. */
  record Answered<R>(CallResult<R> answer) implements Forwarded<R> {}

  /** Nothing was sent, so nothing has happened, and the call may be tried again. */
  record NotSent<R>(String message) implements Forwarded<R> {}
}
