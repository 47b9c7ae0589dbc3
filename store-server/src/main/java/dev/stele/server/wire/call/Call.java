// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Ticker;
import java.util.ArrayList;
import java.util.List;

/** One call. Thread-safe: the event loop may cancel it while other threads work on it. */
public final class Call {
  private final Source source;
  private final Request request;
  private final long deadlineNanos;
  private final Ticker ticker;
  private final List<Runnable> onCancel = new ArrayList<>(1);
  private boolean cancelled;

  /** The request as it was sent. The handler of a method gets it parsed. */
  public interface Request {
    /** The request as a call of its own would send it. The array must not be changed. */
    byte[] encoded();

    /** About the length of the request. */
    long bytes();

    /** The header that counts. {@code own} is the one of the request itself. */
    RequestHeader header(RequestHeader own);
  }

  /** The request of a unary call. */
  private static final class UnaryRequest implements Request {
    private final byte[] bytes;

    UnaryRequest(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public byte[] encoded() {
      return bytes;
    }

    @Override
    public long bytes() {
      return bytes.length;
    }

    @Override
    public RequestHeader header(RequestHeader own) {
      return own;
    }
  }

  /**
   * @param request as it arrived. The array must not be changed afterwards
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, byte[] request, long deadlineNanos, Ticker ticker) {
    this(source, new UnaryRequest(request), deadlineNanos, ticker);
  }

  /**
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, Request request, long deadlineNanos, Ticker ticker) {
    this.source = source;
    this.request = request;
    this.deadlineNanos = deadlineNanos;
    this.ticker = ticker;
  }

  /** Where it comes from. */
  public Source source() {
    return source;
  }

  /** Who makes it; the client, if another node forwards it. */
  public Caller caller() {
    return source.caller();
  }

  /** The request as it was sent, for forwarding. It may have to be encoded again. */
  public byte[] request() {
    return request.encoded();
  }

  /** About the length of the request in bytes. */
  public long requestBytes() {
    return request.bytes();
  }

  /** The header that counts. {@code own} is the one of the request itself. */
  public RequestHeader header(RequestHeader own) {
    return request.header(own);
  }

  /** The deadline on the node's ticker. */
  public long deadlineNanos() {
    return deadlineNanos;
  }

  /** Time until the deadline; zero or less after it. */
  public long remainingNanos() {
    return deadlineNanos - ticker.nanos();
  }

  /** Whether the caller no longer waits for the answer. */
  public synchronized boolean cancelled() {
    return cancelled;
  }

  /** Runs {@code action} when the call is cancelled, or at once if it was. */
  public void onCancel(Runnable action) {
    synchronized (this) {
      if (!cancelled) {
        onCancel.add(action);
        return;
      }
    }
    action.run();
  }

  /** The caller no longer waits for the answer. */
  public void cancel() {
    List<Runnable> actions;
    synchronized (this) {
      cancelled = true;
      actions = List.copyOf(onCancel);
      onCancel.clear();
    }
    actions.forEach(Runnable::run);
  }
}
