// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.api.ApiServer;
import dev.stele.server.consensus.Replication;
import dev.stele.server.diagnostics.HttpListener;
import dev.stele.server.integrity.IntegrityMonitor;
import dev.stele.server.lease.LeaseManager;
import dev.stele.server.maintenance.LeaderTasks;
import dev.stele.server.net.DnsMonitor;
import dev.stele.server.peer.LevelRaiser;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.watch.WatchManager;
import java.time.Duration;

/**
 * The parts of a running node, and the order in which they are closed. {@link NodeStarter} opens
 * them.
 *
 * @param admitClients opens the etcd listeners, unless they are open
 */
record NodeComponents(
    StorageComponents storage,
    Replication consensus,
    ReadIndex reads,
    LeaseManager leases,
    LeaderTasks leaderTasks,
    WatchManager watches,
    RequestLayer requests,
    ApiServer api,
    LevelRaiser levels,
    HttpListener http,
    IntegrityMonitor integrity,
    CredentialRefresh certificates,
    DnsMonitor dns,
    Runnable admitClients) {
  /** Grace period for calls in flight when the node reopens: most take a few milliseconds. */
  private static final Duration REOPEN_GRACE = Duration.ofMillis(500);

  RocksStateStore store() {
    return storage.store();
  }

  /**
   * Closes gracefully. Transfers leadership first, while this node can still forward calls to the
   * next leader, so clients see a leader change and no error.
   */
  void close() {
    close(consensus::handOver, api::close);
  }

  /**
   * The same for a node that was removed. It receives no more entries, so no call waits for one.
   */
  void closeRemoved() {
    consensus.endReads();
    close();
  }

  /**
   * Closes a node that reopens immediately. The cluster may need its vote, or its copy of an entry,
   * to have a leader at all. So it does not wait for calls that wait for another node, which may in
   * turn be waiting for this one. Their callers receive an error and continue at another node.
   */
  void closeToReopen() {
    close(consensus::endReads, () -> api.close(REOPEN_GRACE));
  }

  /** The same for a node whose data may be replaced. A leader hands over first. */
  void closeToRejoin() {
    consensus.handOver();
    closeToReopen();
  }

  private void close(CloseSteps.Step leave, CloseSteps.Step closeApi) {
    CloseSteps closing =
        new CloseSteps()
            .then(levels::close)
            .then(leave)
            .then(dns::close)
            // It uses the API listener's connections, and reads the store.
            .then(integrity::close)
            .then(certificates::close)
            // Watch streams never end by themselves, so the listener could not wait for them.
            .then(watches::stop)
            .then(closeApi)
            .then(requests::close)
            .then(watches::close)
            .then(leaderTasks::close)
            .then(leases::close)
            .then(consensus::kill);
    storage.rest(closing).then(store()::flush).then(http::close);
    storage.end(closing).run();
  }

  /**
   * Simulates a killed process, as far as possible in-process: flushes nothing and notifies no
   * peer.
   */
  void kill() {
    CloseSteps closing =
        new CloseSteps()
            .then(levels::close)
            .then(dns::close)
            .then(consensus::kill)
            .then(integrity::close)
            .then(certificates::close)
            .then(watches::close)
            .then(api::kill)
            .then(requests::close)
            .then(leaderTasks::close)
            .then(leases::close)
            .then(http::close);
    storage.rest(closing);
    storage.end(closing).run();
  }
}
