// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The lifecycle model's level for clones and reverts. Unlike a {@link World}, it has terms,
 * concurrent leaders, and two machines for each member. Steps change it in place.
 */
final class CopyWorld {
  /** A stamp is a term, and a serial number that tells two leaders' entries in one term apart. */
  private static final int SERIALS = 1 << 12;

  final int size;
  final @Nullable CopyMutant mutant;

  /** The originals, and then the spares. */
  final List<Machine> machines = new ArrayList<>();

  /** By member: where its first address leads. */
  final @Nullable Machine[] addresses;

  /** By member: whether a call that misses it is dropped. Otherwise the call is refused. */
  final boolean[] dropsCalls;

  final CopyRules rules;
  final CopyRaft raft = new CopyRaft(this);
  final CopyEvidence evidence = new CopyEvidence(this);
  private int serial;

  /**
   * Starts with a leader, and one committed entry.
   *
   * @param founders how many members it has at first. It grows to {@code size}
   */
  CopyWorld(int size, int founders, @Nullable CopyMutant mutant) {
    this.size = size;
    this.mutant = mutant;
    this.addresses = new Machine[size];
    this.dropsCalls = new boolean[size];
    Config config =
        new Config(
            IntStream.range(0, size)
                .mapToObj(it -> it < founders ? Config.Place.voter(0) : Config.Place.ABSENT)
                .toList());
    Log first = new Log(null, SERIALS, config, new Log.History(1, 0));
    for (int at = 0; at < 2 * size; at++) {
      machines.add(new Machine(at % size, at >= size, size));
    }
    for (Machine original : machines.subList(0, size)) {
      addresses[original.member] = original;
      if (original.member < founders) {
        original.term = 1;
        original.log = first;
        original.commit = 1;
      }
      original.takeImage();
      original.start();
    }
    machines.get(0).leader = 0;
    this.rules = new CopyRules(this, first);
    machines.subList(0, size).forEach(it -> evidence.ask(it, any -> true, true));
  }

  static int term(@Nullable Log log) {
    return Log.stamp(log) / SERIALS;
  }

  /** Raft's order of logs. */
  static boolean isUpToDate(@Nullable Log log, @Nullable Log other) {
    return other == null
        || (log != null
            && (term(log) == term(other) ? log.length >= other.length : term(log) > term(other)));
  }

  void append(Machine leader, Config config) {
    leader.log = leader.log.append(leader.term * SERIALS + ++serial, config);
  }

  Machine spare(int member) {
    return machines.get(size + member);
  }

  /** Whether the settings or the log of {@code caller} have the spare's own address. */
  boolean listsSpare(Machine caller, int member) {
    return (caller.listsClones >> member & 1) != 0
        || (caller.log != null && caller.log.config.at(member).moved());
  }

  /** The machine at the address that {@code caller} has for {@code member}. */
  @Nullable Machine addressed(Machine caller, int member) {
    return listsSpare(caller, member) ? spare(member) : addresses[member];
  }

  /** The same, if it takes part in Raft. */
  @Nullable Machine callee(Machine caller, int member) {
    Machine callee = addressed(caller, member);
    return callee != null && callee.takesPart() ? callee : null;
  }

  static boolean isQuorum(Config config, IntPredicate counts) {
    int[] present = new int[config.places().size()];
    for (int member = 0; member < present.length; member++) {
      present[member] = counts.test(member) ? 0 : Config.NONE;
    }
    return config.isQuorum(present);
  }

  void takeImages() {
    for (Machine machine : machines) {
      if (!machine.images.isEmpty()) {
        machine.takeImage();
      }
    }
  }

  @Override
  public String toString() {
    return machines.stream()
        .filter(it -> !it.images.isEmpty())
        .map(Machine::toString)
        .collect(Collectors.joining("; "));
  }
}
