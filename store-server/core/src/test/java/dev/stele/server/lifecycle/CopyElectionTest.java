// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.lifecycle.MoveRules.Witness;
import dev.stele.server.port.NodeAddress;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/**
 * Starts a copy of a voter in every situation of up to five voters, and applies {@link MoveRules}
 * as {@code OwnPlace} does. The lifecycle model has one process per node, and cannot do that. Links
 * do not change within a situation.
 */
final class CopyElectionTest {
  private static final List<String> VOTERS = List.of("n0", "n1", "n2", "n3", "n4");
  private static final String SELF = "n0";
  private static final NodeAddress NEW = new NodeAddress(SELF, "b:1", "b:2");
  private static final Instance ORIGINAL =
      new Instance(SELF, new NodeAddress(SELF, "a:1", "a:2"), 5);

  /** The copy's own entry in its settings. */
  private enum Entry {
    EDITED,
    /** It differs from the log, but the directory has no record of an earlier entry. */
    FIRST,
    /** It is unchanged, or an admin has updated the member before the copy was made. */
    AS_LOGGED
  }

  private enum Original {
    DOWN,
    CUT_OFF_FROM_COPY,
    RESPONDS
  }

  private enum Knowledge {
    /** It has restarted since it last had a leader. */
    NOTHING,
    COMMIT_INDEX,
    COMMIT_INDEX_AND_LEADER
  }

  /** The unsafe situations that decision 088 accepts. */
  private enum Gap {
    ONLY_VOTER,
    NO_NEW_ADDRESS,
    /** This and the rest need a copy that has no evidence against itself. */
    NO_RECORD_OF_THE_EDIT,
    A_PEER_LISTS_THE_COPY,
    ALL_PEERS_ARE_LEADERLESS
  }

  /** A peer that is down hears neither. */
  private record Peer(
      boolean hearsCopy, boolean hearsOriginal, boolean listsCopy, Knowledge knows) {
    static final int KINDS = 8 * Knowledge.values().length;

    static Peer of(int kind) {
      return new Peer(
          (kind & 1) != 0,
          (kind & 2) != 0,
          (kind & 4) != 0,
          List.of(Knowledge.values()).get(kind / 8));
    }

    boolean hasLeader() {
      return knows == Knowledge.COMMIT_INDEX_AND_LEADER;
    }
  }

  /**
   * @param isStale whether the copy lacks an entry that the original has committed
   */
  private record Situation(Entry entry, boolean isStale, Original original, List<Peer> peers) {
    boolean campaigns() {
      if (entry == Entry.AS_LOGGED || peers.isEmpty()) {
        return true;
      }
      Instance copy = new Instance(SELF, NEW, ORIGINAL.lastIndex() - (isStale ? 1 : 0));
      List<Witness> witnesses = new ArrayList<>();
      boolean stops = false;
      if (original == Original.RESPONDS) {
        stops = MoveRules.beside(copy, true, ORIGINAL).isPresent();
        witnesses.add(new Witness(SELF, false, false));
      }
      for (int i = 0; i < peers.size(); i++) {
        Peer peer = peers.get(i);
        if (peer.hearsCopy()) {
          long committed = peer.knows() == Knowledge.NOTHING ? -1 : ORIGINAL.lastIndex();
          stops |= MoveRules.behind(copy, committed).isPresent();
          witnesses.add(new Witness(VOTERS.get(i + 1), peer.hasLeader(), peer.listsCopy()));
        }
      }
      List<String> voters = VOTERS.subList(0, peers.size() + 1);
      return !stops && MoveRules.mayCampaign(SELF, entry == Entry.EDITED, voters, witnesses);
    }

    /** Whether one Raft id counts in two quorums, or in one without what it has acknowledged. */
    boolean isUnsafe() {
      boolean hasRival = original != Original.DOWN && isQuorum(Peer::hearsOriginal);
      return (hasRival || isStale) && isQuorum(Peer::hearsCopy) && campaigns();
    }

    boolean isIn(Gap gap) {
      return switch (gap) {
        case ONLY_VOTER -> peers.isEmpty();
        case NO_NEW_ADDRESS -> entry == Entry.AS_LOGGED;
        case NO_RECORD_OF_THE_EDIT -> lacksEvidence() && entry == Entry.FIRST;
        case A_PEER_LISTS_THE_COPY -> lacksEvidence() && hears(Peer::listsCopy);
        case ALL_PEERS_ARE_LEADERLESS -> lacksEvidence() && hearsAll();
      };
    }

    boolean lacksEvidence() {
      return original != Original.RESPONDS
          && !hears(peer -> peer.hasLeader() || (isStale && peer.knows() != Knowledge.NOTHING));
    }

    boolean hears(Predicate<Peer> wanted) {
      return count(peer -> peer.hearsCopy() && wanted.test(peer)) > 0;
    }

    boolean hearsAll() {
      return count(Peer::hearsCopy) == peers.size();
    }

    boolean isQuorum(Predicate<Peer> reached) {
      return 2 * (count(reached) + 1) > peers.size() + 1;
    }

    private long count(Predicate<Peer> wanted) {
      return peers.stream().filter(wanted).count();
    }
  }

  @Test
  void aCopyEndangersItsClusterOnlyInTheKnownGaps() {
    Set<Gap> needed = EnumSet.noneOf(Gap.class);
    forEachSituation(
        it -> {
          if (it.isUnsafe()) {
            List<Gap> gaps = EnumSet.allOf(Gap.class).stream().filter(it::isIn).toList();
            assertThat(gaps).as("the gaps that explain %s", it).isNotEmpty();
            if (gaps.size() == 1) {
              needed.addAll(gaps);
            }
          }
        });
    assertThat(needed).as("the gaps that are still open").containsExactly(Gap.values());
  }

  @Test
  void aNodeThatHasReallyMovedCampaignsOnceTheOperatorHasDoneWhatItAsks() {
    forEachSituation(
        it -> {
          boolean hasMoved = it.original() == Original.DOWN && !it.isStale();
          if (hasMoved
              && !it.hears(Peer::hasLeader)
              && (it.hearsAll() || it.hears(Peer::listsCopy))) {
            assertThat(it.campaigns()).as("%s", it).isTrue();
          }
        });
  }

  private static void forEachSituation(Consumer<Situation> check) {
    extend(List.of(), 0, check);
  }

  /** Peers are interchangeable, so their kinds only ascend. */
  private static void extend(List<Peer> peers, int firstKind, Consumer<Situation> check) {
    for (Entry entry : Entry.values()) {
      for (Original original : Original.values()) {
        check.accept(new Situation(entry, false, original, peers));
        check.accept(new Situation(entry, true, original, peers));
      }
    }
    for (int kind = firstKind; kind < Peer.KINDS && peers.size() + 1 < VOTERS.size(); kind++) {
      List<Peer> more = new ArrayList<>(peers);
      more.add(Peer.of(kind));
      extend(more, kind, check);
    }
  }
}
