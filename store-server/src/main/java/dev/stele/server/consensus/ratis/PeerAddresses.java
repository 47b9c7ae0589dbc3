// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.Marker;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftPeer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides at which addresses this node calls each member, for Raft and for all other calls. Of this
 * node's settings and the log, the one that changed later wins. So an edit takes effect without a
 * quorum, and an outdated entry does not hide a member that has moved. Any thread.
 *
 * <p>A move gets an index only if the member's own entry was edited, or an admin asked for it. So
 * nodes that have always used different addresses for one peer keep them.
 *
 * <p>Ratis skips a change with equal ids and priorities, so each move switches the priority of all
 * members between 0 and 1. An open Raft connection stays open, so that a member helps to commit an
 * {@code etcdctl member update} before its restart.
 */
public final class PeerAddresses {
  private static final Logger LOG = LoggerFactory.getLogger(PeerAddresses.class);

  /** In Ratis's otherwise unused field for a peer's data stream address, before a log index. */
  private static final String MOVED = "moved:";

  private static final Pattern LINE =
      Pattern.compile("(\\S+) (\\S+) (\\S+) (-?[0-9]{1,18}) (first|edited)");

  private static final long UNDATED = Long.MAX_VALUE;

  private final Path directory;
  private final Map<String, Entry> entries = new ConcurrentSkipListMap<>();

  /**
   * One entry of {@code cluster.nodes}.
   *
   * @param since the index of the Raft configuration when this node first started with the entry
   * @param edited whether it replaced another entry for the same id
   */
  private record Entry(NodeAddress node, long since, boolean edited) {
    String line() {
      return String.join(
              " ",
              node.id(),
              node.api(),
              node.raft(),
              Long.toString(since),
              edited ? "edited" : "first")
          + "\n";
    }
  }

  /** Blocks on the disk. */
  PeerAddresses(List<NodeAddress> settings, Path directory) throws IOException {
    this.directory = directory;
    Map<String, Entry> saved = new HashMap<>();
    Matcher line = LINE.matcher(Marker.ADDRESSES.read(directory).orElse(""));
    while (line.find()) {
      NodeAddress node = new NodeAddress(line.group(1), line.group(2), line.group(3));
      saved.put(
          node.id(),
          new Entry(node, Long.parseLong(line.group(4)), line.group(5).equals("edited")));
    }
    for (NodeAddress node : settings) {
      Entry before = saved.get(node.id());
      entries.put(
          node.id(),
          before != null && before.node().equals(node)
              ? before
              : new Entry(node, UNDATED, before != null));
    }
  }

  /** Dates the new entries, once Ratis has read its log. Blocks on the disk. */
  void started(long configurationIndex) {
    if (entries.values().stream().noneMatch(entry -> entry.since() == UNDATED)) {
      return;
    }
    entries.replaceAll((id, entry) ->
        entry.since() == UNDATED
            ? new Entry(entry.node(), configurationIndex, entry.edited())
            : entry);
    try {
      Marker.ADDRESSES.write(
          directory, entries.values().stream().map(Entry::line).collect(Collectors.joining()));
    } catch (IOException e) {
      // A node must be able to start on a full disk.
      LOG.warn(
          "cannot write {}, so cluster.nodes will count as new at the next start too: {}",
          Marker.ADDRESSES.in(directory),
          e.toString());
    }
  }

  NodeAddress of(RaftPeer peer) {
    NodeAddress logged = logged(peer);
    Entry own = entries.get(logged.id());
    return own != null && own.since() >= movedAt(peer) ? own.node() : logged;
  }

  /** Whether this node has run with another entry for {@code id}. */
  public boolean isEdited(String id) {
    Entry own = entries.get(id);
    return own != null && own.edited();
  }

  static NodeAddress logged(RaftPeer peer) {
    return new NodeAddress(
        RaftIds.node(peer.getId().toString()),
        Objects.requireNonNullElse(peer.getClientAddress(), ""),
        peer.getAddress());
  }

  /** Makes the addresses of {@code peer} win over settings from before the next configuration. */
  static RaftPeer.Builder supersede(RaftPeer.Builder peer, long configurationIndex) {
    return peer.setDataStreamAddress(MOVED + (configurationIndex + 1));
  }

  static long movedAt(RaftPeer peer) {
    String mark = peer.getDataStreamAddress();
    return mark != null && mark.startsWith(MOVED)
        ? Long.parseLong(mark.substring(MOVED.length()))
        : -1;
  }
}
