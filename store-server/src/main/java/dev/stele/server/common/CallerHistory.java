// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * What this node remembers of the callers that {@code tls.mode: require} or the mode {@code
 * enforce} would refuse. It is in memory only. Thread-safe.
 */
public final class CallerHistory {
  /** Covers a monthly job. */
  public static final Duration PERIOD_MAX = Duration.ofDays(35);

  /** For {@link #observing}: the mode is not {@code observe}. */
  public static final long NOT_OBSERVING = 0;

  private static final int SERVER_BYTES = 256;

  private final Ticker ticker;
  private final long startedNanos;
  private final RecentClients plaintext;
  private final RecentClients anonymous;
  private final MissingRights rights;
  private final LostRights lost;
  private final RecentTable<String, String> servers;
  private final Map<Object, Principal> keepAlives = new ConcurrentHashMap<>();
  private volatile long modeRevision = NOT_OBSERVING;
  private long observingNanos;

  public CallerHistory(Ticker ticker) {
    this.ticker = ticker;
    startedNanos = ticker.nanos();
    plaintext = new RecentClients(ticker);
    anonymous = new RecentClients(ticker);
    rights = new MissingRights(ticker);
    lost = new LostRights(ticker);
    servers = new RecentTable<>(ticker);
  }

  /** The clients that only {@code tls.mode: allow} lets through. */
  public RecentClients plaintext() {
    return plaintext;
  }

  /** Where the caller {@code anonymous} calls from, because its name does not help to find it. */
  public RecentClients anonymous() {
    return anonymous;
  }

  /** What only the mode {@code observe} lets through. */
  public MissingRights rights() {
    return rights;
  }

  /** What callers may have used before it was revoked. */
  public LostRights lost() {
    return lost;
  }

  /** Records a stream that renews leases, until {@link #keepAliveClosed}. */
  public void keepAliveOpened(Object stream, Principal caller) {
    keepAlives.put(stream, caller);
  }

  public void keepAliveClosed(Object stream) {
    keepAlives.remove(stream);
  }

  /** The callers that have a stream of renewals. */
  public Set<Principal> keepAliveCallers() {
    return Set.copyOf(keepAlives.values());
  }

  /** The time since this node started. */
  public Duration uptime() {
    return Duration.ofNanos(ticker.nanos() - startedNanos);
  }

  /**
   * Records the current mode.
   *
   * @param revision at which the mode became {@code observe}, or {@link #NOT_OBSERVING}
   */
  public synchronized void observing(long revision) {
    if (revision != modeRevision) {
      modeRevision = revision;
      observingNanos = ticker.nanos();
    }
  }

  public boolean isObserving() {
    return modeRevision != NOT_OBSERVING;
  }

  /** For how long this node has been in the mode {@code observe}; empty in other modes. */
  public synchronized Optional<Duration> observedFor() {
    return isObserving()
        ? Optional.of(Duration.ofNanos(ticker.nanos() - observingNanos))
        : Optional.empty();
  }

  /** Records the current nodes and relays. One that leaves takes its history with it. */
  public synchronized void serving(Collection<String> ids) {
    ids.forEach(id -> servers.put(id, id, SERVER_BYTES + id.length()));
  }

  /** The nodes and relays of the last {@code period}; empty if there were too many to keep. */
  public synchronized Optional<List<String>> servers(Duration period) {
    List<String> ids = new ArrayList<>();
    servers.forEach(period, row -> ids.add(row.key()));
    return servers.covers(period) ? Optional.of(ids) : Optional.empty();
  }

  /** Drops what is older than {@link #PERIOD_MAX}. Call periodically. */
  public synchronized void expire() {
    plaintext.expire();
    anonymous.expire();
    rights.expire();
    lost.expire();
    servers.expire();
  }
}
