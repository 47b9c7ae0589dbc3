// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.transport.Connection;
import io.grpc.Context;
import io.grpc.ServerCall;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A call whose start is deferred. Its events are buffered until then. They are few, because no
 * message is read before the call requests one. Used only on the event loop of its connection.
 */
public final class WaitingCall<Q> extends ServerCall.Listener<Q> {
  private final Context context;
  private final Queue<Consumer<ServerCall.Listener<Q>>> kept = new ArrayDeque<>();
  private ServerCall.@Nullable Listener<Q> begun;
  private boolean cancelled;

  /**
   * @param context in which the call begins
   */
  WaitingCall(Context context) {
    this.context = context;
  }

  /**
   * Defers {@code call} until {@code awaited} completes, and resumes it on its connection's thread.
   */
  public static <T, Q> ServerCall.Listener<Q> after(
      CompletableFuture<T> awaited,
      ServerCall<Q, ?> call,
      Function<T, ServerCall.Listener<Q>> next) {
    if (awaited.isDone()) {
      return next.apply(awaited.join());
    }
    Connection connection = Connection.of(call.getAttributes());
    WaitingCall<Q> waiting = new WaitingCall<>(Context.current());
    CompletableFuture<Void> unused =
        awaited.thenAccept(
            result -> connection.execute(() -> waiting.begin(() -> next.apply(result))));
    return waiting;
  }

  /** Begins the call with {@code start}, unless its caller has gone. */
  void begin(Supplier<ServerCall.Listener<Q>> start) {
    if (!cancelled) {
      context.run(() -> replay(start.get()));
    }
  }

  /** The call may trigger more events meanwhile, which must be queued in order. */
  private void replay(ServerCall.Listener<Q> call) {
    for (Consumer<ServerCall.Listener<Q>> next = kept.poll(); next != null; next = kept.poll()) {
      next.accept(call);
    }
    begun = call;
  }

  private void pass(Consumer<ServerCall.Listener<Q>> event) {
    if (begun == null) {
      kept.add(event);
    } else {
      event.accept(begun);
    }
  }

  @Override
  public void onReady() {
    pass(ServerCall.Listener::onReady);
  }

  @Override
  public void onMessage(Q message) {
    pass(call -> call.onMessage(message));
  }

  @Override
  public void onHalfClose() {
    pass(ServerCall.Listener::onHalfClose);
  }

  @Override
  public void onCancel() {
    cancelled = true;
    pass(ServerCall.Listener::onCancel);
  }

  @Override
  public void onComplete() {
    pass(ServerCall.Listener::onComplete);
  }
}
