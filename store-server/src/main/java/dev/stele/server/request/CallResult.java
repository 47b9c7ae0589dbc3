// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import java.util.concurrent.CompletableFuture;

/**
 * The result of a call.
 *
 * @param <R> its response
 */
public sealed interface CallResult<R> {
  /** A response. */
  record Given<R>(R message) implements CallResult<R> {}

  /** A refusal or an error. */
  record Failed<R>(Failure failure) implements CallResult<R> {}

  /** A response of another node, which is passed on as it is. */
  record Passed<R>(Bytes message) implements CallResult<R> {}

  /** A response that is too large for memory. Its listener knows how to produce it. */
  non-sealed interface Streamed<R> extends CallResult<R> {}

  /** An error of another node. The listener that forwarded the call passes it on unchanged. */
  non-sealed interface PassedFailure<R> extends CallResult<R> {
    boolean failedWith(Reason reason);

    String message();
  }

  /** A completed future. */
  static <R> CompletableFuture<CallResult<R>> now(R message) {
    return CompletableFuture.completedFuture(new Given<>(message));
  }

  /** A completed future. */
  static <R> CompletableFuture<CallResult<R>> now(Failure failure) {
    return CompletableFuture.completedFuture(new Failed<>(failure));
  }
}
