// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.memory.Reservation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The answers of one manager, step by step. */
final class WatchManagerTest {
  private static final int PER_STREAM = 3;

  private final AtomicLong nanos = new AtomicLong();
  private final Truth truth = new Truth(new Random(1), false);
  private final SimNode node =
      new SimNode(
          truth,
          new Random(2),
          nanos,
          new WatchSettings(1 << 20, 64, PER_STREAM),
          new SimEncoder());
  private final Recorder sink = new Recorder();
  private final WatchStream stream = node.manager().open(sink);

  /** Records all messages. */
  private static final class Recorder implements WatchSink {
    private final List<String> sent = new ArrayList<>();
    private boolean ready = true;
    private Account memory = Account.UNTRACKED;
    private int asked;
    private int taken;
    private boolean ended;

    @Override
    public boolean isReady() {
      asked++;
      return ready;
    }

    @Override
    public Account memory() {
      return memory;
    }

    @Override
    public Reservation reserve(long bytes) {
      return Reservation.NONE;
    }

    @Override
    public void send(long watchId, WatchMessage message) {
      sent.add(watchId + " " + text(message));
    }

    @Override
    public void sendToAll(List<Long> watchIds, WatchMessage.Events events) {
      sent.add(watchIds + " " + text(events));
    }

    private static String text(WatchMessage message) {
      if (message instanceof WatchMessage.Events events) {
        return events.events().stream().map(SimEncoder::decode).map(Judge.Event::revision).toList()
            + (events.fragment() ? "+" : "");
      }
      if (message instanceof WatchMessage.Refused refused) {
        WatchError why = refused.problem();
        return "no " + why.reason() + " " + why.field() + " " + why.floor();
      }
      if (message instanceof WatchMessage.Ended ended) {
        return "end " + ended.problem().map(WatchError::reason).map(Reason::name).orElse("");
      }
      if (message instanceof WatchMessage.Progress mark) {
        return "mark " + mark.revision() + (mark.leaderKnown() ? "" : " alone");
      }
      return message.toString();
    }

    @Override
    public void taken() {
      taken++;
    }

    @Override
    public void end() {
      ended = true;
    }

    List<String> took() {
      List<String> took = List.copyOf(sent);
      sent.clear();
      return took;
    }
  }

  private static WatchSpec spec(long id, WatchSpec.Start start, String prefix) {
    return spec(
        id,
        start,
        Selector.range(KeyRange.prefix(Bytes.utf8(prefix))),
        List.of(),
        Optional.empty());
  }

  private static WatchSpec spec(
      long id,
      WatchSpec.Start start,
      Selector selector,
      List<String> kinds,
      Optional<WatcherName> name) {
    return new WatchSpec(
        id, selector, kinds, start, true, true, false, false, 1_000, false, name, false);
  }

  private void write(String key) {
    truth.put(key, 10);
    run();
  }

  private void run() {
    while (node.isBehind() && !node.isCut()) {
      node.apply();
    }
    for (int quiet = 0; quiet < 3; ) {
      quiet = node.work() ? 0 : quiet + 1;
    }
    assertThat(node.faults).isEmpty();
  }

  @Test
  void streamClosedDuringReadReceivesNothingMore() {
    write("desired/a");
    stream.create(spec(1, new WatchSpec.InitialState(), "desired/"));
    while (sink.took().isEmpty()) {
      node.apply();
      node.hubOnly();
    }
    stream.gone();
    node.hubOnly();
    run();
    assertThat(sink.took()).isEmpty();
  }

  @Test
  void invalidRequestFailsAndOtherWatchesContinue() {
    for (int i = 0; i < 9; i++) {
      write("desired/a");
    }
    truth.compact(4);
    run();
    stream.create(spec(1, new WatchSpec.Now(), "desired/"));
    run();
    assertThat(sink.took()).containsExactly("1 Created[nextRevision=10, narrowed=false]");
    stream.create(spec(2, new WatchSpec.From(11), "desired/"));
    stream.create(spec(3, new WatchSpec.From(4), "desired/"));
    List<String> kinds = List.of("desired", "nosuch");
    stream.create(spec(4, new WatchSpec.Now(), Selector.kinds(kinds), kinds, Optional.empty()));
    stream.create(spec(1, new WatchSpec.Now(), "config/"));
    stream.cancel(7);
    stream.progress(8);
    stream.report(9, 1, "");
    stream.report(1, 1, "");
    run();
    assertThat(sink.took())
        .containsExactlyInAnyOrder(
            "2 no INVALID_FIELD create.from_revision 0",
            "3 no COMPACTED create.from_revision 4",
            "4 no UNKNOWN_KIND create.selector.kinds[1] 0",
            "1 no INVALID_FIELD create.watch_id 0",
            "7 no INVALID_FIELD cancel.watch_id 0",
            "8 no INVALID_FIELD progress.watch_id 0",
            "9 no INVALID_FIELD report.watch_id 0",
            "1 no INVALID_FIELD report.watch_id 0");
    write("desired/a");
    assertThat(sink.took()).containsExactly("1 [10]");
    assertThat(sink.taken).isEqualTo(9);
  }

  @Test
  void watchCanStartAfterLatestOrCompactionRevision() {
    for (int i = 0; i < 9; i++) {
      write("desired/a");
    }
    truth.compact(4);
    run();
    stream.create(spec(1, new WatchSpec.From(10), "desired/"));
    stream.create(spec(2, new WatchSpec.From(5), "desired/"));
    run();
    assertThat(sink.took())
        .containsExactly(
            "1 Created[nextRevision=10, narrowed=false]",
            "2 Created[nextRevision=5, narrowed=false]",
            "2 [5, 6, 7, 8, 9]");
  }

  @Test
  void limitsWatchesPerStreamAndNode() {
    for (int id = 1; id <= PER_STREAM + 1; id++) {
      stream.create(spec(id, new WatchSpec.Now(), "desired/"));
    }
    run();
    assertThat(sink.took())
        .filteredOn(it -> it.contains("no "))
        .containsExactly("4 no LIMIT_REACHED  0");
  }

  @Test
  void watchIsChargedForItsKeysUntilItEnds() {
    MemoryBudget budget = new MemoryBudget(new HeapShares(48 << 10), nanos::get);
    sink.memory = budget.open("a");
    String prefix = "desired/" + "k".repeat(2_000);
    stream.create(spec(1, new WatchSpec.Now(), prefix));
    stream.create(spec(2, new WatchSpec.Now(), prefix));
    stream.create(spec(3, new WatchSpec.Now(), "desired/"));
    run();
    assertThat(sink.took())
        .containsExactlyInAnyOrder(
            "1 Created[nextRevision=1, narrowed=false]",
            "2 no LIMIT_REACHED  0",
            "3 Created[nextRevision=1, narrowed=false]");
    stream.cancel(1);
    stream.cancel(3);
    run();
    assertThat(budget.usedBytes()).isZero();
  }

  /**
   * Its notification once had an older revision than the client already knew, and the client took
   * that for an error.
   */
  @Test
  void watchAheadOfHubGetsProgressAtItsOwnRevision() {
    write("desired/a");
    sink.ready = false;
    stream.create(spec(1, new WatchSpec.From(1), "desired/"));
    node.hubOnly();
    nanos.addAndGet(TimeUnit.SECONDS.toNanos(2));
    node.hubOnly();
    sink.ready = true;
    stream.ready();
    node.hubOnly();
    sink.took();
    truth.put("desired/a", 10);
    node.apply();
    node.poolOnly();
    node.hubOnly();
    assertThat(sink.took()).last().isEqualTo("1 mark 2");
  }

  @Test
  void stalledReadersBlockNoOthersAndLoseNoEvents() {
    List<Recorder> stopped = new ArrayList<>();
    List<WatchStream> streams = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      Recorder slow = new Recorder();
      stopped.add(slow);
      streams.add(node.manager().open(slow));
      streams.get(i).create(spec(1, new WatchSpec.Now(), "desired/"));
    }
    stream.create(spec(1, new WatchSpec.Now(), "desired/"));
    run();
    stopped.forEach(slow -> slow.ready = false);
    write("desired/a");
    stopped.forEach(slow -> slow.took());
    int asked = stopped.stream().mapToInt(slow -> slow.asked).sum();
    sink.took();
    for (int i = 0; i < 500; i++) {
      write("desired/b");
    }
    assertThat(sink.took()).hasSize(500);
    assertThat(stopped.stream().mapToInt(slow -> slow.asked).sum()).isEqualTo(asked);
    assertThat(stopped).allMatch(slow -> slow.sent.isEmpty());
    for (int i = 0; i < 1_000; i++) {
      stopped.get(i).ready = true;
      streams.get(i).ready();
    }
    run();
    String all = LongStream.rangeClosed(1, 501).boxed().toList().toString();
    assertThat(stopped)
        .allSatisfy(slow ->
            assertThat(String.join("", slow.took()).replace("][", ", ").replace("]1 [", ", "))
                .isEqualTo("1 " + all));
  }

  /** With a copy for each of them, a client with many watches would fall behind for ever. */
  @Test
  void watchesThatFellBehindTogetherCatchUpTogether() {
    stream.create(sharing(1, "desired/"));
    stream.create(sharing(2, "desired/"));
    stream.create(sharing(3, "desired/b"));
    run();
    sink.ready = false;
    write("desired/a");
    write("desired/b");
    sink.took();
    sink.ready = true;
    stream.ready();
    run();
    assertThat(sink.took()).containsExactlyInAnyOrder("[1, 2] [1, 2]", "3 [2]");
    write("desired/a");
    assertThat(sink.took()).containsExactly("[1, 2] [3]");
  }

  @Test
  void aWatchThatEndsWhileItCatchesUpWithOthersDoesNotStopThem() {
    for (long id = 1; id <= 3; id++) {
      stream.create(sharing(id, "desired/"));
    }
    run();
    sink.ready = false;
    write("desired/a");
    sink.took();
    sink.ready = true;
    stream.ready();
    node.hubOnly();
    // The reader has its turn after this.
    stream.cancel(1);
    run();
    assertThat(sink.took()).containsExactly("1 end ", "[2, 3] [1]");
  }

  private static WatchSpec sharing(long id, String prefix) {
    return new WatchSpec(
        id,
        Selector.range(KeyRange.prefix(Bytes.utf8(prefix))),
        List.of(),
        new WatchSpec.Now(),
        true,
        true,
        false,
        false,
        1_000,
        false,
        Optional.empty(),
        true);
  }

  @Test
  void watchEndsOnLeaderLossUnlessItOptsOut() {
    stream.create(spec(1, new WatchSpec.Now(), "desired/"));
    WatchSpec stays =
        new WatchSpec(
            2,
            Selector.ALL,
            List.of(),
            new WatchSpec.Now(),
            true,
            true,
            false,
            false,
            1_000,
            true,
            Optional.empty(),
            false);
    stream.create(stays);
    run();
    sink.took();
    node.cut(true);
    nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(2_900));
    run();
    assertThat(sink.took()).containsExactlyInAnyOrder("1 mark 0", "2 mark 0");
    nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(1_100));
    run();
    assertThat(sink.took()).containsExactlyInAnyOrder("1 end NO_QUORUM", "2 mark 0 alone");
  }

  @Test
  void namedWatcherReportsAtMostItsDeliveredRevision() {
    List<String> kept = new ArrayList<>();
    node.named =
        (name, selector, share) ->
            name.incarnation() < 5
                ? new NamedWatchers.Turned(Reason.FENCED, "newer")
                : new NamedWatchers.Seat() {
                  @Override
                  public Optional<NamedWatchers.Turned> report(long revision, String refusal) {
                    kept.add(name.name() + " " + revision + " " + refusal);
                    return revision == 2
                        ? Optional.of(new NamedWatchers.Turned(Reason.FENCED, "newer"))
                        : Optional.empty();
                  }

                  @Override
                  public void close() {
                    kept.add("closed");
                  }
                };
    write("desired/a");
    stream.create(
        spec(
            1,
            new WatchSpec.From(1),
            Selector.ALL,
            List.of(),
            Optional.of(new WatcherName("edge", 5))));
    stream.create(
        spec(
            2,
            new WatchSpec.From(1),
            Selector.ALL,
            List.of(),
            Optional.of(new WatcherName("edge", 4))));
    run();
    assertThat(sink.took())
        .containsExactly(
            "1 Created[nextRevision=1, narrowed=false]", "1 [1]", "2 no FENCED create.watcher 0");
    stream.report(1, 1, "");
    stream.report(1, 2, "");
    run();
    assertThat(sink.took()).containsExactly("1 no INVALID_FIELD report.revision 0");
    write("desired/a");
    sink.took();
    stream.report(1, 2, "bad");
    run();
    assertThat(sink.took()).containsExactly("1 no FENCED report 0");
    stream.gone();
    run();
    assertThat(kept).containsExactly("edge 1 ", "edge 2 bad", "closed");
  }

  @Test
  void reclaimHoldExpiresAfterOneMinute() {
    write("desired/a");
    sink.ready = false;
    stream.create(spec(1, new WatchSpec.InitialState(), "desired/"));
    run();
    write("desired/a");
    assertThat(node.limit()).isEqualTo(1);
    nanos.addAndGet(HistoryHolds.LONGEST.toNanos() - 1);
    assertThat(node.limit()).isEqualTo(1);
    nanos.addAndGet(1);
    assertThat(node.limit()).isEqualTo(2);
  }

  @Test
  void entriesWakeTheThreadOnlyWhileAStreamIsOpen() {
    stream.gone();
    run();
    for (int i = 0; i < 2 * SyncedWatches.TURN_REVISIONS; i++) {
      truth.put("desired/a", 10);
      node.apply();
    }
    assertThat(node.wakeUps).isZero();

    node.manager().open(sink).create(spec(1, new WatchSpec.Now(), "desired/"));
    node.hubOnly();
    assertThat(node.limit()).as("the position after one step").isEqualTo(truth.revision());
    sink.took();
    write("desired/a");

    assertThat(node.wakeUps).isOne();
    assertThat(sink.took()).containsExactly("1 [" + truth.revision() + "]");
  }

  @Test
  void compactionWakesTheThreadWithoutAStream() {
    stream.gone();
    run();
    for (int i = 0; i < 9; i++) {
      truth.put("desired/a", 10);
    }
    truth.compact(4);
    while (node.isBehind()) {
      node.apply();
    }

    assertThat(node.wakeUps).isOne();
  }

  @Test
  void finishedStreamEndsAndCancelledStreamIsRemoved() {
    stream.create(spec(1, new WatchSpec.Now(), "desired/"));
    stream.finish();
    run();
    assertThat(sink.ended).isTrue();
    sink.took();
    write("desired/a");
    assertThat(sink.took()).isEmpty();
  }
}
