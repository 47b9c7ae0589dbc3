// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.proto.peer.v1.EntriesResponse;
import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.apply.LogApplier;
import dev.stele.server.consensus.entry.CorruptEntryException;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.consensus.entry.NewerEntryException;
import dev.stele.server.consensus.entry.UnsupportedLevelException;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.LogPosition;
import dev.stele.server.relay.Upstream.PollException;
import java.util.Set;
import java.util.TreeSet;

/**
 * Applies the entries of a poll, and compares each state hash with the upstream's before the
 * commit. Feed thread only.
 */
final class EntryChecks {
  private final RelaySetup setup;
  private final Contact contact;
  private final SavedContact saved;
  private final LogApplier applier;

  /** The nodes that disagree about the next entry. */
  private final Set<String> disagreeing = new TreeSet<>();

  private EntriesResponse.Entry applying = EntriesResponse.Entry.getDefaultInstance();

  EntryChecks(RelaySetup setup, AfterCommit after, Contact contact, SavedContact saved) {
    this.setup = setup;
    this.contact = contact;
    this.saved = saved;
    applier =
        new LogApplier(
            setup.store(), after, setup.ticker(), setup.maxFeatureLevel(), this::beforeCommit);
  }

  void apply(EntriesResponse response) throws PollException {
    long applied = setup.store().applied().index();
    if (response.hasConfirmed() && response.getConfirmed() < applied) {
      throw disagreement(
          response,
          "this relay has applied index %s, but the cluster has committed only %s"
              .formatted(applied, response.getConfirmed()));
    }
    for (EntriesResponse.Entry entry : response.getEntriesList()) {
      try {
        apply(entry);
      } catch (MismatchException | CorruptEntryException e) {
        throw disagreement(response, "the state hashes differ at index " + entry.getIndex());
      } catch (UnsupportedLevelException | NewerEntryException e) {
        throw new PollException(
            "entry %s needs a newer version: upgrade the relay".formatted(entry.getIndex()), true);
      }
      disagreeing.clear();
    }
  }

  private void apply(EntriesResponse.Entry entry) {
    if (entry.getIndex() != setup.store().applied().index() + 1) {
      throw new MismatchException();
    }
    applying = entry;
    LogPosition position = new LogPosition(entry.getTerm(), entry.getIndex());
    long authRevision = applier.meta().authRevision();
    if (entry.hasCommands()) {
      applier.decide(position, EntryCodec.decode(entry.getCommands().toByteArray()), result -> {});
    } else {
      applier.advance(position);
    }
    if (applier.meta().authRevision() != authRevision) {
      saved.expedite();
    }
  }

  private void beforeCommit(LogPosition position, StoreMeta meta) {
    if (applying.hasHash() && applying.getHash() != meta.stateHash()) {
      throw new MismatchException();
    }
    if (meta.authRevision() != applier.meta().authRevision()) {
      saved.require(position.index());
    }
  }

  /** One node may be wrong itself. If a second one disagrees too, the relay is wrong. */
  private PollException disagreement(EntriesResponse response, String what) {
    disagreeing.add(response.getMember());
    if (disagreeing.size() >= Math.min(2, contact.nodes().size())) {
      setup
          .alarms()
          .raise(
              Alarm.CORRUPT,
              "%s, according to %s. The relay discards its data, and installs a snapshot"
                  .formatted(what, String.join(" and ", disagreeing)));
    }
    return new PollException(what, false);
  }

  private static final class MismatchException extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }
}
