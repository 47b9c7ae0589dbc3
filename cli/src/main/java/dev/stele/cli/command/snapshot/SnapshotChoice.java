// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.server.lifecycle.Damage;
import dev.stele.snapshot.Identities;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotHeader.Recovery;
import dev.stele.snapshot.SnapshotReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds the snapshot with the newest data. The highest revision does not tell: a leader that was
 * cut off logs writes that never commit, and its successor gives their revisions to other writes.
 */
final class SnapshotChoice {
  private static final String COMPARE =
      "Compare the data with 'stele dev --restore FILE', and repeat this without the wrong file";

  /** A sound snapshot with all facts. */
  record Candidate(String name, Path path, SnapshotHeader header) {
    long term() {
      return header.recovery().map(Recovery::term).orElse(0L);
    }

    long revision() {
      return header.revision();
    }

    long committed() {
      return header.committedRevision();
    }

    String alarm() {
      return header.recovery().map(Recovery::alarm).orElse(Recovery.NO_ALARM);
    }

    boolean hasAlarm() {
      return !alarm().isEmpty() && !alarm().equals(Recovery.NO_ALARM);
    }

    boolean mayBeOnlyCopy() {
      return hasAlarm()
          && !alarm().equals(Recovery.DISPUTED)
          && Damage.Kind.of(alarm()).mayBeOnlyCopy();
    }
  }

  /** Only the operator can choose. The message says why, and how. */
  static final class UndecidedException extends Exception {
    private static final long serialVersionUID = 1L;

    UndecidedException(String message) {
      super(message);
    }
  }

  private final List<Candidate> left;
  private final List<String> doubts = new ArrayList<>();
  private final Identities identities;
  private final BiConsumer<String, String> rejected;

  /**
   * @param rejected receives the name of each file that loses, and the reason
   */
  SnapshotChoice(
      List<Candidate> candidates, Identities identities, BiConsumer<String, String> rejected) {
    this.left = new ArrayList<>(candidates);
    this.identities = identities;
    this.rejected = rejected;
  }

  Candidate choose() throws IOException, UndecidedException {
    if (left.isEmpty()) {
      throw new UndecidedException(
          "no file is a sound snapshot of all facts. Recover another node, or add an older backup");
    }
    List<Candidate> all = List.copyOf(left);
    if (left.size() > 1) {
      requireOneHistory();
      reject(
          Candidate::hasAlarm,
          "its node had the alarm CORRUPT or DISPUTED, so its state may be wrong, even if it is newer");
    }
    long epoch = left.stream().mapToLong(it -> it.header().epoch()).max().orElseThrow();
    reject(
        it -> it.header().epoch() < epoch,
        "it predates the restore that began epoch "
            + epoch
            + ". If that was a rehearsal, leave out its files");
    Candidate certain =
        Collections.max(
            left,
            Comparator.comparingLong(Candidate::committed).thenComparingLong(Candidate::revision));
    // Even a log that another file covers shows that the logs of earlier terms were superseded.
    Candidate latest = Collections.max(left, Comparator.comparingLong(Candidate::term));
    reject(
        it -> !it.equals(certain) && it.revision() <= certain.committed(),
        "it ends no later than revision "
            + certain.committed()
            + ", which is committed in "
            + certain.name());
    reject(
        it -> !it.equals(certain) && it.term() > 0 && it.term() < latest.term(),
        "its log ends in an earlier term than that of " + latest.name());
    if (left.size() > 1
        && left.stream().anyMatch(it -> it.term() == 0 && it.committed() < it.revision())) {
      throw new UndecidedException(
          "a recovered file has no term (%s). Run 'stele snapshot recover' of this release on its directory"
              .formatted(list(it -> "term " + it.term())));
    }
    left.sort(
        Comparator.comparingLong(Candidate::term)
            .thenComparingLong(Candidate::revision)
            .reversed());
    while (certain.term() == 0 && left.contains(certain) && left.size() > 1) {
      rejectOneOf(left.get(0), certain);
    }
    Candidate best = left.get(0);
    reject(
        it -> !it.equals(best),
        "its log is no newer, by term and then revision, than that of " + best.name());
    all.forEach(it -> doubtAlarm(it, best));
    return best;
  }

  /** Why the choice is only a guess; empty if it is proven. */
  List<String> doubts() {
    return List.copyOf(doubts);
  }

  private void doubtAlarm(Candidate file, Candidate best) {
    if (file.equals(best) && file.alarm().isEmpty()) {
      doubts.add(file.name() + " does not record its node's alarms");
    } else if (file.equals(best) && file.hasAlarm()) {
      doubts.add("the node of " + file.name() + " had an alarm");
    } else if (file.hasAlarm() && file.revision() > best.committed()) {
      doubts.add(file.name() + " may have later writes, but its node had an alarm");
    }
  }

  private void requireOneHistory() throws UndecidedException {
    if (left.stream().map(it -> it.header().clusterId()).distinct().count() > 1) {
      throw new UndecidedException(
          "the files are of different clusters (%s). %s"
              .formatted(list(it -> it.header().clusterId()), COMPARE));
    }
    if (left.stream().anyMatch(Candidate::mayBeOnlyCopy)) {
      throw new UndecidedException(
          "the files may be of two histories, each with acknowledged writes (%s). See docs/operations/disaster-recovery.md#two-histories"
              .formatted(list(it -> "alarm " + it.alarm())));
    }
    if (left.stream().allMatch(Candidate::hasAlarm)) {
      throw new UndecidedException(
          "each file's state may be wrong (%s). %s"
              .formatted(list(it -> "alarm " + it.alarm()), COMPARE));
    }
  }

  private void rejectOneOf(Candidate log, Candidate backup) throws IOException, UndecidedException {
    Continuation found;
    try (SnapshotReader logged = new SnapshotReader(identities.open(log.path()));
        SnapshotReader saved = new SnapshotReader(identities.open(backup.path()))) {
      found = Continuation.of(logged, saved);
    }
    switch (found.verdict()) {
      case CONTINUES -> reject(backup::equals, log.name() + " has its last write, and later ones");
      case PLAUSIBLE -> {
        doubts.add("nothing proves that " + log.name() + " continues " + backup.name());
        reject(
            backup::equals,
            "%s is longer, and no fact contradicts. That is no proof: use %s if the recovered node was cut off before that file was saved"
                .formatted(log.name(), backup.name()));
      }
      case DIVERGES ->
          reject(
              log::equals,
              "its last writes never committed: " + found.key() + " contradicts " + backup.name());
      case UNKNOWN ->
          throw new UndecidedException(
              "%s lacks %s, a late write in %s. Use %1$s if that key was deleted afterwards, and otherwise %3$s"
                  .formatted(log.name(), found.key(), backup.name()));
    }
  }

  private void reject(Predicate<Candidate> loses, String reason) {
    left.stream().filter(loses).forEach(it -> rejected.accept(it.name(), reason));
    left.removeIf(loses);
  }

  private String list(Function<Candidate, String> detail) {
    return left.stream()
        .map(it -> it.name() + ": " + detail.apply(it))
        .collect(Collectors.joining("; "));
  }
}
