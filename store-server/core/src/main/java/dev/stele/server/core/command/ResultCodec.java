// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.ClaimCommands.ClaimChanged;
import dev.stele.server.core.command.ClaimCommands.ClaimOwned;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.LeaseEnded;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.FactPage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Encodes the results of writes, which sessions keep for retries. They are replicated state: every
 * replica must encode the same result as the same bytes.
 */
final class ResultCodec {
  private static final int VERSION = 1;
  private static final int REFUSAL = 1;
  private static final int WRITTEN = 2;
  private static final int DELETED = 3;
  private static final int RAN = 4;
  private static final int COMPACTED = 5;
  private static final int ACQUIRED = 6;
  private static final int HANDED_OVER = 7;
  private static final int LEASE_ENDED = 8;
  private static final int REGISTERED = 9;
  private static final int UPDATED = 10;
  private static final int CLAIM_OWNED = 11;
  private static final int CLAIM_CHANGED = 12;
  private static final int PUT_DONE = 1;
  private static final int DELETE_DONE = 2;
  private static final int GOT_NOTHING = 3;
  private static final int GOT = 4;
  private static final int LISTED = 5;

  /** Added to the last two if facts name callers. Their names follow the facts. */
  private static final int WITH_CALLERS = 8;

  /** Added to those two and to {@link #WRITTEN} if facts have times. */
  private static final int WITH_TIMES = 16;

  private ResultCodec() {}

  static Bytes encode(Result result) {
    BinaryWriter out =
        new BinaryWriter(result instanceof Put.Written written ? bytes(written) : 64);
    out.putByte(VERSION);
    switch (result) {
      case Put.Written written -> write(written, out);
      case Delete.Deleted deleted -> write(DELETED, deleted.revision(), deleted.count(), out);
      case Compact.Compacted compacted -> write(COMPACTED, compacted.floor(), out);
      case AcquireLease.Acquired acquired -> write(ACQUIRED, acquired.token(), out);
      case HandOverLease.HandedOver handedOver -> write(HANDED_OVER, handedOver.token(), out);
      case LeaseEnded ended -> write(LEASE_ENDED, ended.revision(), out);
      case RegisterMember.Registered registered ->
          write(REGISTERED, registered.token(), registered.incarnation(), out);
      case UpdateMember.Updated updated -> write(UPDATED, updated.revision(), out);
      case ClaimOwned owned -> {
        out.putByte(CLAIM_OWNED);
        write(owned, out);
      }
      case ClaimChanged changed -> write(CLAIM_CHANGED, changed.revision(), out);
      case Refusal refusal -> {
        out.putByte(REFUSAL);
        write(refusal, out);
      }
      case Txn.Executed executed -> {
        out.putByte(RAN);
        write(executed, out);
      }
      case FormCluster.Formed _,
          IdempotentWrite.Answered _,
          CheckpointLease.Checkpointed _,
          ExpireSessions.Expired _,
          RaiseFeatureLevel.Raised _,
          EtcdOutcome _,
          EtcdCompact.Marked _,
          Deferred _ ->
          throw new IllegalArgumentException("no client write has the result " + result);
    }
    return Bytes.wrap(out.finish());
  }

  /**
   * The exact size of the encoding. The result of a put is the most frequent one, and with the
   * right size the array is never copied.
   */
  private static int bytes(Put.Written written) {
    return 2
        + (written.timeMillis() > 0 ? BinaryWriter.TIME_BYTES : 0)
        + BinaryWriter.varintBytes(written.revision())
        + BinaryWriter.varintBytes(written.createRevision())
        + BinaryWriter.varintBytes(written.version());
  }

  /** The bytes that the times of the facts that a transaction has read add to its encoding. */
  static int timeBytes(Result result) {
    if (!(result instanceof Txn.Executed ran)) {
      return 0;
    }
    int times = 0;
    for (Operation.Answer answer : ran.answers()) {
      List<Fact> facts = facts(answer);
      times += (extras(facts) & WITH_TIMES) == 0 ? 0 : facts.size();
    }
    return times * BinaryWriter.TIME_BYTES;
  }

  private static List<Fact> facts(Operation.Answer answer) {
    return switch (answer) {
      case Operation.Got got -> got.fact().stream().toList();
      case Operation.Listed listed -> listed.page().facts();
      case Operation.PutDone _, Operation.DeleteDone _ -> List.of();
    };
  }

  /** The flags for the optional fields that any of {@code facts} has. */
  private static int extras(List<Fact> facts) {
    int extras = 0;
    for (Fact fact : facts) {
      extras |= (fact.by().isEmpty() ? 0 : WITH_CALLERS) | (fact.timeMillis() > 0 ? WITH_TIMES : 0);
    }
    return extras;
  }

  /** Decodes what {@link #encode} wrote. */
  static Result decode(Bytes reply) {
    try {
      BinaryReader in = new BinaryReader(reply.unsafeArray());
      int version = in.readByte();
      if (version != VERSION) {
        throw new MalformedException("its version is " + version);
      }
      Result result = read(in);
      in.requireEnd();
      return result;
    } catch (MalformedException e) {
      throw new IllegalStateException("a stored reply can't be read", e);
    }
  }

  private static Result read(BinaryReader in) throws MalformedException {
    int type = in.readByte();
    return switch (type) {
      case WRITTEN -> new Put.Written(in.readVarint(), in.readVarint(), in.readVarint());
      case WRITTEN + WITH_TIMES ->
          new Put.Written(in.readVarint(), in.readVarint(), in.readVarint(), in.readTime());
      case DELETED -> new Delete.Deleted(in.readVarint(), in.readVarint());
      case REFUSAL -> readRefusal(in);
      case RAN -> readRan(in);
      case COMPACTED -> new Compact.Compacted(in.readVarint());
      case ACQUIRED -> new AcquireLease.Acquired(in.readVarint());
      case HANDED_OVER -> new HandOverLease.HandedOver(in.readVarint());
      case LEASE_ENDED -> new LeaseEnded(in.readVarint());
      case REGISTERED -> new RegisterMember.Registered(in.readVarint(), in.readVarint());
      case UPDATED -> new UpdateMember.Updated(in.readVarint());
      case CLAIM_OWNED -> readOwned(in);
      case CLAIM_CHANGED -> new ClaimChanged(in.readVarint());
      default -> throw new MalformedException("type " + type + " is not known");
    };
  }

  private static void write(Put.Written written, BinaryWriter out) {
    out.putByte(written.timeMillis() > 0 ? WRITTEN + WITH_TIMES : WRITTEN);
    out.putVarint(written.revision());
    out.putVarint(written.createRevision());
    out.putVarint(written.version());
    if (written.timeMillis() > 0) {
      out.putTime(written.timeMillis());
    }
  }

  private static void write(ClaimOwned owned, BinaryWriter out) {
    out.putSized(owned.key().bytes().unsafeArray());
    out.putText(owned.owner());
    out.putVarint(owned.epoch());
    out.putVarint(owned.revision());
  }

  private static ClaimOwned readOwned(BinaryReader in) throws MalformedException {
    return new ClaimOwned(
        Key.trusted(in.readSized()), in.readText(), in.readVarint(), in.readVarint());
  }

  private static void write(Refusal refusal, BinaryWriter out) {
    out.putText(refusal.reason().name());
    out.putText(refusal.field());
    out.putText(refusal.message());
    out.putVarint(refusal.details().size());
    for (Map.Entry<String, String> detail : refusal.details().entrySet()) {
      out.putText(detail.getKey());
      out.putText(detail.getValue());
    }
  }

  private static Refusal readRefusal(BinaryReader in) throws MalformedException {
    Reason reason = Reason.valueOf(in.readText());
    String field = in.readText();
    String message = in.readText();
    SortedMap<String, String> details = new TreeMap<>();
    for (int left = in.readSize(); left > 0; left--) {
      details.put(in.readText(), in.readText());
    }
    return new Refusal(reason, field, message, details);
  }

  private static void write(Txn.Executed ran, BinaryWriter out) {
    out.putVarint(ran.revision());
    out.putByte(ran.succeeded() ? 1 : 0);
    out.putVarint(ran.answers().size());
    for (Operation.Answer answer : ran.answers()) {
      write(answer, out);
    }
  }

  private static Txn.Executed readRan(BinaryReader in) throws MalformedException {
    long revision = in.readVarint();
    boolean succeeded = in.readByte() != 0;
    List<Operation.Answer> answers = new ArrayList<>();
    for (int left = in.readSize(); left > 0; left--) {
      answers.add(readAnswer(in));
    }
    return new Txn.Executed(revision, succeeded, List.copyOf(answers));
  }

  private static void write(Operation.Answer answer, BinaryWriter out) {
    switch (answer) {
      case Operation.PutDone _ -> out.putByte(PUT_DONE);
      case Operation.DeleteDone(long count) -> write(DELETE_DONE, count, out);
      case Operation.Got got -> write(got, out);
      case Operation.Listed(FactPage page) -> {
        int extras = extras(page.facts());
        out.putByte(LISTED + extras);
        out.putByte(page.more() ? 1 : 0);
        out.putVarint(page.bytes());
        out.putVarint(page.facts().size());
        page.facts().forEach(fact -> write(fact, extras, out));
      }
    }
  }

  private static void write(int tag, long number, BinaryWriter out) {
    out.putByte(tag);
    out.putVarint(number);
  }

  private static void write(int tag, long first, long second, BinaryWriter out) {
    write(tag, first, out);
    out.putVarint(second);
  }

  private static void write(Operation.Got got, BinaryWriter out) {
    if (got.fact().isEmpty()) {
      out.putByte(GOT_NOTHING);
      return;
    }
    int extras = extras(facts(got));
    out.putByte(GOT + extras);
    write(got.fact().get(), extras, out);
  }

  private static Operation.Answer readAnswer(BinaryReader in) throws MalformedException {
    int type = in.readByte();
    int extras = type & (WITH_CALLERS | WITH_TIMES);
    return switch (type - extras) {
      case PUT_DONE -> new Operation.PutDone();
      case DELETE_DONE -> new Operation.DeleteDone(in.readVarint());
      case GOT_NOTHING -> new Operation.Got(Optional.empty());
      case GOT -> new Operation.Got(Optional.of(readFact(in, extras)));
      case LISTED -> readListed(in, extras);
      default -> throw new MalformedException("answer " + type + " is not known");
    };
  }

  private static Operation.Listed readListed(BinaryReader in, int extras)
      throws MalformedException {
    boolean more = in.readByte() != 0;
    long bytes = in.readVarint();
    List<Fact> facts = new ArrayList<>();
    for (int left = in.readSize(); left > 0; left--) {
      facts.add(readFact(in, extras));
    }
    return new Operation.Listed(new FactPage(List.copyOf(facts), more, bytes));
  }

  private static void write(Fact fact, int extras, BinaryWriter out) {
    out.putSized(fact.key().bytes().unsafeArray());
    out.putSized(fact.body().unsafeArray());
    out.putVarint(fact.createRevision());
    out.putVarint(fact.modified().revision());
    out.putVarint(fact.modified().index());
    out.putVarint(fact.version());
    out.putText(fact.lease().map(LeaseRef::name).orElse(""));
    out.putVarint(fact.lease().map(LeaseRef::token).orElse(0L));
    if ((extras & WITH_CALLERS) != 0) {
      out.putText(fact.by());
    }
    if ((extras & WITH_TIMES) != 0) {
      out.putTime(fact.timeMillis());
    }
  }

  private static Fact readFact(BinaryReader in, int extras) throws MalformedException {
    Key key = Key.trusted(in.readSized());
    Bytes body = in.readSized();
    long createRevision = in.readVarint();
    Position modified = new Position(in.readVarint(), in.readSize());
    long version = in.readVarint();
    String lease = in.readText();
    long token = in.readVarint();
    return new Fact(
        key,
        body,
        createRevision,
        modified,
        version,
        lease.isEmpty() ? Optional.empty() : Optional.of(new LeaseRef(lease, token)),
        (extras & WITH_CALLERS) == 0 ? "" : in.readText(),
        (extras & WITH_TIMES) == 0 ? 0 : in.readTime());
  }
}
