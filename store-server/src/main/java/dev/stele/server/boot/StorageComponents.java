// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.DiskSpaceMonitor;
import dev.stele.server.admission.DiskSpacePoller;
import dev.stele.server.admission.FreeSpace;
import dev.stele.server.boot.DataDirectory.StartSpace;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.consensus.entry.UnsupportedLevelException;
import dev.stele.server.integrity.IntegrityMonitor;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.FlushScheduler;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.SpaceReclaimer;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.rocks.NativeLibrary;
import dev.stele.server.watch.WatchFeed;
import dev.stele.server.watch.WatchSettings;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * A node's storage components. They are opened first and closed last.
 *
 * @param alarms the node's alarms; those saved before its last stop are already raised
 * @param feed receives each applied entry, for watches
 * @param durable reports the store's durable position
 */
record StorageComponents(
    DataDirectory directory,
    NodeMetrics metrics,
    Alarms alarms,
    DiskSpacePoller disk,
    RocksStateStore store,
    FlushScheduler flushes,
    SpaceReclaimer reclaimer,
    WatchFeed feed,
    DurableRelay durable) {
  /**
   * Opens the components; blocks on disk I/O.
   *
   * @param opened receives a close step for each opened component
   */
  static StorageComponents open(
      StoreConfig config,
      StoreServer.Options options,
      FaultPolicy faults,
      DataDirectory directory,
      Alarms alarms,
      WatchSettings watches,
      CloseSteps opened)
      throws IOException {
    StoreConfig.Node node = config.node();

    if (config.relay().isOn()) {
      directory.dropRelayDataIfDue();
    }
    IntegrityMonitor.recall(alarms, directory.notes());
    // They may be on different disks.
    FreeSpace disks = FreeSpace.of(List.of(directory.raft(), directory.store()));
    StartSpace startSpace =
        new StartSpace(
            node.id(),
            disks,
            config.raft().minFreeSpaceBytes(),
            RocksStateStore.hasCopy(directory.store()) || RocksStateStore.isIn(directory.store()));
    startSpace.before();

    StorageSettings settings = PartSettings.storage(config);
    RocksStateStore store;
    try (Preloader unused = Preloader.start(config)) {
      store = openStore(directory, settings, startSpace);
      opened.first(store::close);
    }
    startSpace.after(store.intake()::drop);
    NodeMetrics metrics = NodeMetrics.open(node.id(), config.etcd().listen().isPresent());
    opened.first(metrics::close);
    metrics.watch(alarms);
    metrics.watch(store);
    DiskSpaceMonitor monitor =
        new DiskSpaceMonitor(
            disks, settings.reserveBytes(), store::measurePendingBytes, alarms, options.ticker());
    metrics.watch(monitor);
    DiskSpacePoller disk = DiskSpacePoller.start(monitor, faults);
    opened.first(disk::close);
    requireKnownRules(node, directory, store);
    DurableRelay durable = new DurableRelay();
    FlushScheduler flushes =
        FlushScheduler.start(store, settings, options.ticker(), faults, durable);
    opened.first(flushes::close);
    WatchFeed feed = new WatchFeed(watches, options.ticker(), store.meta().revision());
    SpaceReclaimer reclaimer =
        SpaceReclaimer.start(
            store,
            feed,
            config.compaction().keepBytes(),
            () -> alarms.isRaised(Alarm.DISK_LOW),
            options.ticker(),
            faults);
    opened.first(reclaimer::close);
    return new StorageComponents(
        directory, metrics, alarms, disk, store, flushes, reclaimer, feed, durable);
  }

  /**
   * Refuses a store whose feature level this build does not know. This comes before the background
   * threads start, because they follow the level's rules too.
   */
  private static void requireKnownRules(
      StoreConfig.Node node, DataDirectory directory, StateStore store) {
    try {
      UnsupportedLevelException.check(store.meta(), node.knownFeatureLevel());
    } catch (UnsupportedLevelException e) {
      String message =
          "node %s cannot start: %s. Version %s was the last to use %s"
              .formatted(node.id(), e.getMessage(), directory.lastVersion(), node.dataDir());
      throw new DataDirectoryException(message, e);
    }
  }

  /** Adds the steps that end all background work on the store. The store stays open. */
  CloseSteps rest(CloseSteps closing) {
    return closing.then(reclaimer::close).then(flushes::close);
  }

  /** Adds the steps that close the store. */
  CloseSteps end(CloseSteps closing) {
    return closing.then(store::close).then(disk::close).then(metrics::close);
  }

  /**
   * Reports the store's durable position to consensus. Flushes that finish before consensus starts
   * need not be reported.
   */
  static final class DurableRelay implements Consumer<LogPosition> {
    private final AtomicReference<Consumer<LogPosition>> target =
        new AtomicReference<>(position -> {});

    void to(Consumer<LogPosition> listener) {
      target.set(listener);
    }

    @Override
    public void accept(LogPosition position) {
      target.get().accept(position);
    }
  }

  /** Logs each alarm of a node, once when it is raised and once when it clears. */
  record AlarmLog(String nodeId) implements Alarms.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(AlarmLog.class);

    @Override
    public void raised(Alarm alarm, String why) {
      // Operators hold the feature level back, and stop nodes, on purpose.
      LOG.atLevel(
              alarm == Alarm.FEATURE_LEVEL || alarm == Alarm.VOTER_DOWN ? Level.WARN : Level.ERROR)
          .addKeyValue("node", nodeId)
          .addKeyValue("alarm", alarm)
          .addKeyValue("why", why)
          .log("alarm {} raised: {}. See docs/operations/monitor.md", alarm, why);
    }

    @Override
    public void cleared(Alarm alarm) {
      LOG.atWarn()
          .addKeyValue("node", nodeId)
          .addKeyValue("alarm", alarm)
          .log("alarm {} cleared", alarm);
    }
  }

  /** An application's other dependencies can select another RocksDB, which may or may not work. */
  private static RocksStateStore openStore(
      DataDirectory directory, StorageSettings settings, StartSpace space) throws IOException {
    NativeLibrary.load(directory.libraries());
    Optional<String> mismatch = NativeLibrary.mismatch();
    mismatch.ifPresent(LoggerFactory.getLogger(StorageComponents.class)::warn);
    try {
      return RocksStateStore.open(directory.store(), settings);
    } catch (RuntimeException | LinkageError e) {
      space.require();
      if (mismatch.isEmpty()) {
        throw e;
      }
      throw new StartException("cannot open the store; " + mismatch.get(), e, StartException.INPUT);
    }
  }
}
