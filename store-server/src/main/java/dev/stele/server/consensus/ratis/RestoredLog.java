// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.StorageImplUtils;
import org.apache.ratis.util.SizeInBytes;

/** The Raft files of a restored node: an empty log, and its start position. */
public final class RestoredLog {
  private RestoredLog() {}

  /**
   * Creates these files as if the node had installed a snapshot and had no log yet. Blocks on the
   * disk.
   *
   * @param raft the directory for all of Ratis's files; it is created
   * @param group see {@link RaftDirectory#restored}
   * @param position the last entry that the state includes. The node starts in that entry's term,
   *     so that the first leader has a later one
   */
  public static void create(Path raft, String group, LogPosition position) throws IOException {
    Files.createDirectories(raft);
    try (RaftStorage storage =
        StorageImplUtils.newRaftStorage(
            raft.resolve(group).toFile(),
            SizeInBytes.valueOf(0),
            RaftStorage.StartupOption.RECOVER,
            CorruptionPolicy.EXCEPTION)) {
      storage.initialize();
      storage.getMetadataFile().persist(RaftStorageMetadata.valueOf(position.term(), null));
    }
    Installed.write(raft, position, Bytes.EMPTY);
    RaftDirectory.note(raft, group);
  }
}
