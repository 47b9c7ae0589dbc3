// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.Optional;

/**
 * Hides the revisions before {@code revision} from etcd clients. The floor stays, so native readers
 * and watchers lose no history.
 */
public record EtcdCompact(long revision) implements Command {
  @Override
  public Decision decide(View view, Stamp stamp) {
    StoreMeta meta = view.meta();
    return EtcdRefusal.ofLevel(meta)
        .or(() -> revisionRefusal(meta))
        .map(refusal -> Decision.refused(refusal, meta))
        .orElseGet(() ->
            Decision.unchanged(new Marked(meta.revision()), meta.withEtcdCompacted(revision)));
  }

  private Optional<Refusal> revisionRefusal(StoreMeta meta) {
    long compacted = EtcdRevisions.compacted(meta);
    if (revision < 0 || (compacted > 0 && revision <= compacted)) {
      return Optional.of(EtcdRefusal.compacted(meta, revision));
    }
    return revision > meta.revision()
        ? Optional.of(EtcdRefusal.future(meta, revision))
        : Optional.empty();
  }

  @Override
  public void requirePermissions(CommandRights rights) {
    rights.range(Access.WRITE, EtcdKeys.ALL, "revision");
  }

  @Override
  public Footprint footprint() {
    return Footprint.NONE;
  }

  @Override
  public long weight() {
    return Weight.ONE_FACT;
  }

  @Override
  public long sizeBytes() {
    return Long.BYTES;
  }

  /**
   * The compact revision is set.
   *
   * @param revision the store's current revision, for the response header
   */
  public record Marked(long revision) implements Result {}
}
