// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.MeteredView;
import dev.stele.server.core.view.OverlayView;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.WorkMeter;
import dev.stele.server.core.view.WorkMeter.OverBudgetException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Decides the commands of one log entry in order, within the work budget.
 *
 * <p>An entry that starts at feature level {@link FeatureLevels#METERED_WORK} defers the commands
 * beyond its budget. An earlier entry must decide them all, however much memory their changes need.
 * It can stop between two commands, so that the caller stores the changes so far and continues with
 * a new run. The results are the same wherever it stops.
 */
public final class EntryRun {
  private final WorkMeter meter = new WorkMeter();
  private final List<Change> changes = new ArrayList<>(1);
  private final OverlayView view;
  private final Stamp stamp;
  private final boolean isMetered;
  private int decided;
  private long loadedBytes;

  /**
   * @param base is not modified; includes the changes of the commands before {@code from}
   */
  public EntryRun(View base, Stamp stamp, EntryProgress from) {
    this.stamp = stamp;
    decided = from.commands();
    loadedBytes = from.loadedBytes();
    // An entry that stopped is not metered, even if its first part raised the level.
    isMetered = decided == 0 && base.meta().featureLevel() >= FeatureLevels.METERED_WORK;
    boolean chargesTombstones =
        isMetered && base.meta().featureLevel() < FeatureLevels.FREE_TOMBSTONES;
    view = new OverlayView(new MeteredView(base, meter, chargesTombstones));
    if (decided == 0) {
      view.setMeta(base.meta().at(stamp, advancedTime(base.meta(), stamp)));
    }
  }

  /**
   * Decides the next commands, until their changes should be stored.
   *
   * @param commands all commands of the entry
   * @param results receives one result for each command, in order
   * @return whether the entry is complete
   */
  public boolean decide(List<Command> commands, Consumer<Result> results) {
    while (decided < commands.size()) {
      results.accept(isExhausted() ? new Deferred() : decide(commands.get(decided)));
      decided++;
      if (!isMetered && meter.retainedBytes() > Limits.ENTRY_RETAINED_BYTES) {
        break;
      }
    }
    return decided == commands.size();
  }

  private boolean isExhausted() {
    return (isMetered && meter.isExhausted())
        || (loadedBytes > Limits.ENTRY_LOADED_BYTES
            && view.meta().featureLevel() >= FeatureLevels.BOUNDED_ENTRIES);
  }

  private Result decide(Command command) {
    if (isMetered) {
      meter.limitCommand();
    }
    Decision outcome;
    try {
      outcome =
          isFree(command, view.meta())
              ? command.decide(view, stamp)
              : CommandRights.decide(view, stamp, command);
    } catch (OverBudgetException e) {
      outcome = overBudget(e, view);
    }
    meter.unlimit();
    view.overlay(outcome.changes(), outcome.sessions(), outcome.leases(), outcome.meta());
    meter.retained(
        (long) outcome.sessions().size()
            * (WorkMeter.RECORD_BYTES + Limits.SESSION_REPLY_MAX_BYTES));
    loadedBytes += outcome.loadedBytes();
    // Most lists have one element or none; addAll would first copy them.
    for (int i = 0; i < outcome.changes().size(); i++) {
      changes.add(outcome.changes().get(i));
    }
    return outcome.result();
  }

  static Decision overBudget(OverBudgetException cause, View view) {
    return Decision.refused(Refusal.of(Reason.LIMIT_REACHED, "", cause.getMessage()), view.meta());
  }

  /** The effects of this run's commands, to be stored atomically. */
  public EntryEffects effects() {
    return new EntryEffects(view.meta(), changes, view.sessionChanges(), view.leaseChanges());
  }

  /** The revision after the commands that were decided so far. */
  public long revision() {
    return view.meta().revision();
  }

  /** Where the next run continues. */
  public EntryProgress progress() {
    return new EntryProgress(decided, loadedBytes);
  }

  /** What the commands of this run were charged. */
  public WorkMeter meter() {
    return meter;
  }

  /**
   * Whether any caller may do this. Before the first permission is written, that holds for all
   * puts, except for those of permissions.
   */
  private static boolean isFree(Command command, StoreMeta meta) {
    return meta.authRevision() == 0
        && command instanceof Put put
        && !put.key().kind().equals(KindNames.AUTH);
  }

  /**
   * Store time is monotonic, and one stamp advances it by at most a second. So a wrong clock can't
   * make anything expire.
   */
  private static long advancedTime(StoreMeta meta, Stamp stamp) {
    long now = meta.storeTimeMillis();
    long bounded = Math.min(stamp.storeTimeMillis(), now + Limits.STAMP_MAX_ADVANCE_MILLIS);
    return Math.max(now, bounded);
  }
}
