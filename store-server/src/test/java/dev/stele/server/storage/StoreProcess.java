// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.server.common.ChildJvm;
import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;

/** A store in another process, which can be killed or have a small heap. */
final class StoreProcess {
  static final String[] NAMES = {"desired/a", "desired/b", "desired/c", "desired/d"};
  static final int MANY_FACTS = 100_000;
  static final int LARGE_FACTS = 16_000;
  private static final int LARGE_BODY_BYTES = 15_000;
  private static final int BODY_BYTES = 256;
  static final int SESSIONS = Limits.ENTRY_MAX_COMMANDS;
  private static final int ANSWERS = 60;
  private static final int ANSWER_BYTES = 4_000;

  private StoreProcess() {}

  /** Starts {@code duty} on {@code directory}. Errors appear in the output too. */
  static Process start(String heap, String duty, Path directory) throws IOException {
    return ChildJvm.of(List.of(heap), StoreProcess.class, duty, directory.toString()).start();
  }

  static BufferedReader output(Process process) {
    return process.inputReader(UTF_8);
  }

  /**
   * Takes {@code write}, {@code fill}, {@code purge}, {@code answer} or {@code go-on}, and a
   * directory.
   */
  public static void main(String[] args) {
    StorageSettings d = StorageSettings.defaults();
    boolean forEver = args[0].equals("write");
    StorageSettings settings =
        !forEver
            ? d
            : new StorageSettings(
                d.writeBufferBytes(),
                d.blockCacheBytes(),
                0,
                d.compression(),
                2,
                400,
                d.flushBytes(),
                10_000);
    try (RocksStateStore store = RocksStateStore.open(Path.of(args[1]), settings);
        FlushScheduler scheduler =
            FlushScheduler.start(
                store,
                settings,
                Ticker.SYSTEM,
                StoreProcess::end,
                durable -> say("durable " + durable.index()))) {
      switch (args[0]) {
        case "fill" -> {
          fill(store);
          say("listed " + listed(store));
        }
        case "purge" -> purge(store);
        case "answer" -> answer(store);
        case "go-on" -> proceed(store);
        default -> writeForEver(store);
      }
      scheduler.close();
    }
  }

  private static void say(String line) {
    System.out.println(line);
  }

  private static void end(String what, Throwable cause) {
    say(what + ": " + cause);
    Runtime.getRuntime().halt(1);
  }

  /** Each entry writes its own index to all names. */
  private static void writeForEver(StateStore store) {
    Writer writer = new Writer(store);
    while (true) {
      String index = Long.toString(store.applied().index() + 1);
      Command[] commands = new Command[NAMES.length];
      for (int i = 0; i < NAMES.length; i++) {
        commands[i] = Writer.put(NAMES[i], index);
      }
      writer.apply(commands);
    }
  }

  /** Fills each of many sessions with replies of a quarter of a MiB. */
  private static void answer(StateStore store) {
    Writer writer = new Writer(store);
    writer.apply(Writer.put(NAMES[0], "x".repeat(ANSWER_BYTES)));
    for (int sequence = 1; sequence <= ANSWERS; sequence++) {
      writer.apply(ofEachSession(sequence, read()));
    }
    store.flush();
    say("kept " + store.meta().sessions().bytes());
  }

  /**
   * Writes once more under each session, all in one entry, and then repeats some answered writes.
   */
  private static void proceed(StateStore store) {
    Writer writer = new Writer(store);
    long before = store.meta().revision();
    int kept = store.latest().session(new SessionId(0, 0)).orElseThrow().replies().size();
    writer.apply(ofEachSession(kept + 1, Writer.put(NAMES[1], "1")));
    say("wrote " + (store.meta().revision() - before));
    store.flush();
    writer.apply(Arrays.copyOf(ofEachSession(ANSWERS, read()), 5));
    say("damage " + ((RocksStateStore) store).atRest().damage(bytes -> true));
  }

  private static Command read() {
    Operation get = new Operation.GetFact(Key.of(NAMES[0]));
    return new Txn(List.of(), List.of(get), List.of(), List.of());
  }

  private static Command[] ofEachSession(long sequence, Command write) {
    return LongStream.range(0, SESSIONS)
        .mapToObj(id ->
            new IdempotentWrite(
                new SessionTag(new SessionId(id, id), sequence, 1, 0), (ClientWrite) write))
        .toArray(Command[]::new);
  }

  private static void fill(StateStore store) {
    Writer writer = new Writer(store);
    List<Command> entry = new ArrayList<>();
    for (int i = 0; i < MANY_FACTS; i++) {
      entry.add(Writer.put("desired/prod/" + i, "x".repeat(BODY_BYTES)));
      if (entry.size() == Limits.ENTRY_MAX_COMMANDS || i == MANY_FACTS - 1) {
        writer.apply(entry.toArray(new Command[0]));
        entry.clear();
      }
    }
  }

  /**
   * Deletes more old facts than fit into the heap: half of them with their lease, half by a prefix.
   */
  private static void purge(StateStore store) {
    Writer writer = new Writer(store);
    writer.apply(new AcquireLease("large", "one", 60_000, Bytes.EMPTY));
    LeaseRef lease = new LeaseRef("large", store.meta().revision());
    for (int i = 0; i < LARGE_FACTS; i++) {
      Optional<LeaseRef> bound = i < LARGE_FACTS / 2 ? Optional.of(lease) : Optional.empty();
      Key key = Key.of("config/large/" + i);
      writer.apply(new Put(key, Bytes.utf8(largeBody(i)), Expect.ANYTHING, bound, List.of()));
    }
    writer.pass(2 * HistoryDistance.REVISIONS);
    writer.apply(new ReleaseLease(lease));
    say("left " + store.meta().usage().facts("config"));
    writer.apply(Writer.deletePrefix("config/large/"));
    long revision = store.meta().revision();
    store.flush();
    say("purged at " + revision);
  }

  static String largeBody(int i) {
    return i + "x".repeat(LARGE_BODY_BYTES);
  }

  private static int listed(StateStore store) {
    int facts = 0;
    KeyRange range = KeyRange.prefix(Bytes.utf8("desired/"));
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      for (boolean more = true; more; ) {
        FactPage page = FactPage.read(snapshot, range, Limits.PAGE_MAX_FACTS, false);
        facts += page.facts().size();
        more = page.more();
        range = range.after(page.facts().get(page.facts().size() - 1).key());
      }
    }
    return facts;
  }
}
