// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryApplier.Decided;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.View;
import dev.stele.server.micro.Microbenchmark;
import dev.stele.server.micro.Puts;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;

/** The cost of deciding an entry when all facts are in memory. */
@State(Scope.Benchmark)
public class ApplyBenchmark extends Microbenchmark {
  private static final Stamp STAMP = new Stamp(1, 0, 0);

  /** The number of commands in an entry. */
  @Param({"1", "64", "512"})
  public int commands;

  private View view;
  private List<Command> puts;
  private List<Command> sessions;
  private List<Command> transactions;

  /** Writes the facts that the benchmarks write again. */
  @Setup
  public void fill() {
    MapStateStore store = new MapStateStore();
    List<Command> all = new Puts().plain(Puts.KEYS);
    store.commit(new LogPosition(1, 0), EntryApplier.decide(store.latest(), STAMP, all).effects());
    view = store.latest();
    puts = new Puts().plain(commands);
    sessions = new Puts().underSessions(commands);
    transactions = Collections.nCopies(commands, transaction());
  }

  /** A transaction that writes two facts if another one exists. */
  private static Txn transaction() {
    Bytes body = Bytes.wrap(new byte[Puts.BODY_BYTES]);
    return new Txn(
        List.of(new Compare(Puts.key(0), Compare.Relation.EQUAL, new Compare.Exists(true))),
        List.of(
            new Operation.PutFact(Puts.key(1), body, Optional.empty()),
            new Operation.PutFact(Puts.key(2), body, Optional.empty())),
        List.of(),
        List.of());
  }

  /** Puts without a session. */
  @Benchmark
  public Decided puts() {
    return EntryApplier.decide(view, STAMP, puts);
  }

  /** Puts with a session, as clients that retry send them. */
  @Benchmark
  public Decided putsUnderSessions() {
    return EntryApplier.decide(view, STAMP, sessions);
  }

  /** Transactions of one compare and two puts. */
  @Benchmark
  public Decided transactions() {
    return EntryApplier.decide(view, STAMP, transactions);
  }
}
