// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.ratis.transport.TransportSettings.VoteGuard;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.StoreFault;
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
 * content is later than the durable one, {@link VoteFile} copies it, and the directory is synced.
 * So a heartbeat costs no sync. Any thread.
 *
 * <p>Terms that a node has only learned matter too. Of five nodes, D learns term 5 from leader A
 * and acknowledges an entry, which commits on A, B and D. If D loses power and forgets term 5, then
 * E, the leader of term 4, can overwrite the entry on D and win term 6 with C and D. The
 * acknowledged entry is lost.
 */
final class VoteSync {
  private static final long NOTHING = -1;

  private final DurableFiles disk;
  private final FaultPolicy faults;
  private volatile @Nullable Opened opened;

  /** The {@link VoteFile#rank} of the latest durable term and vote; it never decreases. */
  private volatile long durable = NOTHING;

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
    opened(
        storage.getMetadataFile()::getMetadata,
        vote -> VoteFile.keep(current, vote),
        List.of(current, group, raftDirectory));
  }

  /** Copies a term and vote to where Ratis cannot overwrite them. */
  @FunctionalInterface
  interface Keeper {
    void keep(RaftStorageMetadata vote) throws IOException;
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
    require(term, /* voted= */ false);
  }

  /** The same for a message that reports a vote in {@code term}. */
  void syncVoteBeforeSend(long term) {
    require(term, /* voted= */ true);
  }

  private void require(long term, boolean voted) {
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
      if (VoteFile.rank(last) > durable) {
        sync(storage, last);
      }
      if (durable < VoteFile.rank(term, voted)) {
        String expected = (voted ? "a vote in term " : "term ") + term;
        throw new IOException("expected " + expected + " on disk, but found " + last);
      }
    } catch (IOException e) {
      throw fatal(e);
    }
  }

  /** Whether {@link #syncBeforeSend(long)} would return at once. Does not wait for the disk. */
  boolean isDurable(long term) {
    Opened storage = opened;
    long synced = durable;
    if (failed != null || storage == null || synced < VoteFile.rank(term, /* voted= */ false)) {
      return false;
    }
    try {
      return VoteFile.rank(storage.written().last()) <= synced;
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
      public void syncVoteBeforeSend(long term) {
        VoteSync.this.syncVoteBeforeSend(term);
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

  private synchronized void sync(Opened storage, RaftStorageMetadata vote) throws IOException {
    if (VoteFile.rank(vote) <= durable) {
      return;
    }
    storage.keeper().keep(vote);
    boolean first = durable == NOTHING;
    for (Path folder : first ? storage.folders() : storage.folders().subList(0, 1)) {
      disk.sync(folder);
    }
    durable = VoteFile.rank(vote);
  }

  private StoreFault fatal(IOException cause) {
    StoreFault fault = new StoreFault("cannot sync this node's vote to disk", cause);
    failed = fault;
    faults.fatal("cannot sync the vote to disk", cause);
    return fault;
  }

  private record Opened(Written written, Keeper keeper, List<Path> folders) {}
}
