// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.LifecycleSettings;
import dev.stele.server.lifecycle.NodeLifecycle;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.LogPosition;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One of a member's two machines in a {@link CopyWorld}: the original, or the spare for a clone.
 */
final class Machine {
  private static final NodeLifecycle LIFECYCLE =
      new NodeLifecycle(new LifecycleSettings(1, false, false, true, false, true));

  /**
   * A data directory.
   *
   * @param saved see {@link Evidence#acknowledged}
   * @param reminded the observer's record of the same: what peers have said that the member stored
   * @param isLone whether it has led as a copy of an only voter
   */
  record Image(
      int term,
      @Nullable Log log,
      int commit,
      @Nullable Damage damage,
      LogPosition saved,
      @Nullable Log reminded,
      boolean isLone) {}

  final int member;
  final boolean isSpare;

  /** Each disk that it has had. Empty for a spare without a clone. */
  final List<Image> images = new ArrayList<>();

  int term;
  @Nullable Log log;
  int commit;
  @Nullable Damage damage;
  LogPosition saved = LogPosition.NONE;
  @Nullable Log reminded;
  boolean isLone;

  /** A bit for each member whose spare is in this machine's settings. */
  int listsClones;

  /** Whether a peer has, or has had, this machine's address for the member. */
  boolean isAddressed;

  /** See {@link CopyStep.Kind#WITHHOLD}. */
  boolean withholds;

  /** Whether it has ever started on an earlier disk. */
  boolean isCopy;

  /** Null while the machine is down. A start resets this and all that follows. */
  @Nullable State state;

  Evidence evidence = Evidence.initial(LogPosition.NONE);
  int leader = Config.NONE;

  /** Whose append it has accepted last, unless that machine has been elected again. */
  @Nullable Machine caller;

  /** By member: what it is known to have committed, and at a leader how much it has stored. */
  final @Nullable Log[] remembered;

  final int[] matched;
  Answers answers;

  /** Whether a node has followed it in this term, although it knew of a write that it lacks. */
  boolean hasWarnedFollower;

  Machine(int member, boolean isSpare, int members) {
    this.member = member;
    this.isSpare = isSpare;
    this.isAddressed = !isSpare;
    this.remembered = new Log[members];
    this.matched = new int[members];
    this.answers = new Answers(members);
  }

  /** Remembers the disk, so that a later accident can bring it back. */
  void takeImage() {
    Image now = new Image(term, log, commit, damage, saved, reminded, isLone);
    if (images.isEmpty() || !images.get(images.size() - 1).equals(now)) {
      images.add(now);
    }
  }

  void mount(Image image) {
    stop();
    term = image.term();
    log = image.log();
    commit = image.commit();
    damage = image.damage();
    saved = image.saved();
    reminded = image.reminded();
    isLone = image.isLone();
    takeImage();
  }

  void start() {
    Event loaded = new Event.Loaded(Belonging.ADDED, false, false, Optional.ofNullable(damage));
    state = LIFECYCLE.on(NodeLifecycle.INITIAL, loaded).next();
    evidence = Evidence.initial(saved);
    answers = new Answers(remembered.length);
    Arrays.fill(remembered, null);
  }

  void stop() {
    state = null;
    leader = Config.NONE;
  }

  void report(Damage found) {
    state = LIFECYCLE.on(state, new Event.DamageFound(found)).next();
    damage = state.damage().orElse(null);
    leader = takesPart() ? leader : Config.NONE;
  }

  boolean takesPart() {
    return state != null && state.usesRaft();
  }

  boolean leads() {
    return leader == member;
  }

  void enterTerm(int next) {
    if (next > term) {
      term = next;
      leader = Config.NONE;
    }
  }

  int length() {
    return log == null ? 0 : log.length;
  }

  @Nullable Log committed() {
    return Log.prefix(log, commit);
  }

  /** The index of its latest configuration, which Ratis repeats as a term's first entry. */
  int configIndex() {
    Log first = log;
    while (first != null
        && first.length > log.configIndex
        && CopyWorld.term(first.previous) == CopyWorld.term(log)) {
      first = first.previous;
    }
    return CopyRaft.length(first);
  }

  /** Whether its latest configuration has {@code other}, as a voter or a learner. */
  boolean lists(int other) {
    return log != null && log.config.at(other).isListed();
  }

  boolean countsVoteOf(int other) {
    return log != null && log.config.at(other).role() == Config.Role.VOTER;
  }

  int voters() {
    int voters = 0;
    for (int other = 0; other < remembered.length; other++) {
      voters += countsVoteOf(other) ? 1 : 0;
    }
    return voters;
  }

  String name() {
    return Config.id(member) + (isSpare ? "'" : "");
  }

  @Override
  public String toString() {
    String role = state == null ? "down" : leads() ? "leads" : "up";
    StringBuilder terms = new StringBuilder();
    for (Log at = log; at != null; at = at.previous) {
      terms.insert(0, CopyWorld.term(at) + (at.length == commit ? "|" : ""));
    }
    return "%s %s t%s [%s] of %s voters%s"
        .formatted(name(), role, term, terms, voters(), damage == null ? "" : " " + damage.kind());
  }
}
