// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

/**
 * What happened to a call that was to be forwarded.
 *
 * @param <R> its response
 */
public sealed interface Forwarded<R> {
  /** There is a response for the caller. */
  record Answered<R>(CallResult<R> answer) implements Forwarded<R> {}

  /** Nothing was sent, so the call had no effect and may be retried. */
  record NotSent<R>(String message) implements Forwarded<R> {}
}
