// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.DataDirectory;
import dev.stele.server.boot.DataDirectoryException;
import dev.stele.server.lifecycle.MemberIdentity;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * A member that starts without data while no peer responds derives its id and API port from the
 * flags. They are wrong if its cluster was restored, or has added the member again. So they are
 * compared with the peers' lists until the member has joined.
 */
final class GuessedMember {
  private static final Duration PAUSE = Duration.ofSeconds(5);

  private final EtcdFlags flags;
  private final EtcdFlagSettings settings;
  private final Path data;

  GuessedMember(EtcdFlags flags, EtcdFlagSettings settings) {
    this.flags = flags;
    this.settings = settings;
    this.data = EtcdMember.dataDirectory(settings.memberDirectory());
  }

  /** Before the node starts. Returns whether it has removed the directory of a wrong guess. */
  boolean discardIfWrong() throws IOException {
    if (!DataDirectory.awaitsCluster(data) || !isWrong()) {
      return false;
    }
    DataDirectory.discardIfAwaiting(data);
    return true;
  }

  /** Blocks until a peer contradicts the guess, or until the member has joined. */
  boolean awaitWrong() throws InterruptedException {
    while (true) {
      Thread.sleep(PAUSE.toMillis());
      try {
        if (EtcdMember.hasData(settings.memberDirectory()) && !DataDirectory.awaitsCluster(data)) {
          return false;
        }
        if (DataDirectory.awaitsCluster(data) && isWrong()) {
          return true;
        }
      } catch (IOException | CliException | DataDirectoryException unusable) {
        // The node itself reports a broken disk or certificate.
        return false;
      }
    }
  }

  private boolean isWrong() throws IOException {
    MemberLookup peers = new MemberLookup(flags, settings);
    EtcdMember guess = EtcdMember.read(settings.memberDirectory());
    // The settings may suggest another offset than the one that the first start has saved.
    int offset = PeerUrl.of(guess.nodes().get(0), false).apiOffset();
    MemberIdentity identity = peers.identity(offset);
    if (identity.isKnown()) {
      return identity.contradicts(guess.id());
    }
    return offset != PeerUrl.DEFAULT_API_OFFSET
        && flags.get(PeerUrls.OFFSET_FLAG).isEmpty()
        && peers.identity(PeerUrl.DEFAULT_API_OFFSET).isKnown();
  }
}
