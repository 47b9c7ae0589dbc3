// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.integrity;

import dev.stele.server.port.Membership.VoterSets;
import dev.stele.server.port.PeerQueries.StateHash;
import dev.stele.server.port.PeerStateHashes;
import dev.stele.server.port.PeerStateHashes.NodeStateHash;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the hash of this node's state with those of its peers, at the same log index. Every node
 * does this and checks only itself, so a diverged node detects that without being notified.
 *
 * <p>A mismatch counts only if a second round finds it again at the same index. The states at that
 * index don't change, whatever is written meanwhile. An index at which a majority agreed is not
 * compared again, so an idle cluster gets no queries. Used by one thread.
 */
final class StateComparer {
  /** The time between two rounds. */
  static final Duration PAUSE = Duration.ofSeconds(2);

  /** The time before a difference is checked again. */
  static final Duration RECHECK_DELAY = Duration.ofMillis(500);

  /** Longer than the peers may take to respond. */
  private static final Duration ANSWERS = Duration.ofSeconds(3);

  private static final Logger LOG = LoggerFactory.getLogger(StateComparer.class);

  private final String self;
  private final StateStore store;
  private final PeerStateHashes peerHashes;
  private final VoterSets electorates;
  private final CorruptionAlarm corruptionAlarm;
  private final Ticker ticker;
  private Optional<Suspicion> suspicion = Optional.empty();
  private long agreedAt = -1;

  /**
   * The index at which too few nodes answered in the last round. They may have applied it by now.
   */
  private long unprovenAt = -1;

  StateComparer(
      String self,
      StateStore store,
      PeerStateHashes peerHashes,
      VoterSets electorates,
      CorruptionAlarm corruptionAlarm,
      Ticker ticker) {
    this.self = self;
    this.store = store;
    this.peerHashes = peerHashes;
    this.electorates = electorates;
    this.corruptionAlarm = corruptionAlarm;
    this.ticker = ticker;
  }

  /** The result of a round that must be confirmed. */
  private record Suspicion(long index, Finding finding) {}

  /**
   * Runs one round and returns the time to wait before the next. Blocks for some seconds at most.
   */
  Duration round() throws InterruptedException {
    if (corruptionAlarm.isCorrupt()) {

      return PAUSE;
    }
    long index = next();
    if (index < 0 || index == agreedAt || store.meta().identity().isEmpty()) {
      return PAUSE;
    }
    Finding finding = Finding.of(self, ask(index), electorates.electorates());
    return switch (finding.kind()) {
      case AGREES -> {
        agreedAt = index;
        unprovenAt = -1;
        corruptionAlarm.resolved();
        yield cleared(finding);
      }
      case UNPROVEN -> {
        boolean again = index == unprovenAt;
        unprovenAt = again ? -1 : index;
        yield again ? cleared(finding) : PAUSE;
      }
      case DISPUTED, DIFFERS -> suspected(index, finding);
    };
  }

  private long next() {
    if (suspicion.isPresent()) {
      return suspicion.get().index();
    }
    return unprovenAt >= 0 ? unprovenAt : store.applied().index();
  }

  private List<NodeStateHash> ask(long index) throws InterruptedException {
    long deadlineNanos = ticker.nanos() + ANSWERS.toNanos();
    try {
      return peerHashes.at(index, deadlineNanos).get(2 * ANSWERS.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException late) {
      return List.of();
    } catch (ExecutionException e) {
      throw new IllegalStateException("witnesses always answer", e.getCause());
    }
  }

  private Duration cleared(Finding finding) {
    suspicion.ifPresent(before ->
        LOG.atWarn()
            .addKeyValue("node", self)
            .addKeyValue("index", before.index())
            .addKeyValue("first", before.finding().why())
            .addKeyValue("then", finding)
            .log("a state hash mismatch at index {} did not recur", before.index()));
    suspicion = Optional.empty();
    return PAUSE;
  }

  private Duration suspected(long index, Finding finding) {
    boolean again =
        suspicion.filter(before -> before.finding().kind() == finding.kind()).isPresent();
    if (!again) {
      suspicion = Optional.of(new Suspicion(index, finding));
      return RECHECK_DELAY;
    }
    suspicion = Optional.empty();
    String why = "at log index " + index + ", " + finding.why();
    if (finding.kind() == Finding.Kind.DIFFERS) {
      corruptionAlarm.corrupt(why);
    } else {
      corruptionAlarm.disputed(why);
    }
    return PAUSE;
  }

  /**
   * What the hashes of all nodes at one index say about this node. Replicas that applied the same
   * log have the same hash. So if hashes differ, some node has diverged, and a majority of the
   * voters shows which. Nodes that don't respond prove nothing. A learner's hash proves nothing
   * about other nodes.
   *
   * @param why a human-readable reason; may be empty
   */
  record Finding(Kind kind, String why) {
    /** The possible findings. */
    enum Kind {
      /** A majority has this node's hash. */
      AGREES,
      /** Too few nodes answered, and their hashes are equal. */
      UNPROVEN,
      /** There are different hashes, and none has a majority. */
      DISPUTED,
      /** A majority has the same hash, and this node has another one. */
      DIFFERS
    }

    /**
     * Evaluates the node {@code self}.
     *
     * @param said at most one response from each node, all for the same index
     * @param electorates see {@link dev.stele.server.port.Membership.VoterSets}
     */
    static Finding of(String self, List<NodeStateHash> said, List<Set<String>> electorates) {
      Map<Long, Set<String>> groups = new TreeMap<>();
      for (NodeStateHash nodeHash : said) {
        boolean counts = nodeHash.node().equals(self) || isVoter(nodeHash.node(), electorates);
        if (counts && !nodeHash.condemned() && nodeHash.answer() instanceof StateHash known) {
          groups.computeIfAbsent(known.hash(), hash -> new TreeSet<>()).add(nodeHash.node());
        }
      }
      Set<String> own = group(self, groups);
      if (own.isEmpty()) {
        return new Finding(Kind.UNPROVEN, "this node no longer has its state hash");
      }
      for (Set<String> group : groups.values()) {
        if (isMajority(group, electorates)) {
          return group == own
              ? new Finding(Kind.AGREES, "")
              : new Finding(Kind.DIFFERS, "this node's state differs: " + text(groups));
        }
      }
      if (!isVoter(self, electorates)) {
        // A learner's hash only counts against itself, and no majority contradicts it.
        groups.values().remove(own);
      }
      return groups.size() > 1
          ? new Finding(Kind.DISPUTED, "the nodes' states differ: " + text(groups))
          : new Finding(Kind.UNPROVEN, "too few nodes responded");
    }

    private static Set<String> group(String node, Map<Long, Set<String>> groups) {
      return groups.values().stream()
          .filter(group -> group.contains(node))
          .findFirst()
          .orElse(Set.of());
    }

    private static boolean isVoter(String node, List<Set<String>> electorates) {
      return electorates.stream().anyMatch(voters -> voters.contains(node));
    }

    private static boolean isMajority(Set<String> group, List<Set<String>> electorates) {
      return !electorates.isEmpty()
          && electorates.stream()
              .allMatch(
                  voters -> 2 * voters.stream().filter(group::contains).count() > voters.size());
    }

    private static String text(Map<Long, Set<String>> groups) {
      return groups.entrySet().stream()
          .map(group ->
              HexFormat.of().toHexDigits(group.getKey())
                  + " at "
                  + String.join(", ", group.getValue()))
          .collect(Collectors.joining("; "));
    }
  }
}
