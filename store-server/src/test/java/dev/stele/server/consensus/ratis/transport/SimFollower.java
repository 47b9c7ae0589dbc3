// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.jspecify.annotations.Nullable;

/**
 * Simulates a leader with one follower. Their connection loses, delays and reorders messages, and
 * breaks. Everything runs in one thread, with simulated time. The follower behaves like Ratis's.
 */
final class SimFollower implements AppendPipeline.Leading, AppendPipeline.Wire {
  static final long SILENCE_NANOS = 1_200_000_000;
  static final long RETRY_NANOS = 100_000_000;
  private static final long HEARTBEAT_NANOS = 150_000_000;
  static final long TICK_NANOS = 37_000_000;
  private static final long LEADERS_TERM = 5;
  private static final int MOST_OF_AN_APPEND = 4;

  final AppendPipeline pipeline = new AppendPipeline(this, this, RETRY_NANOS, SILENCE_NANOS);
  double lossy;
  double breaking;
  double failing;
  boolean reordering;
  boolean spare;
  boolean announces;
  long lastAnnouncement = Announcements.NONE;
  long extraSyncNanos;
  boolean silent;
  boolean silentOnAppends;
  long term = LEADERS_TERM;
  long heardTerm;
  long sentAppends;
  long sentBefore;
  long sentHeartbeats;
  int drops;

  private final Random random;
  private final List<Long> leadersTerms = new ArrayList<>();
  private final List<Long> terms = new ArrayList<>();
  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::atNanos).thenComparingLong(Event::order));
  private final List<AppendPipeline.Sent> open = new ArrayList<>();
  private final List<Runnable> held = new ArrayList<>();
  private long now;
  private long order;
  private long connection;
  private boolean up = true;
  private long lastArrival;
  private long lastAnswered;
  private long lastHeartbeat;
  private long next;
  private boolean purged;
  private long match = -1;
  private long commit = -1;
  private long followersCommit = -1;

  /** So many entries it had before it lost some of them. */
  private int lost;

  SimFollower(Random random) {
    this.random = random;
  }

  private record Event(long atNanos, long order, Runnable step) {}

  /** Begins with a common part, and a part that only the follower has, of an earlier term. */
  void begin(int common, int own) {
    for (int i = 0; i < common; i++) {
      leadersTerms.add(1L);
      terms.add(1L);
    }
    for (int i = 0; i < own; i++) {
      terms.add(2L);
    }
    for (int i = 0; i < 5; i++) {
      leadersTerms.add(LEADERS_TERM);
    }
    next = leadersTerms.size();
    tick();
  }

  private void tick() {
    if (random.nextDouble() < breaking) {
      breakDown();
    }
    pipeline.pump();
    after(TICK_NANOS, this::tick);
  }

  void append() {
    leadersTerms.add(LEADERS_TERM);
    pipeline.pump();
  }

  void heal() {
    lossy = 0;
    breaking = 0;
    failing = 0;
    leadersTerms.add(LEADERS_TERM);
  }

  /** It joins with all of its log committed, and the leader has purged what they could compare. */
  void joinFromAnotherHistory(int entries) {
    purged = true;
    begin(0, entries);
    followersCommit = terms.size() - 1L;
  }

  /** It starts again without its last entries, though it said that it has them. */
  void loseEnd(int entries) {
    breakDown();
    lost = terms.size();
    terms.subList(terms.size() - entries, terms.size()).clear();
    followersCommit = -1;
  }

  void runFor(long nanos) {
    long until = now + nanos;
    while (!events.isEmpty() && events.peek().atNanos() <= until) {
      Event event = events.remove();
      now = event.atNanos();
      event.step().run();
      assertThat(match).as("what is known to be there").isLessThan(Math.max(samePrefix(), lost));
      assertThat(pipeline.inFlight()).isLessThanOrEqualTo(AppendPipeline.MAX_IN_FLIGHT);
    }
    now = until;
  }

  /** Lets the answers go that a silent follower has held back. */
  void answerWhatWaits() {
    List<Runnable> all = List.copyOf(held);
    held.clear();
    all.forEach(Runnable::run);
  }

  private int samePrefix() {
    int same = 0;
    while (same < Math.min(terms.size(), leadersTerms.size())
        && terms.get(same).equals(leadersTerms.get(same))) {
      same++;
    }
    return same;
  }

  boolean isWhole() {
    return terms.equals(leadersTerms) && match == leadersTerms.size() - 1;
  }

  long followersCommit() {
    return followersCommit;
  }

  private void after(long nanos, Runnable step) {
    events.add(new Event(now + nanos, order++, step));
  }

  private void breakDown() {
    if (!up) {
      return;
    }
    up = false;
    connection++;
    // Like the real link: each call fails, then the end of the connection is reported.
    List<AppendPipeline.Sent> lost = List.copyOf(open);
    open.clear();
    lost.forEach(pipeline::failed);
    pipeline.down();
    after(
        1 + random.nextInt(200_000_000),
        () -> {
          up = true;
          lastArrival = 0;
          pipeline.up();
        });
  }

  @Override
  public void announce(long index) {
    lastAnnouncement = index;
  }

  @Override
  public void send(AppendRequest append, AppendPipeline.Sent sent) {
    AppendEntriesRequestProto request = AppendRequestTest.parsed(append);
    open.add(sent);
    if (random.nextDouble() < lossy) {
      return;
    }
    long at = connection;
    long delay = 50_000L + random.nextInt(2_000_000);
    if (!reordering) {
      lastArrival = Math.max(lastArrival + 1, now + delay);
      delay = lastArrival - now;
    }
    after(delay, () -> arrived(request, sent, at));
  }

  private void arrived(AppendEntriesRequestProto request, AppendPipeline.Sent sent, long at) {
    if (random.nextDouble() < failing) {
      answer(sent, at, null);
      return;
    }
    AppendEntriesReplyProto reply = follow(request);
    long flush = request.getEntriesCount() == 0 ? 10_000L : 100_000L + random.nextInt(1_000_000);
    Runnable answering = () -> after(flush + extraSyncNanos, () -> answer(sent, at, reply));
    if (silent || (silentOnAppends && request.getEntriesCount() > 0)) {
      held.add(answering);
    } else {
      answering.run();
    }
  }

  private void answer(AppendPipeline.Sent sent, long at, @Nullable AppendEntriesReplyProto reply) {
    if (at == connection && up && open.remove(sent) && random.nextDouble() >= lossy) {
      if (reply == null) {
        pipeline.failed(sent);
      } else {
        pipeline.came(sent, reply);
      }
    }
  }

  private AppendEntriesReplyProto follow(AppendEntriesRequestProto request) {
    AppendEntriesReplyProto.Builder reply =
        AppendEntriesReplyProto.newBuilder().setTerm(term).setFollowerCommit(followersCommit);
    if (term > request.getLeaderTerm()) {
      return reply.setResult(AppendResult.NOT_LEADER).build();
    }
    List<LogEntryProto> entries = request.getEntriesList();
    if (!entries.isEmpty() && followersCommit >= entries.get(0).getIndex()) {
      return reply.setResult(AppendResult.INCONSISTENCY).setNextIndex(followersCommit + 1).build();
    }
    if (request.hasPreviousLog() && !contains(request.getPreviousLog())) {
      long hint = Math.min(terms.size(), request.getPreviousLog().getIndex());
      return reply.setResult(AppendResult.INCONSISTENCY).setNextIndex(hint).build();
    }
    for (LogEntryProto entry : entries) {
      int index = (int) entry.getIndex();
      if (index < terms.size() && terms.get(index) != entry.getTerm()) {
        terms.subList(index, terms.size()).clear();
      }
      if (index == terms.size()) {
        terms.add(entry.getTerm());
      }
    }
    followersCommit = Math.max(followersCommit, request.getLeaderCommit());
    long last = entries.isEmpty() ? -1 : entries.get(entries.size() - 1).getIndex();
    return reply
        .setResult(AppendResult.SUCCESS)
        .setMatchIndex(last)
        .setNextIndex(entries.isEmpty() ? terms.size() : last + 1)
        .setFollowerCommit(followersCommit)
        .build();
  }

  private boolean contains(TermIndexProto entry) {
    return entry.getIndex() < terms.size() && terms.get((int) entry.getIndex()) == entry.getTerm();
  }

  @Override
  public boolean isLeading() {
    return true;
  }

  @Override
  public @Nullable AppendRequest entries(long maxBytes) {
    return next < leadersTerms.size() && !purged
        ? request(Math.min(leadersTerms.size(), next + MOST_OF_AN_APPEND))
        : null;
  }

  @Override
  public boolean isSpare() {
    return spare && next < leadersTerms.size();
  }

  /** Another follower has acknowledged the whole log. */
  void commitAll() {
    commit = leadersTerms.size() - 1L;
  }

  @Override
  public AppendRequest heartbeat() {
    lastHeartbeat = now;
    return request(next);
  }

  private AppendRequest request(long end) {
    List<LogEntryProto> entries = new ArrayList<>();
    for (long index = next; index < end; index++) {
      entries.add(
          LogEntryProto.newBuilder()
              .setIndex(index)
              .setTerm(leadersTerms.get((int) index))
              .build());
    }
    return new AppendRequest(
        AppendEntriesRequestProto.newBuilder().setLeaderTerm(LEADERS_TERM).build().toByteString(),
        next > 0 && !purged ? leadersTerms.get((int) next - 1) : AppendRequest.NO_TERM,
        next - 1,
        entries,
        Math.min(commit, end - 1));
  }

  @Override
  public boolean heartbeatDue() {
    return now - lastAnswered >= HEARTBEAT_NANOS && now - lastHeartbeat >= HEARTBEAT_NANOS / 2;
  }

  @Override
  public void sending(AppendRequest request) {
    if (request.isHeartbeat()) {
      sentHeartbeats++;
    } else {
      sentAppends++;
    }
  }

  @Override
  public void answered(long sentNanos) {
    lastAnswered = now;
  }

  @Override
  public void taken(AppendEntriesReplyProto reply, long proven) {
    if (proven > match) {
      match = proven;
      next = Math.max(next, match + 1);
      if (leadersTerms.get((int) match) == LEADERS_TERM) {
        commit = Math.max(commit, match);
      }
    }
  }

  @Override
  public void dealtWith(AppendEntriesReplyProto reply) {
    pipeline.pump();
  }

  @Override
  public void laterTerm(long later) {
    heardTerm = later;
  }

  @Override
  public long next() {
    return next;
  }

  @Override
  public void next(long index) {
    next = index;
  }

  @Override
  public long match() {
    return match;
  }

  @Override
  public long committed() {
    return commit;
  }

  @Override
  public long synced() {
    return announces ? leadersTerms.size() - 1L : Announcements.NONE;
  }

  @Override
  public boolean isUp() {
    return up;
  }

  @Override
  public boolean isWritable() {
    return up;
  }

  @Override
  public void flush() {}

  @Override
  public void drop(String why) {
    drops++;
    breakDown();
  }

  @Override
  public void pumpLater(long nanos) {
    after(nanos, pipeline::pumpedLater);
  }

  @Override
  public long nowNanos() {
    return now;
  }

  @Override
  public String toString() {
    return "next "
        + next
        + ", match "
        + match
        + ", commit "
        + commit
        + "; "
        + terms
        + " of "
        + leadersTerms;
  }
}
