// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.ratis.transport.TransportSettings.VoteGuard;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.StoreFault;
import dev.stele.tls.internal.PlatformFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.jspecify.annotations.Nullable;

/**
 * Makes this node's term and vote durable before they are sent to another node.
 *
 * <p>Ratis writes both to a temporary file, syncs it, and renames it, but never syncs the directory
 * that holds the new name. After a power loss the old file may reappear, and a node that forgot its
 * vote may vote twice in one term.
 *
 * <p>So every message that another node relies on passes through here first. Ratis renames the file
 * before it builds such a message, and keeps the content of the latest file in memory. If that
 * content is already synced, nothing is done. So a vote costs one sync, and a heartbeat none. Any
 * thread.
 *
 * <p>Terms that a node has only learned matter too. Of five nodes, D learns term 5 from leader A
 * and acknowledges an entry, which commits on A, B and D. If D loses power and forgets term 5, then
 * E, the leader of term 4, can overwrite the entry on D and win term 6 with C and D. The
 * acknowledged entry is lost.
 */
final class VoteSync {
  private final DurableFiles disk;
  private final FaultPolicy faults;
  private volatile @Nullable Opened opened;
  private volatile @Nullable RaftStorageMetadata durable;
  private volatile @Nullable StoreFault failed;

  /**
   * @param faults notified when the disk fails. After that nothing is sent to other nodes, because
   *     a later sync may succeed without having written anything
   */
  VoteSync(DurableFiles disk, FaultPolicy faults) {
    this.disk = disk;
    this.faults = faults;
  }

  /** The content of the most recently renamed file. */
  @FunctionalInterface
  interface Written {
    RaftStorageMetadata last() throws IOException;
  }

  /** Ratis has opened its storage; there is no vote to send before this. */
  void opened(RaftStorage storage, Path raftDirectory) {
    Path current = storage.getStorageDir().getCurrentDir().toPath();
    Path group = storage.getStorageDir().getRoot().toPath();
    Written written = storage.getMetadataFile()::getMetadata;
    opened(
        written,
        PlatformFiles.isWindows(current)
            ? () -> VoteFile.keepCopy(current, written.last())
            : () -> VoteFile.keep(current),
        List.of(current, group, raftDirectory));
  }

  /** Preserves the current vote file, in case the next one can't be written. */
  @FunctionalInterface
  interface Keeper {
    void keep() throws IOException;
  }

  /**
   * @param folders the directory of the rename, and its ancestors, which may also be new
   */
  void opened(Written written, Keeper keeper, List<Path> folders) {
    opened = new Opened(written, keeper, List.copyOf(folders));
  }

  /**
   * Returns once this node's current term and vote are durable.
   *
   * @throws StoreFault if they cannot be made durable; the message must then not be sent
   */
  void syncBeforeSend() {
    syncBeforeSend(0);
  }

  /**
   * The same for a message that reports that this node has reached {@code term}. If Ratis fails to
   * write a term, it uses the term anyway and does not retry the write.
   */
  void syncBeforeSend(long term) {
    StoreFault earlier = failed;
    if (earlier != null) {
      throw new StoreFault("cannot sync this node's vote to disk", earlier);
    }
    Opened storage = opened;
    if (storage == null) {
      throw new IllegalStateException("the Raft storage is not open yet");
    }
    try {
      RaftStorageMetadata last = storage.written().last();
      if (last.getTerm() < term) {
        throw new IOException("expected term " + term + " on disk, but found " + last);
      }
      if (!last.equals(durable)) {
        sync(storage);
      }
    } catch (IOException e) {
      throw fatal(e);
    }
  }

  /** Whether {@link #syncBeforeSend(long)} would return at once. Does not wait for the disk. */
  boolean isDurable(long term) {
    Opened storage = opened;
    RaftStorageMetadata synced = durable;
    if (failed != null || storage == null || synced == null || synced.getTerm() < term) {
      return false;
    }
    try {
      return storage.written().last().equals(synced);
    } catch (IOException reportedLater) {
      return false;
    }
  }

  /**
   * The same for the transport.
   *
   * @param mayStand whether this node may stand for election
   */
  VoteGuard guard(BooleanSupplier mayStand) {
    return new VoteGuard() {
      @Override
      public void syncBeforeSend(long term) {
        VoteSync.this.syncBeforeSend(term);
      }

      @Override
      public boolean isDurable(long term) {
        return VoteSync.this.isDurable(term);
      }

      @Override
      public boolean mayStand() {
        return mayStand.getAsBoolean();
      }
    };
  }

  private synchronized void sync(Opened storage) throws IOException {
    // Read before the sync, which may not cover a rename that happens while it runs.
    RaftStorageMetadata last = storage.written().last();
    if (last.equals(durable)) {
      return;
    }
    storage.keeper().keep();
    boolean first = durable == null;
    for (Path folder : first ? storage.folders() : storage.folders().subList(0, 1)) {
      disk.sync(folder);
    }
    durable = last;
  }

  private StoreFault fatal(IOException cause) {
    StoreFault fault = new StoreFault("cannot sync this node's vote to disk", cause);
    failed = fault;
    faults.fatal("cannot sync the vote to disk", cause);
    return fault;
  }

  private record Opened(Written written, Keeper keeper, List<Path> folders) {}
}
