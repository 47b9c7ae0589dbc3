// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.WorkMeter.OverBudgetException;
import java.util.List;
import java.util.Optional;

/**
 * A write that takes effect only once, however often it is sent, and gets the same answer each
 * time.
 *
 * <p>Why it never takes effect twice: as long as the session is remembered, a write that was
 * already decided gets the answer that the session keeps. A session is forgotten only after the TTL
 * has passed in store time without a write. So the tags of all its writes have a store time that is
 * at least as old as the TTL, and a write with such an old tag and without a stored answer is
 * refused. An answer that was dropped has a sequence below the mark, and a write below the mark is
 * refused.
 *
 * <p>If the write itself is refused, that is its answer, and the session keeps it. If the rules of
 * the session refuse the write, or its caller may not do it, nothing changes, not even the session.
 * A write that was decided before gets its answer, whatever its caller may do now: nobody is told
 * that nothing happened when it did.
 *
 * @param write a put, a delete, a transaction, a compaction, or what a client does to a lease, a
 *     member or a claim
 */
public record IdempotentWrite(SessionTag tag, Command write) implements Command {
  private static final String SEQUENCE = "header.session.sequence";
  private static final String SESSION = "header.session";

  public IdempotentWrite {
    if (!(write instanceof Put
        || write instanceof Delete
        || write instanceof Txn
        || write instanceof Compact
        || write instanceof AcquireLease
        || write instanceof ReleaseLease
        || write instanceof HandOverLease
        || write instanceof RegisterMember
        || write instanceof UpdateMember
        || write instanceof DeregisterMember
        || write instanceof NextClaim
        || write instanceof TakeOverClaim
        || write instanceof DrainClaim
        || write instanceof ReleaseClaim)) {
      throw new IllegalArgumentException("write: " + write);
    }
  }

  @Override
  public Decision decide(View view, Stamp stamp) {
    Optional<Session> known = view.session(tag.id());
    Session session = known.isPresent() ? known.get() : Session.opened(tag.id());
    if (!session.isOpenTo(view.caller().keptName())) {
      // Before anything else: the stored replies tell what their caller may read.
      return refused(Reason.SESSION_EXPIRED, SESSION, "the session is another caller's", view);
    }
    if (tag.sequence() < session.acknowledgedBelow()) {
      return refused(
          Reason.SEQUENCE_TOO_OLD,
          SEQUENCE,
          tag.sequence()
              + " was acknowledged: the session's mark is "
              + session.acknowledgedBelow(),
          view);
    }
    long fingerprint = WriteFingerprint.of(write);
    Optional<StoredReply> stored = session.reply(tag.sequence());
    if (stored.isPresent()) {
      return repeated(stored.get(), fingerprint, view);
    }
    Optional<Refusal> refusal =
        tagRefusal(view, session, known.isPresent()).or(() -> CommandRights.refusal(view, write));
    return refusal.isPresent()
        ? Decision.refused(refusal.get(), view.meta())
        : decideNew(view, stamp, known, session, fingerprint);
  }

  private Decision repeated(StoredReply stored, long fingerprint, View view) {
    if (stored.fingerprint() != fingerprint) {
      return refused(
          Reason.SEQUENCE_REUSED, SEQUENCE, tag.sequence() + " was another write before", view);
    }
    Bytes reply = stored.reply().orElseGet(() -> view.reply(tag.id(), tag.sequence()));
    if (!stored.is(reply)) {
      throw new IllegalStateException(
          "the stored reply to " + tag.sequence() + " of session " + tag.id() + " is another one");
    }
    Result again = new Answered(ResultCodec.decode(reply), true);
    return Decision.unchanged(again, view.meta());
  }

  private Optional<Refusal> tagRefusal(View view, Session session, boolean known) {
    long mark = Math.max(session.acknowledgedBelow(), tag.acknowledgedBelow());
    long now = view.meta().storeTimeMillis();
    if (tag.storeTimeMillis() > now) {
      return refusal(
          Reason.INVALID_FIELD,
          "header.session.store_time_millis",
          tag.storeTimeMillis() + " is ahead of the store, whose time is " + now);
    }
    if (tag.sequence() - mark >= Limits.SESSION_WINDOW) {
      return refusal(
          Reason.WINDOW_FULL,
          SEQUENCE,
          tag.sequence() + " is " + Limits.SESSION_WINDOW + " or more above the mark " + mark);
    }
    if (now - tag.storeTimeMillis() >= Limits.SESSION_TTL_MILLIS) {
      return refusal(
          Reason.SESSION_EXPIRED,
          SESSION,
          "first sent "
              + (now - tag.storeTimeMillis())
              + " ms of store time ago, the store remembers "
              + Limits.SESSION_TTL_MILLIS);
    }
    if (!known && view.meta().sessions().count() >= Limits.SESSIONS_MAX) {
      return refusal(
          Reason.LIMIT_REACHED,
          SESSION,
          "the store remembers " + Limits.SESSIONS_MAX + " sessions, the most that it does");
    }
    return Optional.empty();
  }

  private Decision decideNew(
      View view, Stamp stamp, Optional<Session> known, Session session, long fingerprint) {
    Decision outcome;
    try {
      outcome = write.decide(view, stamp);
    } catch (OverBudgetException e) {
      // The session keeps this refusal, or a delayed duplicate could succeed after a compaction.
      outcome = EntryRun.overBudget(e, view);
    }
    Bytes reply = ResultCodec.encode(outcome.result());
    if (reply.length() > Limits.SESSION_REPLY_MAX_BYTES) {
      outcome = Decision.unchanged(tooLarge(reply.length()), view.meta(), outcome.loadedBytes());
      reply = ResultCodec.encode(outcome.result());
    }
    StoreMeta meta = outcome.meta();
    StoredReply decided = StoredReply.of(tag.sequence(), fingerprint, reply);
    Session after = session.with(tag, decided, meta.storeTimeMillis(), view.caller().keptName());
    boolean isNew = known.isEmpty();
    SessionUsage usage =
        meta.sessions().plus(isNew ? 1 : 0, after.sizeBytes() - (isNew ? 0 : session.sizeBytes()));
    if (usage.bytes() > Limits.SESSIONS_MAX_BYTES && usage.bytes() > meta.sessions().bytes()) {
      return refused(
          Reason.LIMIT_REACHED,
          SESSION,
          "the replies that are kept take " + Limits.SESSIONS_MAX_BYTES + " bytes, the most",
          view);
    }
    long hash = meta.contentHash() + after.hash() - (isNew ? 0 : session.hash());
    return new Decision(
        new Answered(outcome.result(), false),
        outcome.changes(),
        List.of(SessionChange.decided(session, after, decided)),
        outcome.leases(),
        meta.withSessions(usage, hash),
        outcome.loadedBytes());
  }

  private static Refusal tooLarge(int replyBytes) {
    return Refusal.of(
        Reason.REPLY_TOO_LARGE,
        SESSION,
        "the answer has "
            + replyBytes
            + " bytes, a session keeps "
            + Limits.SESSION_REPLY_MAX_BYTES
            + ": read less, or write without a session");
  }

  private static Decision refused(Reason reason, String field, String message, View view) {
    return Decision.refused(Refusal.of(reason, field, message), view.meta());
  }

  private static Optional<Refusal> refusal(Reason reason, String field, String message) {
    return Optional.of(Refusal.of(reason, field, message));
  }

  @Override
  public long weight() {
    return write.weight();
  }

  @Override
  public long sizeBytes() {
    return write.sizeBytes();
  }

  @Override
  public long maxAnswerBytes() {
    return Math.min(write.maxAnswerBytes(), Limits.SESSION_REPLY_MAX_BYTES);
  }

  /**
   * The answer to the write.
   *
   * @param duplicate whether an earlier attempt took effect and this is its answer
   */
  public record Answered(Result result, boolean duplicate) implements Result {}

  /**
   * Identifies a write, so that a retry can be told from a different write with the same sequence.
   * Sessions keep the fingerprint with the answer. So the fields that it includes, and their order,
   * belong to the command's version.
   */
  static final class WriteFingerprint {
    private static final int PUT = 101;
    private static final int DELETE = 102;
    private static final int TXN = 103;
    private static final int COMPACT = 104;
    private static final int ACQUIRE = 105;
    private static final int RELEASE = 106;
    private static final int HAND_OVER = 107;
    private static final int REGISTER = 108;
    private static final int UPDATE = 109;
    private static final int DEREGISTER = 110;
    private static final int NEXT_CLAIM = 111;
    private static final int TAKE_OVER = 112;
    private static final int DRAIN = 113;
    private static final int RELEASE_CLAIM = 114;

    private WriteFingerprint() {}

    static long of(Command write) {
      if (write instanceof Put put) {
        return of(put);
      }
      if (write instanceof Delete delete) {
        return of(delete);
      }
      if (write instanceof Compact compact) {
        return Fingerprint.of(COMPACT).add(compact.revision()).value();
      }
      if (write instanceof AcquireLease acquire) {
        return of(acquire);
      }
      if (write instanceof ReleaseLease release) {
        return of(RELEASE, release.lease()).value();
      }
      if (write instanceof HandOverLease handOver) {
        return of(HAND_OVER, handOver.lease()).add(handOver.to()).value();
      }
      return write instanceof Txn txn ? of(txn) : ofWhoAndWhat(write);
    }

    /** The fingerprint of a command about a member or a claim. */
    private static long ofWhoAndWhat(Command write) {
      if (write instanceof RegisterMember register) {
        return of(register);
      }
      if (write instanceof UpdateMember update) {
        return of(update);
      }
      if (write instanceof DeregisterMember deregister) {
        return of(DEREGISTER, deregister.lease()).value();
      }
      if (write instanceof NextClaim next) {
        return of(NEXT_CLAIM, next.lease()).add(next.pool()).value();
      }
      if (write instanceof TakeOverClaim takeOver) {
        return of(TAKE_OVER, takeOver.lease())
            .add(takeOver.key().bytes().unsafeArray())
            .add(takeOver.epoch())
            .value();
      }
      if (write instanceof DrainClaim drain) {
        return Fingerprint.of(DRAIN)
            .add(drain.key().bytes().unsafeArray())
            .add(drain.epoch().isPresent())
            .add(drain.epoch().orElse(0))
            .add(drain.deadlineMillis())
            .value();
      }
      ReleaseClaim release = (ReleaseClaim) write;
      return of(RELEASE_CLAIM, release.lease())
          .add(release.key().bytes().unsafeArray())
          .add(release.epoch())
          .add(release.retire())
          .value();
    }

    private static Fingerprint of(int type, LeaseRef lease) {
      Fingerprint print = Fingerprint.of(type);
      lease.addTo(print);
      return print;
    }

    private static long of(RegisterMember register) {
      Fingerprint print =
          Fingerprint.of(REGISTER)
              .add(register.name())
              .add(MemberCodec.encode(register.member()).unsafeArray())
              .add(register.ttlMillis())
              .add(register.endpoints().size());
      for (RegisterMember.Endpoint endpoint : register.endpoints()) {
        print.add(endpoint.key().bytes().unsafeArray()).add(endpoint.body().unsafeArray());
      }
      return print.value();
    }

    private static long of(UpdateMember update) {
      Fingerprint print = of(UPDATE, update.lease());
      print.add(update.health().map(MemberRecord.Health::number).orElse(-1));
      print.add(update.capacity().isPresent());
      update.capacity().ifPresent(capacity -> capacity.forEach((k, v) -> print.add(k).add(v)));
      print.add(update.labels().isPresent());
      update.labels().ifPresent(labels -> labels.forEach((k, v) -> print.add(k).add(v)));
      return print.value();
    }

    private static long of(AcquireLease acquire) {
      return Fingerprint.of(ACQUIRE)
          .add(acquire.name())
          .add(acquire.holder())
          .add(acquire.ttlMillis())
          .add(acquire.metadata().unsafeArray())
          .value();
    }

    private static long of(Put put) {
      Fingerprint print = Fingerprint.of(PUT).add(put.key().bytes().unsafeArray());
      print.add(put.body().unsafeArray());
      if (put.expect() instanceof Expect.AtRevision at) {
        print.add(1).add(at.revision());
      } else {
        print.add(put.expect() instanceof Expect.Absent ? 2 : 0);
      }
      lease(print, put.lease());
      leases(print, put.guards());
      return print.value();
    }

    private static long of(Delete delete) {
      Fingerprint print = Fingerprint.of(DELETE);
      range(print, delete.range());
      print.add(delete.ifRevision().orElse(0));
      leases(print, delete.guards());
      return print.value();
    }

    private static long of(Txn txn) {
      Fingerprint print = Fingerprint.of(TXN).add(txn.compares().size());
      txn.compares().forEach(compare -> compare(print, compare));
      print.add(txn.then().size());
      txn.then().forEach(operation -> operation(print, operation));
      print.add(txn.orElse().size());
      txn.orElse().forEach(operation -> operation(print, operation));
      leases(print, txn.guards());
      return print.value();
    }

    private static void compare(Fingerprint print, Compare compare) {
      print.add(compare.key().bytes().unsafeArray());
      print.add(
          switch (compare.relation()) {
            case EQUAL -> 0;
            case NOT_EQUAL -> 1;
            case GREATER -> 2;
            case LESS -> 3;
          });
      Compare.Target target = compare.target();
      if (target instanceof Compare.Exists exists) {
        print.add(1).add(exists.exists());
      } else if (target instanceof Compare.CreateRevision create) {
        print.add(2).add(create.revision());
      } else if (target instanceof Compare.ModRevision mod) {
        print.add(3).add(mod.revision());
      } else if (target instanceof Compare.Version version) {
        print.add(4).add(version.version());
      } else if (target instanceof Compare.Body body) {
        print.add(5).add(body.body().unsafeArray());
      } else {
        print.add(6).add(((Compare.LeaseToken) target).token());
      }
    }

    private static void operation(Fingerprint print, Operation operation) {
      if (operation instanceof Operation.PutFact put) {
        print.add(1).add(put.key().bytes().unsafeArray()).add(put.body().unsafeArray());
        lease(print, put.lease());
      } else if (operation instanceof Operation.DeleteFacts delete) {
        print.add(2);
        range(print, delete.range());
      } else if (operation instanceof Operation.GetFact get) {
        print.add(3).add(get.key().bytes().unsafeArray());
      } else {
        Operation.ListFacts list = (Operation.ListFacts) operation;
        print.add(4);
        range(print, list.range());
        print.add(list.limit()).add(list.keysOnly());
      }
    }

    private static void range(Fingerprint print, KeyRange range) {
      print.add(range.from().unsafeArray()).add(range.to().isPresent());
      range.to().ifPresent(to -> print.add(to.unsafeArray()));
    }

    private static void lease(Fingerprint print, Optional<LeaseRef> lease) {
      print.add(lease.isPresent());
      if (lease.isPresent()) {
        lease.get().addTo(print);
      }
    }

    private static void leases(Fingerprint print, List<LeaseRef> leases) {
      print.add(leases.size());
      for (int i = 0; i < leases.size(); i++) {
        leases.get(i).addTo(print);
      }
    }
  }
}
