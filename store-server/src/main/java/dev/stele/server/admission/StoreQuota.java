// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.StateStore;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The store's quota, for writes of every protocol. Its alarm follows the size of the store, so it
 * needs no replicated state and clears by itself. Writes in flight can exceed the quota, but never
 * {@link Limits#storeMaxBytes}. Thread-safe.
 */
public final class StoreQuota {
  /**
   * The log refuses the put that would exceed its limit, so a store may never get there. It counts
   * as full once the largest request may not fit.
   */
  private static final long MARGIN_BYTES =
      Limits.ETCD_TXN_MAX_KEPT_BYTES + Limits.ETCD_ENTRY_MAX_BYTES;

  private static final Logger LOG = LoggerFactory.getLogger(StoreQuota.class);

  private final StateStore store;
  private final Alarms alarms;
  private boolean hasWarned;

  public StoreQuota(StateStore store, Alarms alarms) {
    this.store = store;
    this.alarms = alarms;
  }

  /** The configured quota, as far as the cluster's feature level allows it. */
  public static long bytes(StateStore store) {
    return Math.min(store.quotaBytes(), Limits.storeMaxBytes(store.meta().featureLevel()));
  }

  public long bytes() {
    return bytes(store);
  }

  private long fullBytes() {
    return Limits.storeMaxBytes(store.meta().featureLevel()) - MARGIN_BYTES;
  }

  public boolean isReached() {
    return store.meta().usage().bytes() >= Math.min(bytes(), fullBytes());
  }

  /** A STORE_FULL refusal if the quota is reached and the command may make the store larger. */
  public Optional<Refusal> refusal(Footprint footprint) {
    if (!footprint.addsData() || !isReached() || onlyShrinks(footprint)) {
      return Optional.empty();
    }
    updateAlarm();
    return Optional.of(Refusal.of(Reason.STORE_FULL, "", message()));
  }

  private boolean onlyShrinks(Footprint footprint) {
    boolean puts = false;
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      for (Footprint.Step step : footprint.all()) {
        if (step instanceof Footprint.PutStep put && put.addsData()) {
          puts = true;
          if (snapshot
              .fact(put.key())
              .filter(old -> old.body().length() >= put.body().length())
              .isEmpty()) {
            return false;
          }
        }
      }
    }
    return puts;
  }

  /** Raises or clears the alarm, and logs a warning at 80% of the quota. */
  public synchronized void updateAlarm() {
    long used = store.meta().usage().bytes();
    if (used >= bytes() / 10 * 8 && !hasWarned) {
      LOG.warn("the keys and values take {} of the {} bytes that etcd.quota allows", used, bytes());
    }
    hasWarned = used >= bytes() / 10 * (hasWarned ? 7 : 8);
    if (isReached()) {
      alarms.raise(Alarm.ETCD_QUOTA, message());
    } else {
      alarms.clear(Alarm.ETCD_QUOTA);
    }
  }

  private String message() {
    return "the keys and values have reached the quota of "
        + bytes()
        + " bytes, so new data is rejected while this node leads: delete keys"
        + otherRemedy();
  }

  private String otherRemedy() {
    if (bytes() < store.quotaBytes()) {
      return ", or let the feature level rise (see 'stele cluster status'), so that all of etcd.quota applies";
    }
    if (bytes() >= Limits.STORE_MAX_BYTES - MARGIN_BYTES) {
      return "";
    }
    return ", or raise etcd.quota (--quota-backend-bytes) on every node"
        + (bytes() < fullBytes()
            ? ""
            : " and let the feature level rise (see 'stele cluster status')");
  }
}
