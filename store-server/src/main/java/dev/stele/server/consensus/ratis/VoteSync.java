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
import org.apache.ratis.protocol.RaftPeerId;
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
    opened(
        storage.getMetadataFile()::getMetadata,
        vote -> VoteFile.keep(disk, current, vote),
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
  synchronized void syncBeforeSend(long term) {
    Opened storage = usable();
    try {
      RaftStorageMetadata last = storage.written().last();
      RaftStorageMetadata synced = durable;
      if (synced == null || VoteFile.isLater(last, synced)) {
        synced = sync(storage, last);
      }
      if (synced.getTerm() < term) {
        throw new IOException("expected term " + term + " on disk, but found " + last);
      }
    } catch (IOException e) {
      throw fatal(e);
    }
  }

  /**
   * The same for a vote, which Ratis has saved. Its file may have other content by now, even a vote
   * that was never cast: the election thread reads the term and the vote separately.
   */
  synchronized void syncVoteBeforeSend(RaftStorageMetadata vote) {
    Opened storage = usable();
    RaftStorageMetadata synced = durable;
    try {
      if (synced == null || (synced.getTerm() <= vote.getTerm() && !synced.equals(vote))) {
        sync(storage, vote);
      }
    } catch (IOException e) {
      throw fatal(e);
    }
  }

  private Opened usable() {
    StoreFault earlier = failed;
    if (earlier != null) {
      throw new StoreFault("cannot sync this node's vote to disk", earlier);
    }
    Opened storage = opened;
    if (storage == null) {
      throw new IllegalStateException("the Raft storage is not open yet");
    }
    return storage;
  }

  /** Whether {@link #syncBeforeSend(long)} would return at once. Does not wait for the disk. */
  boolean isDurable(long term) {
    Opened storage = opened;
    RaftStorageMetadata synced = durable;
    if (failed != null || storage == null || synced == null || synced.getTerm() < term) {
      return false;
    }
    try {
      return !VoteFile.isLater(storage.written().last(), synced);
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
      public void syncVoteBeforeSend(long term, RaftPeerId candidate) {
        VoteSync.this.syncVoteBeforeSend(RaftStorageMetadata.valueOf(term, candidate));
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

  private RaftStorageMetadata sync(Opened storage, RaftStorageMetadata vote) throws IOException {
    storage.keeper().keep(vote);
    boolean first = durable == null;
    for (Path folder : first ? storage.folders() : storage.folders().subList(0, 1)) {
      disk.sync(folder);
    }
    durable = vote;
    return vote;
  }

  private StoreFault fatal(IOException cause) {
    StoreFault fault = new StoreFault("cannot sync this node's vote to disk", cause);
    failed = fault;
    faults.fatal("cannot sync the vote to disk", cause);
    return fault;
  }

  private record Opened(Written written, Keeper keeper, List<Path> folders) {}
}
