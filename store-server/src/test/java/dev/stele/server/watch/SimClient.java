// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Reservation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * A client with some watches on one stream. It reads at a random speed, loses its stream, and
 * resumes its watches at another node.
 */
final class SimClient {
  private static final int WATCHES_MAX = 3;

  private final Truth truth;
  private final Random random;
  private final List<SimNode> nodes;
  private final Mutant mutant;
  private final boolean sharesEvents;
  private final List<Goal> goals = new ArrayList<>();
  private final List<String> wrong = new ArrayList<>();
  private Link link;
  private long ids;

  SimClient(Truth truth, Random random, List<SimNode> nodes, Mutant mutant) {
    this.truth = truth;
    this.random = random;
    this.nodes = nodes;
    this.mutant = mutant;
    sharesEvents = random.nextBoolean();
    long wish = random.nextLong();
    for (int i = random.nextInt(WATCHES_MAX); i >= 0; i--) {
      goals.add(new Goal(new Random(wish)));
      // Many watches of a client want the same.
      wish = random.nextBoolean() ? wish : random.nextLong();
    }
    connect();
  }

  List<String> wrong() {
    return wrong;
  }

  /** A watch over all its streams. */
  private final class Goal {
    private final List<String> prefixes;
    private final Selector selector;
    private final List<String> kinds;
    private final boolean puts;
    private final boolean deletes;
    private final boolean previous;
    private final boolean latestOnly;
    private final boolean stay;

    /** Where it resumes. 0 if it must start again. */
    private long next;

    private String fresh;

    /**
     * @param wish decides what the watch is for
     */
    Goal(Random wish) {
      puts = wish.nextInt(8) > 0;
      deletes = !puts || wish.nextInt(8) > 0;
      previous = wish.nextInt(3) == 0;
      latestOnly = wish.nextInt(5) == 0;
      stay = wish.nextBoolean();
      fresh = List.of("now", "initial", "from").get(wish.nextInt(3));
      switch (wish.nextInt(4)) {
        case 0 -> {
          kinds = List.of("desired", "claim");
          selector = Selector.kinds(kinds);
          prefixes = List.of("desired/", "claim/");
        }
        case 1 -> {
          kinds = List.of();
          selector = Selector.ALL;
          prefixes = List.of("");
        }
        case 2 -> {
          kinds = List.of();
          selector =
              Selector.range(
                  new KeyRange(Bytes.utf8("config/a"), Optional.of(Bytes.utf8("config/y"))));
          prefixes = List.of("config/a");
        }
        default -> {
          String prefix = List.of("desired/a", "config/", "desired/b/z").get(wish.nextInt(3));
          kinds = List.of();
          selector = Selector.range(KeyRange.prefix(Bytes.utf8(prefix)));
          prefixes = List.of(prefix);
        }
      }
    }

    void ask() {
      long id = ++ids;
      String start = next > 0 ? "from" : fresh;
      long from = next > 0 ? next : 1 + random.nextInt((int) truth.revision() + 1);
      Judge.Asked asked =
          new Judge.Asked(
              start,
              start.equals("from") ? from : 0,
              prefixes,
              puts,
              deletes,
              previous,
              latestOnly,
              stay);
      WatchSpec.Start begin =
          switch (start) {
            case "from" -> new WatchSpec.From(from);
            case "now" -> new WatchSpec.Now();
            default -> new WatchSpec.InitialState();
          };
      WatchSpec spec =
          new WatchSpec(
              id,
              selector,
              kinds,
              begin,
              puts,
              deletes,
              previous,
              latestOnly,
              100 + random.nextInt(2_000),
              stay,
              Optional.empty(),
              sharesEvents);
      Judge evaluate = new Judge(truth, asked, truth.revision());
      link.watches.put(id, new Attempt(this, evaluate, spec, link.node.nanos()));
      link.stream.create(mutant.spoil(spec));
    }

    /** Remembers where to resume after a lost stream. */
    void lost(Judge evaluate, boolean compacted) {
      next = compacted ? 0 : Math.max(next, evaluate.next());
      if (compacted) {
        fresh = "initial";
      }
    }
  }

  private static final class Attempt {
    private final Goal goal;
    private final Judge evaluate;
    private final WatchSpec spec;
    private final long askedNanos;
    private int messages;

    Attempt(Goal goal, Judge evaluate, WatchSpec spec, long askedNanos) {
      this.askedNanos = askedNanos;
      this.goal = goal;
      this.evaluate = evaluate;
      this.spec = spec;
    }
  }

  /** One stream. */
  private final class Link implements WatchSink {
    private final SimNode node;
    private final Map<Long, Attempt> watches = new LinkedHashMap<>();
    private final List<Goal> lost = new ArrayList<>();
    private WatchStream stream;
    private int room = 1 + random.nextInt(4);
    private boolean crowded;
    private boolean gone;

    Link(SimNode node) {
      this.node = node;
    }

    @Override
    public boolean isReady() {
      return room > 0 && !crowded;
    }

    @Override
    public Account memory() {
      return Account.UNTRACKED;
    }

    @Override
    public @Nullable Reservation reserve(long bytes) {
      crowded = random.nextInt(8) == 0;
      return crowded ? null : Reservation.NONE;
    }

    @Override
    public void send(long watchId, WatchMessage message) {
      Attempt attempt = watches.get(watchId);
      if (gone || attempt == null) {
        return;
      }
      room--;
      for (WatchMessage heard : mutant.spoil(message, attempt.spec, attempt.messages++)) {
        hear(attempt, heard);
      }
    }

    private void hear(Attempt attempt, WatchMessage message) {
      Judge.Said said = said(message);
      attempt.evaluate.hear(said, node.moment(attempt.askedNanos));
      report(attempt);
      if (attempt.evaluate.isOver()) {
        watches.remove(attempt.spec.id());
        boolean compacted =
            (said instanceof Judge.Ended ended && ended.reason().equals("COMPACTED"))
                || (said instanceof Judge.Refused refused && refused.reason().equals("COMPACTED"));
        attempt.goal.lost(attempt.evaluate, compacted);
        lost.add(attempt.goal);
      }
    }

    @Override
    public void taken() {
      // Requests are sent without waiting for earlier ones.
    }

    @Override
    public void end() {
      throw new AssertionError("nobody stops");
    }
  }

  private void report(Attempt attempt) {
    for (String complaint : attempt.evaluate.wrong()) {
      wrong.add(attempt.spec + ": " + complaint);
    }
    attempt.evaluate.wrong().clear();
  }

  private static Judge.Said said(WatchMessage message) {
    if (message instanceof WatchMessage.Created it) {
      return new Judge.Created(it.nextRevision());
    }
    if (message instanceof WatchMessage.Initial it) {
      return new Judge.Page(
          it.revision(), it.facts().stream().map(SimClient::text).toList(), it.last());
    }
    if (message instanceof WatchMessage.Events it) {
      return new Judge.Events(it.events().stream().map(SimEncoder::decode).toList(), it.fragment());
    }
    if (message instanceof WatchMessage.Progress it) {
      return new Judge.Mark(it.revision(), it.leaderKnown());
    }
    if (message instanceof WatchMessage.Refused it) {
      return new Judge.Refused(it.problem().reason().name(), it.problem().floor());
    }
    Optional<WatchError> problem = ((WatchMessage.Ended) message).problem();
    return new Judge.Ended(
        problem.map(it -> it.reason().name()).orElse(""),
        problem.map(WatchError::floor).orElse(0L));
  }

  private static String text(Fact fact) {
    return fact.key() + "=" + Truth.name(fact);
  }

  private void connect() {
    link = new Link(nodes.get(random.nextInt(nodes.size())));
    link.stream = link.node.manager().open(link);
    goals.forEach(Goal::ask);
  }

  /** Drops the stream and opens another one at any node. */
  void reconnect() {
    link.gone = true;
    link.stream.gone();
    link.watches.values().forEach(attempt -> attempt.goal.lost(attempt.evaluate, false));
    connect();
  }

  /** Reads some waiting messages. */
  void read(int more) {
    boolean was = link.isReady();
    link.crowded = false;
    link.room = Math.max(0, link.room) + more;
    if (!was) {
      link.stream.ready();
    }
  }

  /** Creates watches again that have ended. */
  void retry() {
    List<Goal> again = List.copyOf(link.lost);
    link.lost.clear();
    again.forEach(Goal::ask);
  }

  void cancelOne() {
    link.watches.values().stream()
        .filter(attempt -> random.nextBoolean())
        .findFirst()
        .ifPresent(attempt -> {
          attempt.evaluate.cancelled();
          link.stream.cancel(attempt.spec.id());
        });
  }

  void requestAllProgress() {
    List.copyOf(link.watches.keySet()).forEach(link.stream::progress);
  }

  /** Whether all its watches are active. */
  boolean isWhole() {
    return link.lost.isEmpty()
        && link.watches.size() == goals.size()
        && link.watches.values().stream().allMatch(attempt -> attempt.evaluate.isCreated());
  }

  /** Checks at the end that every watch has received everything. */
  void drained() {
    for (Attempt attempt : link.watches.values()) {
      attempt.evaluate.hear(new Judge.Drained(), link.node.moment(attempt.askedNanos));
      report(attempt);
    }
  }
}
