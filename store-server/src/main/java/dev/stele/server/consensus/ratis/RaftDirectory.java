// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.Marker;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Tells which Raft group a node belongs to. Nodes of different groups neither vote for each other
 * nor answer each other's questions.
 *
 * <p>The group follows from the cluster's name, unless the cluster was restored. A restored cluster
 * has another group, which is saved in the file {@code group} beside Ratis's files. Otherwise a
 * node of the lost cluster could return at its old address, with a longer log, and bring the old
 * history back.
 */
public final class RaftDirectory {
  /** The name of a group's directory. */
  static final Pattern FOLDER = Pattern.compile("\\p{XDigit}+(-\\p{XDigit}+){4}");

  private RaftDirectory() {}

  /** Saves the cluster id, which a store lacks until it has flushed its formation. */
  static void noteCluster(Path raft, String clusterId) throws IOException {
    Marker.CLUSTER_ID.write(raft, clusterId + "\n");
  }

  /** What {@link #noteCluster} saved. */
  public static Optional<String> cluster(Path raft) throws IOException {
    return Marker.CLUSTER_ID.line(raft);
  }

  /** Saves the epoch that a restored cluster begins, which a store also lacks until it flushes. */
  static void noteEpoch(Path raft, long epoch) throws IOException {
    Marker.EPOCH.write(raft, epoch + "\n");
  }

  /** What {@link #noteCluster} and {@link #noteEpoch} saved, if both did. */
  static Optional<ClusterIdentity> identity(Path raft) throws IOException {
    try {
      Optional<Long> epoch = Marker.EPOCH.line(raft).map(Long::parseLong);
      return cluster(raft).flatMap(id -> epoch.map(begun -> new ClusterIdentity(id, begun)));
    } catch (NumberFormatException e) {
      throw DamagedLogException.in(raft, Marker.EPOCH.in(raft) + " does not contain an epoch");
    }
  }

  /**
   * The group that a restored cluster begins with.
   *
   * @param snapshot hash of the snapshot: nodes that were restored from different files by mistake
   *     have different states, and must not form a cluster
   */
  public static String restored(String clusterName, ClusterIdentity identity, String snapshot) {
    String all =
        String.join(
            "\n", clusterName, identity.clusterId(), Long.toString(identity.epoch()), snapshot);
    return UUID.nameUUIDFromBytes(all.getBytes(StandardCharsets.UTF_8)).toString();
  }

  /** The group of the node with these settings. */
  public static String of(ConsensusSettings settings) throws IOException {
    Optional<String> noted = Marker.GROUP.line(settings.raftDirectory());
    try {
      // A damaged file would name a group that no other node belongs to.
      return noted.isEmpty()
          ? groupId(settings.clusterName())
          : UUID.fromString(noted.get()).toString();
    } catch (IllegalArgumentException e) {
      throw DamagedLogException.in(
          settings.raftDirectory(),
          Marker.GROUP.in(settings.raftDirectory()) + " does not contain a Raft group id");
    }
  }

  /** Saves the group that the node belongs to from its next start on. Blocks on the disk. */
  public static void note(Path raft, String group) throws IOException {
    Marker.GROUP.write(raft, group + "\n");
  }

  /**
   * Removes the peers that Ratis saved at the last start. It would refuse different ones, but they
   * may change until the log has a configuration: a founder can become a newcomer, for example.
   */
  static void forgetFirstPeers(Path raft, String group) throws IOException {
    Files.deleteIfExists(raft.resolve(group).resolve("current/raft-meta.bootstrap"));
  }

  /**
   * Removes the data of all groups but {@code group} from a node that was never added to a cluster:
   * it has not voted in any of them.
   */
  public static void leaveOthers(Path raft, String group) throws IOException {
    if (!DurableFiles.exists(raft)) {
      return;
    }
    List<Path> others;
    try (Stream<Path> folders = Files.list(raft)) {
      others =
          folders
              .filter(folder -> FOLDER.matcher(folder.getFileName().toString()).matches())
              .filter(folder -> !folder.getFileName().toString().equals(group))
              .toList();
    }
    for (Path other : others) {
      DurableFiles.REAL.delete(other);
    }
  }

  /**
   * A marker that the store's state may be a snapshot from a peer, so the log need not contain the
   * entries that led to it. The marker is written before the store may use the snapshot. It is a
   * file {@code installed_TERM_INDEX} next to Ratis's files, and contains the snapshot's Raft
   * configuration entry.
   *
   * @param position the snapshot's log position
   * @param configuration empty if the state is a restored one
   */
  record Installed(Path file, LogPosition position, Bytes configuration) {
    private static final Pattern NAME = Pattern.compile("installed_(\\d+)_(\\d+)");

    /** Writes a marker for a store that is still empty. */
    static void write(Path raft, LogPosition position, Bytes configuration) throws IOException {
      write(raft, position, configuration, LogPosition.NONE);
    }

    /**
     * Writes a marker, and returns once it is durable. Removes earlier markers.
     *
     * @param standing the store's durable position. That state may also be a snapshot, followed by
     *     an empty log, and the new download may never complete, so the marker for that position is
     *     kept
     */
    static void write(Path raft, LogPosition position, Bytes configuration, LogPosition standing)
        throws IOException {
      Path file = raft.resolve("installed_" + position.term() + "_" + position.index());
      DurableFiles.REAL.replace(file, configuration.unsafeArray());
      for (Installed other : all(raft)) {
        if (!other.file().equals(file) && !other.position().equals(standing)) {
          Files.delete(other.file());
        }
      }
      DurableFiles.REAL.sync(raft);
    }

    /** The marker for a snapshot at {@code position}. */
    static Optional<Installed> at(Path raft, LogPosition position) throws IOException {
      return all(raft).stream().filter(note -> note.position().equals(position)).findFirst();
    }

    /** Removes the markers for positions before {@code position}, which the store has reached. */
    static void forgetBefore(Path raft, LogPosition position) throws IOException {
      for (Installed note : all(raft)) {
        if (note.position().index() < position.index()) {
          Files.delete(note.file());
        }
      }
    }

    private static List<Installed> all(Path raft) throws IOException {
      if (!DurableFiles.exists(raft)) {
        return List.of();
      }
      List<Installed> notes = new ArrayList<>();
      try (Stream<Path> files = Files.list(raft)) {
        for (Path file : files.toList()) {
          Matcher name = NAME.matcher(file.getFileName().toString());
          if (name.matches()) {
            LogPosition position =
                new LogPosition(Long.parseLong(name.group(1)), Long.parseLong(name.group(2)));
            notes.add(new Installed(file, position, Bytes.wrap(Files.readAllBytes(file))));
          }
        }
      }
      return List.copyOf(notes);
    }
  }

  /** The id of the Raft group of the cluster with this name, if it was never restored. */
  public static String groupId(String clusterName) {
    return UUID.nameUUIDFromBytes(clusterName.getBytes(StandardCharsets.UTF_8)).toString();
  }
}
