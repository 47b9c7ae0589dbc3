// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.MoreInTheLongRun;
import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tuple;
import net.jqwik.api.lifecycle.AddLifecycleHook;

/**
 * Clients write under sessions, retry and acknowledge, with restarts in between. Every reply must
 * stay the same. The state must have the same hash and sizes as when all replies were stored in
 * their sessions.
 */
final class KeptRepliesTest {
  private static final StorageSettings SETTINGS =
      new StorageSettings(
          6 << 20, 1 << 20, 20_000, StorageSettings.Compression.LZ4, 2, 1_000, 1 << 20, 1_000);

  private static final Key HOT = Key.of("config/hot");

  @Property(tries = 15)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void storedRepliesAndHashStayUnchanged(@ForAll("steps") List<Step> steps) throws IOException {
    Path directory = Files.createTempDirectory("kept-replies");
    try (History history = new History(directory)) {
      history.append(List.of(Writer.put(HOT.toString(), "0".repeat(4_000))), 0);
      for (Step step : steps) {
        step.run(history);
      }
      history.assertKept();
      history.restart(false);
      history.assertKept();
      history.assertNothingIsLeftBehind();
    } finally {
      try (Stream<Path> files = Files.walk(directory)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  @Provide
  Arbitrary<List<Step>> steps() {
    Arbitrary<Write> write =
        Combinators.combine(
                Arbitraries.integers().between(0, 2),
                Arbitraries.frequency(Tuple.of(6, 12), Tuple.of(2, 5), Tuple.of(1, 0)),
                Arbitraries.of(true, true, true, false))
            .as(Write::new);
    Arbitrary<Step> entry = write.list().ofMinSize(1).ofMaxSize(9).map(Entry::new);
    return Arbitraries.frequencyOf(
            Tuple.of(12, entry),
            Tuple.of(3, Arbitraries.integers().between(0, 2).map(Again::new)),
            Tuple.of(2, Arbitraries.just((Step) history -> history.store.writeBack())),
            Tuple.of(2, Arbitraries.just((Step) history -> history.store.flush())),
            Tuple.of(1, Arbitraries.just((Step) history -> history.restart(false))),
            Tuple.of(1, Arbitraries.just((Step) history -> history.restart(true))),
            Tuple.of(1, Arbitraries.just((Step) History::forgetAll)),
            Tuple.of(1, Arbitraries.just((Step) History::assertKept)))
        .list()
        .ofMinSize(1)
        .ofMaxSize(30);
  }

  interface Step {
    void run(History history);
  }

  /**
   * A new write.
   *
   * @param inDoubt the most earlier replies that are not acknowledged
   * @param reads whether the reply contains a fact of 4,000 bytes
   */
  record Write(int session, int inDoubt, boolean reads) {}

  record Entry(List<Write> writes) implements Step {
    @Override
    public void run(History history) {
      history.write(writes);
    }
  }

  /** Repeats all writes of a session whose replies are kept. */
  record Again(int session) implements Step {
    @Override
    public void run(History history) {
      history.sendAgain(new SessionId(-1, -session));
    }
  }

  private record Sent(Command command, Result result, Bytes reply) {}

  private record Logged(List<Command> commands, long passMillis, List<Result> results) {}

  /** The store, its log, and what the clients know. */
  static final class History implements AutoCloseable {
    private final Path directory;
    private final List<Logged> log = new ArrayList<>();
    private final NavigableMap<SessionId, NavigableMap<Long, Sent>> kept = new TreeMap<>();
    private final NavigableMap<SessionId, Long> last = new TreeMap<>();
    private RocksStateStore store;

    History(Path directory) {
      this.directory = directory;
      store = RocksStateStore.open(directory, SETTINGS);
    }

    void write(List<Write> writes) {
      List<Command> commands = new ArrayList<>();
      for (Write write : writes) {
        SessionId id = new SessionId(-1, -write.session());
        long sequence = last.merge(id, 1L, Long::sum);
        long mark = Math.max(1, sequence - write.inDoubt());
        SessionTag tag = new SessionTag(id, sequence, mark, store.meta().storeTimeMillis());
        Command command =
            write.reads()
                ? new Txn(List.of(), List.of(new Operation.GetFact(HOT)), List.of(), List.of())
                : Writer.put(HOT.toString(), Long.toString(sequence % 10).repeat(4_000));
        commands.add(new IdempotentWrite(tag, (ClientWrite) command));
      }
      EntryEffects effects = append(commands, 0);
      List<Result> results = log.get(log.size() - 1).results();
      for (int i = 0; i < commands.size(); i++) {
        SessionTag tag = ((IdempotentWrite) commands.get(i)).tag();
        NavigableMap<Long, Sent> answers =
            kept.computeIfAbsent(tag.id(), unused -> new TreeMap<>());
        answers.headMap(tag.acknowledgedBelow(), false).clear();
        answers.put(tag.sequence(), new Sent(commands.get(i), results.get(i), reply(effects, tag)));
      }
    }

    /** The reply that {@code effects} stored, even if they also deleted it. */
    private static Bytes reply(EntryEffects effects, SessionTag tag) {
      for (SessionChange change : effects.sessions()) {
        if (change.id().equals(tag.id())) {
          return change
              .after()
              .flatMap(session -> session.reply(tag.sequence()))
              .flatMap(StoredReply::reply)
              .or(() -> change.reply(tag.sequence()))
              .orElse(Bytes.EMPTY);
        }
      }
      throw new IllegalStateException("nothing was decided under " + tag);
    }

    EntryEffects append(List<Command> commands, long passMillis) {
      EntryEffects[] effects = new EntryEffects[1];
      List<Result> results = commit(new Logged(commands, passMillis, List.of()), effects);
      log.add(new Logged(commands, passMillis, results));
      return effects[0];
    }

    private List<Result> commit(Logged entry, EntryEffects[] effects) {
      LogPosition at = new LogPosition(1, store.applied().index() + 1);
      if (entry.passMillis() > 0) {
        long later = store.meta().storeTimeMillis() + entry.passMillis();
        effects[0] = EntryEffects.none(store.meta().withStoreTimeMillis(later));
        store.commit(at, effects[0]);
        return List.of();
      }
      EntryApplier.Decided decided =
          EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), entry.commands());
      effects[0] = decided.effects();
      store.commit(at, effects[0]);
      return decided.results();
    }

    /** Restarts the store from its log, with or without the first release running in between. */
    void restart(boolean asReleased) {
      if (asReleased) {
        store.flush();
      }
      store.close();
      if (asReleased) {
        ReleasedRows.restore(directory, SETTINGS);
      }
      store = RocksStateStore.open(directory, SETTINGS);
      for (int i = (int) store.applied().index() + 1; i < log.size(); i++) {
        assertThat(commit(log.get(i), new EntryEffects[1])).isEqualTo(log.get(i).results());
      }
    }

    void sendAgain(SessionId id) {
      List<Sent> sent = List.copyOf(kept.getOrDefault(id, new TreeMap<>()).values());
      if (!sent.isEmpty()) {
        EntryEffects effects = append(sent.stream().map(Sent::command).toList(), 0);
        assertThat(effects.sessions()).isEmpty();
        assertThat(log.get(log.size() - 1).results())
            .isEqualTo(
                sent.stream()
                    .map(Sent::result)
                    .map(result ->
                        new IdempotentWrite.Answered(
                            ((IdempotentWrite.Answered) result).result(), true))
                    .toList());
      }
    }

    void forgetAll() {
      append(List.of(), Limits.SESSION_TTL_MILLIS);
      append(List.of(new ExpireSessions(List.copyOf(kept.keySet()))), 0);
      assertThat(store.meta().sessions()).isEqualTo(SessionUsage.NONE);
      kept.clear();
      // Sequences start again, and old replies must not appear.
      last.clear();
    }

    void assertKept() {
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        long[] hash = new long[1];
        snapshot.scan(
            KeyRange.ALL,
            row -> {
              hash[0] += row instanceof Fact fact ? fact.hash() : 0;
              return true;
            });
        List<Session> sessions = StateDigest.sessions(snapshot, Optional.empty(), 100);
        assertThat(sessions.stream().map(Session::id)).containsExactlyElementsOf(kept.keySet());
        long bytes = 0;
        for (Session session : sessions) {
          List<Long> sequences = session.replies().stream().map(StoredReply::sequence).toList();
          assertThat(sequences).containsExactlyElementsOf(kept.get(session.id()).keySet());
          bytes += 64;
          hash[0] +=
              Fingerprint.of(2)
                  .add(session.id().high())
                  .add(session.id().low())
                  .add(session.acknowledgedBelow())
                  .add(session.lastUsedMillis())
                  .value();
          for (StoredReply reply : session.replies()) {
            Bytes answer = kept.get(session.id()).get(reply.sequence()).reply();
            assertThat(
                    reply.reply().orElseGet(() -> snapshot.reply(session.id(), reply.sequence())))
                .isEqualTo(answer);
            bytes += 24 + answer.length();
            hash[0] +=
                Fingerprint.of(3)
                    .add(reply.sequence())
                    .add(reply.fingerprint())
                    .add(answer.unsafeArray())
                    .value();
          }
        }
        assertThat(snapshot.meta().sessions()).isEqualTo(new SessionUsage(sessions.size(), bytes));
        assertThat(snapshot.meta().contentHash()).isEqualTo(hash[0]);
      }
    }

    /** Checks that the disk has exactly those replies that sessions refer to. */
    void assertNothingIsLeftBehind() {
      Set<Bytes> named = new HashSet<>();
      store.flush();
      assertThat(store.atRest().damage(bytes -> true)).isEmpty();
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        for (Session session : StateDigest.sessions(snapshot, Optional.empty(), 100)) {
          session.replies().stream()
              .filter(reply -> reply.reply().isEmpty())
              .forEach(reply -> named.add(SessionCodec.replyKey(session.id(), reply.sequence())));
        }
      }
      store.close();
      Set<Bytes> found = ReleasedRows.apart(directory, SETTINGS);
      store = RocksStateStore.open(directory, SETTINGS);
      assertThat(named).containsAll(found);
    }

    @Override
    public void close() {
      store.close();
    }
  }
}
