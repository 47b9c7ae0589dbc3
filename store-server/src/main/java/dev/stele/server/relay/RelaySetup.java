// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.ChangeListener;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Receiver;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * What a relay needs from the rest of the server.
 *
 * @param self its id and advertised address
 * @param upstreams API addresses of nodes
 * @param staleAccess how long it trusts its permissions without contact
 * @param directory for its own small files
 * @param intake assembles snapshots
 * @param reopen closes and reopens the server; must not block
 */
public record RelaySetup(
    NodeAddress self,
    String cluster,
    List<String> upstreams,
    int maxFeatureLevel,
    Duration staleAccess,
    Path directory,
    StateStore store,
    Receiver intake,
    List<ChangeListener> listeners,
    Runnable reopen,
    Alarms alarms,
    PeerIdentity identity,
    NodeTls tls,
    Ticker ticker,
    MeterRegistry meters,
    FaultPolicy faults) {}
