// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * What all watches of a node share.
 *
 * @param inbox runs tasks on the watch thread, in order
 * @param pool reads the store for watches that are behind
 * @param closing whether the node is stopping
 */
record WatchContext(
    WatchFeed feed,
    StateStore store,
    ReadIndex readIndex,
    LeaderMonitor leader,
    EventEncoder encoder,
    NamedWatchers named,
    WatchSettings settings,
    WatchMetrics metrics,
    AccessGuard accesses,
    Ticker ticker,
    FaultPolicy faults,
    Executor inbox,
    Executor pool,
    AtomicBoolean closing) {
  HistoryReader reader() {
    return new HistoryReader(store, feed.buffer(), feed.applied());
  }
}
