// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.WorstCaseStore.STAMP;
import static dev.stele.server.storage.WorstCaseStore.heapRetainedBy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.CommandTypes;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.EntryRun;
import dev.stele.server.core.command.IdempotentWrite.Answered;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import dev.stele.server.core.view.WorkMeter;
import dev.stele.testsupport.Seeds;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares what commands are charged with the rows that they really visit and the heap that they
 * really retain. {@code -Dbudget.seed=N} repeats a run.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("integration")
final class WorkBudgetTest {
  private static final long SEED = Seeds.of("budget.seed");
  private static final int ROUNDS = Integer.getInteger("simulations", 1);

  /** Heap that an empty memtable and the measurement itself may take. */
  private static final long NOISE_BYTES = 96 << 10;

  private RocksStateStore store;
  private WorstCaseStore state;

  /** The same state at a replica that has already deleted the compacted tombstones. */
  private final MapStateStore twin = new MapStateStore();

  @BeforeAll
  void fill(@TempDir Path directory) {
    System.out.println("-Dbudget.seed=" + SEED);
    // No row cache: it would keep rows alive that no command retains.
    store =
        RocksStateStore.open(
            directory,
            new StorageSettings(
                96 << 20, 32 << 20, 0, StorageSettings.Compression.LZ4, 2, 30_000, 32 << 20, 10));
    state = new WorstCaseStore(store);
    store.flush();
    assertThat(new WorstCaseStore(twin).lease).isEqualTo(state.lease);
    assertThat(twin.reclaim(twin.meta().floor(), Integer.MAX_VALUE)).isFalse();
  }

  @AfterAll
  void close() {
    store.close();
    twin.close();
  }

  static List<Class<?>> commandTypes() {
    return CommandTypes.all();
  }

  @ParameterizedTest
  @MethodSource("commandTypes")
  void everyCommandTypePaysForItsWork(Class<?> type) {
    Random random = new Random(SEED + type.getName().hashCode());
    Supplier<Command> generator = new WorstCaseCommands(state, random).generators().get(type);
    assertThat(generator).as("a generator in WorstCaseCommands for %s", type).isNotNull();
    List<Result> results = new ArrayList<>();
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = 0; i < 24; i++) {
        Command command = generator.get();
        assertThat(command).isInstanceOf(type);
        results.addAll(checkVisitsAndWeight(List.of(command)));
      }
      List<Command> entry = Stream.generate(generator).limit(Limits.ENTRY_MAX_COMMANDS).toList();
      results.addAll(checkVisitsAndWeight(entry));
      checkHeap(entry);
    }
    assertThat(results)
        .as("the generator must reach the work")
        .anyMatch(WorkBudgetTest::tookEffect);
  }

  @Test
  void entriesOfMixedCommandsPayForTheirWork() {
    WorstCaseCommands commands = new WorstCaseCommands(state, new Random(SEED));
    for (int round = 0; round < 4 * ROUNDS; round++) {
      List<Command> entry = Stream.generate(commands::any).limit(100).toList();
      assertThat(checkVisitsAndWeight(entry)).hasSameSizeAs(entry);
      checkHeap(entry);
    }
  }

  private List<Result> checkVisitsAndWeight(List<Command> entry) {
    VisitCounter real = new VisitCounter();
    List<Result> results = new ArrayList<>();
    EntryRun run = run(real.counting(View.class, store.latest()), entry, results);
    WorkMeter charged = run.meter();
    assertThat(real.rows()).as("rows visited").isLessThanOrEqualTo(charged.rows());
    assertThat(real.factBytes()).as("bytes read").isLessThanOrEqualTo(charged.readBytes());
    assertThat(real.compacted())
        .as("an entry passes compacted tombstones once, apart from single keys")
        .isLessThanOrEqualTo(WorstCaseStore.MANY + charged.rows() / 2);

    List<Result> twinResults = new ArrayList<>();
    WorkMeter twinCharged = run(twin.latest(), entry, twinResults).meter();
    assertThat(twinResults).isEqualTo(results);
    assertThat(charges(twinCharged)).as("charges at another replica").isEqualTo(charges(charged));

    if (entry.size() == 1 && entry.get(0).weight() <= Weight.SAFE) {
      checkWeight(entry.get(0), run);
    }
    return results;
  }

  /** The leader relies on weights to know that an entry will defer nothing. */
  private static void checkWeight(Command command, EntryRun run) {
    double share = (double) command.weight() / Weight.SAFE;
    WorkMeter charged = run.meter();
    assertThat(run.progress().loadedBytes())
        .isLessThanOrEqualTo((long) (share * Limits.ENTRY_LOADED_BYTES));
    assertThat(charged.rows()).isLessThanOrEqualTo((long) (share * Limits.ENTRY_ROWS));
    assertThat(charged.readBytes()).isLessThanOrEqualTo((long) (share * Limits.ENTRY_READ_BYTES));
    assertThat(charged.retainedBytes() - command.sizeBytes())
        .isLessThanOrEqualTo(
            (long) (share * (Limits.ENTRY_RETAINED_BYTES - Limits.ENTRY_MAX_BYTES)));
  }

  private void checkHeap(List<Command> entry) {
    AtomicLong meter = new AtomicLong();
    long retained =
        heapRetainedBy(() -> {
          EntryRun run = run(store.latest(), entry, new ArrayList<>());
          meter.set(run.meter().retainedBytes());
          EntryEffects effects = run.effects();
          MemTable memTable = MemTable.NONE.next();
          assertThat(memTable.overlay(effects, 1, true)).isNotNegative();
          // Any scan adds the indexes that sort the rows.
          return List.of(
              effects, memTable, memTable.rows().ordered(), memTable.bindings().ordered());
        });
    long charged = meter.get();
    assertThat(retained).as("heap retained").isLessThanOrEqualTo(charged + NOISE_BYTES);
    assertThat(charged)
        .isLessThanOrEqualTo(Limits.ENTRY_RETAINED_BYTES + Limits.COMMAND_MAX_RETAINED_BYTES);
  }

  private static EntryRun run(View view, List<Command> entry, List<Result> results) {
    EntryRun run = new EntryRun(view, STAMP, EntryProgress.NONE);
    assertThat(run.decide(entry, results::add)).as("a metered entry is never split").isTrue();
    return run;
  }

  private static List<Long> charges(WorkMeter meter) {
    return List.of(meter.rows(), meter.readBytes(), meter.retainedBytes());
  }

  private static boolean tookEffect(Result result) {
    return result instanceof Answered answered
        ? tookEffect(answered.result())
        : !(result instanceof Refusal || result instanceof Deferred);
  }
}
