// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.membership.Peers;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.util.concurrent.ScheduledExecutorService;

/**
 * What the classes that change the membership share.
 *
 * @param thread does all their work, and may block for a few seconds
 */
record MembershipParts(
    ConsensusSettings settings,
    PeerIdentity identity,
    Lifecycle lifecycle,
    RatisNode raft,
    LeaderView view,
    ConfirmationChannels channels,
    LeadershipConfirmer confirmer,
    Alarms alarms,
    ScheduledExecutorService thread,
    Ticker ticker) {
  Peers peers() {
    return channels.peers();
  }
}
