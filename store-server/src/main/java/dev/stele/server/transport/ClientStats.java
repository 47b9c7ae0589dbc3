// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.proto.v1.ConnectedClient;
import dev.stele.server.common.RecentClients;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The traffic of one connection. Only its event loop counts calls and bytes, so those counters need
 * no atomic updates. Any thread may read them.
 */
public final class ClientStats {
  /** Callers and user agents are cut to this length. */
  static final int NAME_MAX_CHARS = 256;

  private static final long MINUTE_MILLIS = 60_000;

  /** The first call of a new connection must not count as thousands per minute. */
  private static final long WINDOW_MIN_MILLIS = 1_000;

  private final long openedNanos;
  private final AtomicLong calls = new AtomicLong();
  private final AtomicLong receivedBytes = new AtomicLong();
  private final AtomicLong sentBytes = new AtomicLong();
  private final AtomicLong rejected = new AtomicLong();
  private final AtomicInteger watchStreams = new AtomicInteger();
  private volatile String protocol = "grpc";
  private volatile @Nullable String userAgent;
  private volatile @Nullable String caller;
  private Mark older;
  private Mark newer;

  private record Mark(long nanos, long calls) {}

  ClientStats(long nowNanos) {
    openedNanos = nowNanos;
    older = new Mark(nowNanos, 0);
    newer = older;
  }

  /** Counts calls that have started. Runs on the event loop. */
  public void called(int count) {
    add(calls, count);
  }

  void received(int bytes) {
    add(receivedBytes, bytes);
  }

  void sent(int bytes) {
    add(sentBytes, bytes);
  }

  private static void add(AtomicLong counter, int more) {
    counter.setOpaque(counter.getPlain() + more);
  }

  public void rejected() {
    rejected.incrementAndGet();
  }

  public void watchStreams(int change) {
    watchStreams.addAndGet(change);
  }

  void protocol(String name) {
    protocol = name;
  }

  /** Keeps the user agent of the first request. */
  public void userAgent(String name) {
    if (userAgent == null) {
      userAgent = cut(name);
    }
  }

  /** Notes the latest caller: with tokens, each call can have its own. */
  public void caller(String name) {
    if (!name.equals(caller)) {
      caller = name;
    }
  }

  /** Describes the client of this connection. */
  public RecentClients.Client client(String name, String host) {
    return new RecentClients.Client(
        cut(name), host, protocol, Objects.requireNonNullElse(userAgent, ""));
  }

  /** Advances the window of the call rate, which begins at the mark before the last. */
  synchronized void mark(long nowNanos) {
    older = newer;
    newer = new Mark(nowNanos, calls.get());
  }

  /**
   * @param certified the caller to show if no call has passed authentication
   */
  synchronized ConnectedClient.Builder read(String certified, long nowNanos) {
    long count = calls.get();
    long windowMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - older.nanos());
    return ConnectedClient.newBuilder()
        .setCaller(cut(Objects.requireNonNullElse(caller, certified)))
        .setProtocol(protocol)
        .setUserAgent(Objects.requireNonNullElse(userAgent, ""))
        .setConnections(1)
        .setAgeMillis(TimeUnit.NANOSECONDS.toMillis(nowNanos - openedNanos))
        .setCalls(count)
        .setCallsPerMinute(
            (count - older.calls()) * MINUTE_MILLIS / Math.max(WINDOW_MIN_MILLIS, windowMillis))
        .setRejected(rejected.get())
        .setReceivedBytes(receivedBytes.get())
        .setSentBytes(sentBytes.get())
        .setWatchStreams(watchStreams.get());
  }

  private static String cut(String name) {
    return name.substring(0, Math.min(name.length(), NAME_MAX_CHARS));
  }
}
