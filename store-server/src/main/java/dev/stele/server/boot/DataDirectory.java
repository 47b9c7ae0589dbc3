// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.DiskSpaceMonitor.Sizes;
import dev.stele.server.admission.FreeSpace;
import dev.stele.server.boot.FaultPolicies.ProcessFaults;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.LockFile;
import dev.stele.server.common.Marker;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.relay.RelayFiles;
import dev.stele.tls.internal.FileNames;
import dev.stele.tls.internal.PlatformFiles;
import dev.stele.tls.internal.PrivateFiles;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory with everything that a node must not lose: {@code node.json} (identifies the owner
 * of the data), {@code raft/}, {@code store/}, and {@code lock}, which only one process can hold.
 *
 * <p>A voter that restarts under its old id without its data may vote twice in one term, and then
 * acknowledged writes can be lost. So a node refuses to start if the parts of its data do not
 * match. If all of them are gone, its lifecycle finds that out.
 */
public final class DataDirectory implements AutoCloseable {
  /** Where a restore stages the data. */
  static final String STAGING = ".restoring";

  /** Holds the native libraries that the program unpacks. */
  static final String LIBRARIES = "native";

  static final String LOCK_FILE = "lock";

  /** That of a file in a checkpoint that is being written. An anchor adds to it. */
  private static final int LONGEST_INNER_PATH = File.separatorChar == '/' ? 160 : 99;

  private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

  private final Path root;
  private final FileChannel lock;

  /** As configured, so that a changed symbolic link is noticed too. */
  private final Path lockPath;

  private final Object lockKey;

  /** Null until {@link #load}. */
  private volatile @Nullable DataMarker marker;

  private DataDirectory(Path configured, Path root, FileChannel lock) throws IOException {
    this.root = root;
    this.lock = lock;
    this.lockPath = configured.toAbsolutePath().resolve(LOCK_FILE);
    this.lockKey = lockKey();
  }

  /** Locks and loads the directory of a node. */
  public static DataDirectory open(Path directory, String clusterName, String nodeId) {
    DataDirectory locked = acquire(directory);
    try {
      locked.load(clusterName, nodeId, false);
      return locked;
    } catch (RuntimeException | Error e) {
      locked.close();
      throw e;
    }
  }

  /**
   * Locks the directory, and creates it if it is missing. Blocks on disk I/O.
   *
   * @throws DataDirectoryException if another process uses it
   */
  static DataDirectory acquire(Path directory) {
    try {
      Path existing = FileNames.existingPart(directory);
      Path missing = existing.relativize(directory.toAbsolutePath());
      requireUsable("node.data-dir", existing.toRealPath().resolve(missing));
      Path root = madeDurably(directory).toRealPath();
      FileChannel lock = lock(root);
      try {
        SetAside.resume(root);
        return new DataDirectory(directory, root, lock);
      } catch (IOException | RuntimeException | Error e) {
        lock.close();
        throw e;
      }
    } catch (IOException e) {
      throw StartFailure.ofFolder(directory, e);
    }
  }

  /** Refuses a path that RocksDB cannot use. Its own error would blame the disk. */
  static void requireUsable(String name, Path directory) {
    Optional<String> problem = FileNames.nativeProblem(directory, LONGEST_INNER_PATH);
    if (problem.isPresent()) {
      throw new DataDirectoryException(
          "cannot use %s %s: %s. Choose another path.".formatted(name, directory, problem.get()));
    }
  }

  /**
   * Checks the data, or prepares an empty directory. Blocks on disk I/O.
   *
   * @throws DataDirectoryException if the data is another node's, or incomplete
   */
  void load(String clusterName, String nodeId, boolean isRelay) {
    Belonging initial = isRelay ? Belonging.RELAY : Belonging.UNDECIDED;
    try {
      Optional<DataMarker> found = DataMarker.read(root);
      marker =
          found.isPresent()
              ? recognised(root, found.get(), clusterName, nodeId, initial)
              : created(root, clusterName, nodeId, initial);
    } catch (IOException e) {
      throw StartFailure.ofFolder(root, e);
    }
  }

  /**
   * Whether the path now leads to other files: a volume was mounted or unmounted, or the directory
   * was moved or deleted. A failing disk is no such sign.
   */
  boolean isExchanged() {
    DataMarker own = marker;
    try {
      if (!Objects.equals(lockKey, lockKey())) {
        return true;
      }
      for (DataParts part : DataParts.values()) {
        // A relay replaces its store.
        if (own != null
            && own.belonging() != Belonging.RELAY
            && !part.owner(root).equals(Optional.of(own.dataId()))) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      return e instanceof NoSuchFileException;
    }
  }

  /** The inode of an open file is stable. Reading the file instead would release its lock. */
  private Object lockKey() throws IOException {
    return PlatformFiles.identity(lockPath);
  }

  /** Moves the data into a subdirectory. Call {@link #load} afterwards. */
  void setAside(Damage cause) throws IOException {
    marker = null;
    SetAside.run(root, cause);
  }

  /** Empties the store of a relay that starts over. Call before the store is opened. */
  void dropRelayDataIfDue() throws IOException {
    if (RelayFiles.mustKeep(root) && DataParts.STORE.hasData(root)) {
      setAsideAtRelay();
    }
    RelayFiles.discardIfDue(root, store());
  }

  /**
   * Keeps a relay's data from before a restore, which may be the only copy of the writes that the
   * restore has dropped. The directory stays loaded.
   */
  private void setAsideAtRelay() throws IOException {
    String cause =
        "the cluster was restored, and this relay may have the only copy of later writes";
    if (SetAside.obstacle(root).isPresent()) {
      throw new DataDirectoryException(
          "%s. A link or a mount point keeps it from setting them aside. Save them with 'stele snapshot recover', and then empty %s."
              .formatted(cause, store()));
    }
    DataMarker old = marker();
    setAside(new Damage(Damage.Kind.AHEAD, cause));
    load(old.cluster(), old.node(), true);
    LOG.atWarn()
        .addKeyValue("node", old.node())
        .log(
            "{}: they are kept in {}. Read that directory with 'stele snapshot recover', or delete it",
            cause,
            SetAside.list(root).getLast());
  }

  DataMarker marker() {
    return Objects.requireNonNull(marker, "the data directory is not loaded");
  }

  /**
   * Whether a node has started on this directory, but is not a member yet and keeps no earlier
   * data. Blocks on disk I/O.
   */
  public static boolean awaitsCluster(Path directory) throws IOException {
    return DataMarker.read(directory).filter(DataMarker::awaitsCluster).isPresent()
        && SetAside.list(directory).isEmpty();
  }

  /** Empty if no node has started on this directory. */
  public static Optional<Belonging> belonging(Path directory) throws IOException {
    return DataMarker.read(directory).map(DataMarker::belonging);
  }

  /**
   * Deletes the directory if it {@link #awaitsCluster}. Blocks on disk I/O.
   *
   * @throws DataDirectoryException if a node uses it
   */
  public static void discardIfAwaiting(Path directory) throws IOException {
    // Renamed first, because a node refuses a directory that is half deleted.
    Path discarded = directory.resolveSibling(directory.getFileName() + ".discarded");
    try (FileChannel lock = lock(directory)) {
      if (awaitsCluster(directory)) {
        DurableFiles.REAL.delete(discarded);
        PlatformFiles.unlockToMove(directory, lock);
        DurableFiles.REAL.rename(directory, discarded);
        DurableFiles.REAL.sync(directory.toAbsolutePath().getParent());
        DurableFiles.REAL.delete(discarded);
      }
    }
  }

  /** Where Raft keeps its log and its votes. */
  public Path raft() {
    return DataParts.RAFT.in(root);
  }

  /** Where the program unpacks its native libraries; not part of the data. */
  public Path libraries() {
    return root.resolve(LIBRARIES);
  }

  /** Where alarms are saved that must survive a restart. */
  public Path notes() {
    return root;
  }

  /** Where the state is kept. */
  public Path store() {
    return DataParts.STORE.in(root);
  }

  /** The version that last ran on these data; empty when it is not known. */
  public String lastVersion() {
    return marker().version();
  }

  /**
   * Records that {@code version} runs on this data. From then on the node refuses to start if
   * {@code raft/} or {@code store/} is empty, so call this only once both have their files. Blocks
   * on disk I/O.
   */
  public void used(String version) {
    if (marker().used() && lastVersion().equals(version)) {
      return;
    }
    replace(marker().usedBy(version));
  }

  /**
   * Records how the node belongs to its cluster. Blocks on disk I/O.
   *
   * @param reincarnates only for a node that has never been a member
   */
  void save(Belonging now, boolean reincarnates) {
    DataMarker next = reincarnates ? marker().reincarnated(now) : marker().with(now);
    if (!next.equals(marker)) {
      replace(next);
    }
  }

  private synchronized void replace(DataMarker now) {
    try {
      now.write(root);
      marker = now;
    } catch (IOException e) {
      throw new DataDirectoryException("cannot write to " + root + ": " + e, e);
    }
  }

  /** Releases the lock. */
  @Override
  public void close() {
    try {
      lock.close();
    } catch (IOException e) {
      throw new StartException("cannot release the lock on " + root, e);
    }
  }

  /**
   * Creates the directory and its parents, and syncs them so that they survive a power loss: a node
   * that loses its whole directory can't know that it ever voted.
   */
  static Path madeDurably(Path directory) throws IOException {
    Deque<Path> absent = new ArrayDeque<>();
    Path above = directory.toAbsolutePath();
    while (above != null && Files.notExists(above)) {
      absent.push(above);
      above = above.getParent();
    }
    PrivateFiles.createDirectories(directory);
    for (Path made : absent) {
      DurableFiles.REAL.sync(made.getParent());
    }
    return directory;
  }

  static FileChannel lock(Path root) throws IOException {
    return LockFile.lock(
        root.resolve(LOCK_FILE),
        process ->
            new DataDirectoryException(
                root
                    + " is in use by process "
                    + process
                    + ". Stop that process, or give this node its own node.data-dir."));
  }

  private static DataMarker created(Path root, String cluster, String node, Belonging belonging)
      throws IOException {
    if (DurableFiles.exists(root.resolve(STAGING))) {
      throw new DataDirectoryException(
          "a restore into %s was interrupted. Run 'stele snapshot restore' again, or empty the directory."
              .formatted(root));
    }
    for (DataParts part : DataParts.values()) {
      if (part.hasData(root)) {
        throw new DataDirectoryException(
            part.in(root)
                + " has data, but "
                + DataMarker.FILE
                + ", which identifies its node and cluster, is missing. Put the file back, or"
                + " choose another node.data-dir.");
      }
    }
    String dataId = UUID.randomUUID().toString();
    String now = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
    // The marker is written last. A crash before that leaves directories without data, which the
    // next start accepts.
    for (DataParts part : DataParts.values()) {
      part.create(root, dataId);
    }
    if (belonging != Belonging.RELAY) {
      // They describe data that is gone.
      Marker.CORRUPT.delete(root);
      Marker.DISPUTED.delete(root);
    }
    DataMarker marker =
        new DataMarker(DataMarker.FORMAT, cluster, node, dataId, now, false, "", belonging, "");
    marker.write(root);
    return marker;
  }

  private static DataMarker recognised(
      Path root, DataMarker marker, String cluster, String node, Belonging initial)
      throws IOException {
    boolean isRelay = marker.belonging() == Belonging.RELAY;
    if (isRelay != (initial == Belonging.RELAY)) {
      throw new DataDirectoryException(
          "%s belongs to a %s, but relay.upstreams is %s. Correct relay.upstreams, or choose another node.data-dir."
              .formatted(root, isRelay ? "relay" : "node", isRelay ? "empty" : "set"));
    }
    boolean isRenamed = !marker.cluster().equals(cluster);
    if (isRenamed
        && (marker.belonging() != Belonging.UNDECIDED || !SetAside.list(root).isEmpty())) {
      throw new DataDirectoryException(
          root
              + " belongs to cluster \""
              + marker.cluster()
              + "\", but cluster.name is \""
              + cluster
              + "\". Correct cluster.name, or choose another node.data-dir.");
    }
    if (!marker.node().equals(node)) {
      throw new DataDirectoryException(
          root
              + " belongs to node \""
              + marker.node()
              + "\", but node.id is \""
              + node
              + "\". Correct node.id, or choose another node.data-dir.");
    }

    // A relay has no votes to lose, and downloads a missing store again. A removed node never
    // starts.
    if (!isRelay && marker.belonging() != Belonging.REMOVED) {
      for (DataParts part : DataParts.values()) {
        part.check(root, marker);
      }
    }
    return isRenamed ? renamed(root, marker, cluster) : marker;
  }

  /**
   * Gives an undecided node another cluster name. Such a node has never voted, but Ratis has
   * created an empty group for the former name. A start after a crash at any step succeeds.
   */
  private static DataMarker renamed(Path root, DataMarker marker, String cluster)
      throws IOException {
    marker.unusedIn(marker.cluster()).write(root);
    RaftDirectory.leaveOthers(DataParts.RAFT.in(root), RaftDirectory.groupId(cluster));
    DataMarker renamed = marker.unusedIn(cluster);
    renamed.write(root);
    return renamed;
  }

  /**
   * Checks that the disk has enough free space to start. A snapshot from a peer takes up space in
   * addition to the node's own state until the store is opened, so in that case the check is
   * deferred until then.
   *
   * @param wantedBytes the required free space
   * @param mayShrink whether there is such a snapshot, or a store, which opening cleans up
   */
  record StartSpace(String node, FreeSpace disk, long wantedBytes, boolean mayShrink) {
    /** Removes an incomplete snapshot. */
    interface Drop {
      void run() throws IOException;
    }

    /**
     * Checks before the store is opened.
     *
     * @throws StartException when there is not enough free space
     */
    void before() throws IOException {
      if (!mayShrink) {
        require();
      }
    }

    /**
     * Checks again once the store is open.
     *
     * @param drop frees space by removing an incomplete snapshot, which the node can fetch again
     *     once it runs
     */
    void after(Drop drop) throws IOException {
      if (disk.least().bytes() < wantedBytes) {
        drop.run();
        require();
      }
    }

    /** Ratis would refuse the start too, but later and with a less helpful message. */
    void require() throws IOException {
      FreeSpace.Least least = disk.least();
      if (least.bytes() < wantedBytes) {
        throw new StartException(
            ("node %s cannot start: %s has %s free, but raft.min-free-space is %s. Free"
                    + " %s more first, or lower that setting if the node has deletes to reclaim")
                .formatted(
                    node,
                    least.place(),
                    Sizes.print(least.bytes()),
                    Sizes.print(wantedBytes),
                    Sizes.print(wantedBytes - least.bytes() + (1 << 20) - 1)),
            null,
            ProcessFaults.DISK_EXIT_CODE);
      }
    }
  }
}
