// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Footprint;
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
 * A write that takes effect only once, however often it is sent, and gets the same response each
 * time.
 *
 * <p>Why it never takes effect twice: while the session exists, a write that was already decided
 * gets the response stored in the session. A session expires only after the TTL has passed in store
 * time without a write. So the tags of all its writes have a store time at least as old as the TTL,
 * and a write with such an old tag and no stored response is refused. A dropped response has a
 * sequence below the acknowledged mark, and a write below that mark is refused.
 *
 * <p>If the write itself is refused, the session stores the refusal as its response, unless the
 * refusal is {@linkplain #isFinal not final}. If the session's rules refuse the write, or its
 * caller is not authorized, nothing changes, not even the session. A write that was already decided
 * gets its response regardless of the caller's current permissions: a write that took effect is
 * never reported as having had none.
 */
public record IdempotentWrite(SessionTag tag, ClientWrite write) implements Command {
  private static final String SEQUENCE = "header.session.sequence";
  private static final String SESSION = "header.session";

  @Override
  public Decision decide(View view, Stamp stamp) {
    Optional<Session> known = view.session(tag.id());
    Session session = known.isPresent() ? known.get() : Session.opened(tag.id());
    if (!session.isOpenTo(view.caller().keptName())) {
      // Checked first: the stored replies reveal data that their caller may read.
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
    long fingerprint = write.fingerprint();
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
    if (!known && exceeds(view, view.meta().sessions().count() + 1, Limits.SESSIONS_MAX)) {
      return refusal(
          Reason.LIMIT_REACHED,
          SESSION,
          "the store remembers " + Limits.SESSIONS_MAX + " sessions, the most that it does");
    }
    return Optional.empty();
  }

  /** An admin needs a session to deny the caller that has used up all others. */
  private static boolean exceeds(View view, long usage, long limit) {
    return usage > limit
        && !(view.meta().featureLevel() >= FeatureLevels.ADMIN_RESERVE
            && usage <= limit + limit / Limits.SESSIONS_ADMIN_PART
            && view.granted(view.caller()).isAdmin());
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
    if (!write.isFinal(outcome.result())) {
      return outcome;
    }
    Bytes reply = ResultCodec.encode(outcome.result());
    // Times do not count, because no decision may depend on them.
    if (reply.length() - ResultCodec.timeBytes(outcome.result()) > Limits.SESSION_REPLY_MAX_BYTES) {
      outcome = Decision.unchanged(tooLarge(reply.length()), view.meta(), outcome.loadedBytes());
      reply = ResultCodec.encode(outcome.result());
    }
    StoreMeta meta = outcome.meta();
    StoredReply decided = StoredReply.of(tag.sequence(), fingerprint, reply);
    Session after = session.with(tag, decided, meta.storeTimeMillis(), view.caller().keptName());
    boolean isNew = known.isEmpty();
    SessionUsage usage =
        meta.sessions().plus(isNew ? 1 : 0, after.sizeBytes() - (isNew ? 0 : session.sizeBytes()));
    if (exceeds(view, usage.bytes(), Limits.SESSIONS_MAX_BYTES)
        && usage.bytes() > meta.sessions().bytes()) {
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
  public void requirePermissions(CommandRights rights) {
    write.requirePermissions(rights);
  }

  @Override
  public boolean isFinal(Result result) {
    return write.isFinal(result);
  }

  @Override
  public Footprint footprint() {
    return write.footprint();
  }

  @Override
  public List<String> auditedChanges(Result result) {
    Answered answered = (Answered) result;
    return answered.duplicate() || answered.result() instanceof Refusal
        ? List.of()
        : write.auditedChanges(answered.result());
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
  public int maxEntryBytes() {
    return write.maxEntryBytes();
  }

  @Override
  public long maxAnswerBytes() {
    return Math.min(write.maxAnswerBytes(), Limits.SESSION_REPLY_MAX_BYTES);
  }

  /**
   * The response to the write.
   *
   * @param duplicate whether this is the response of an earlier attempt that took effect
   */
  public record Answered(Result result, boolean duplicate) implements Result {}
}
