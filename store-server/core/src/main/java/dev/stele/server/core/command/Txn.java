// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.command.FactCommands.DeleteReach;
import dev.stele.server.core.command.FactCommands.LeaseGuards;
import dev.stele.server.core.command.Txn.Operation.Answer;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Footprint.DeleteStep;
import dev.stele.server.core.model.Footprint.PutStep;
import dev.stele.server.core.model.Footprint.ReadStep;
import dev.stele.server.core.model.Footprint.Step;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A transaction: compares some facts, then runs one of two branches, all at one revision. A failed
 * compare is not a refusal: the other branch runs, and the result says so. If one operation is
 * refused, the whole transaction is refused.
 */
public record Txn(
    List<Txn.Compare> compares,
    List<Txn.Operation> then,
    List<Txn.Operation> orElse,
    List<LeaseRef> guards)
    implements ClientWrite {
  public Txn {
    compares = List.copyOf(compares);
    then = List.copyOf(then);
    orElse = List.copyOf(orElse);
    guards = List.copyOf(guards);
  }

  @Override
  public Decision decide(View view, Stamp stamp) {
    Optional<Refusal> fenced = LeaseGuards.refusal(view, guards);
    if (fenced.isPresent()) {
      return Decision.refused(fenced.get(), view.meta());
    }
    ChangeSet changeSet = new ChangeSet(view);
    boolean holds = compareAll(view, changeSet);
    Branch branch = new Branch(changeSet, holds ? "then" : "else");
    for (Operation operation : holds ? then : orElse) {
      Optional<Refusal> refusal = branch.run(operation);
      if (refusal.isPresent()) {
        return changeSet.refused(refusal.get());
      }
    }
    return branch.done(holds);
  }

  /** Evaluates the compares in order, up to the first that does not hold. */
  private boolean compareAll(View view, ChangeSet changeSet) {
    for (Compare compare : compares) {
      Optional<Fact> fact = view.fact(compare.key());
      changeSet.loaded(sizeBytes(fact));
      if (!compare.holds(fact)) {
        return false;
      }
    }
    return true;
  }

  private static long sizeBytes(Optional<Fact> fact) {
    return fact.isPresent() ? fact.get().sizeBytes() : 0;
  }

  @Override
  public void requirePermissions(CommandRights rights) {
    // Both branches count: which one runs would reveal what the caller may not read.
    rights.guards(guards);
    for (int i = 0; i < compares.size(); i++) {
      rights.key(Access.READ, compares.get(i).key(), "compares[" + i + "].key");
    }
    requirePermissions(rights, then, "then");
    requirePermissions(rights, orElse, "else");
  }

  private static void requirePermissions(
      CommandRights rights, List<Operation> operations, String branch) {
    for (int i = 0; i < operations.size(); i++) {
      String field = branch + "[" + i + "].";
      switch (operations.get(i)) {
        case Operation.PutFact put -> {
          rights.key(Access.WRITE, put.key(), field + "put.key");
          put.lease()
              .ifPresent(lease -> rights.lease(Access.WRITE, lease.name(), field + "put.lease"));
        }
        case Operation.DeleteFacts delete ->
            rights.range(Access.WRITE, delete.range(), field + "delete");
        case Operation.GetFact get -> rights.key(Access.READ, get.key(), field + "get");
        case Operation.ListFacts list -> rights.range(Access.READ, list.range(), field + "list");
      }
    }
  }

  @Override
  public Footprint footprint() {
    List<Step> reads = new ArrayList<>(compares.size());
    for (int i = 0; i < compares.size(); i++) {
      reads.add(new ReadStep(compares.get(i).key().kind(), "compares[" + i + "].key"));
    }
    return Footprint.ofBranches(reads, steps(then, "then"), steps(orElse, "else"));
  }

  private static List<Step> steps(List<Operation> branch, String name) {
    List<Step> steps = new ArrayList<>(branch.size());
    for (int i = 0; i < branch.size(); i++) {
      String field = name + "[" + i + "].";
      switch (branch.get(i)) {
        case Operation.PutFact put -> steps.add(new PutStep(put.key(), put.body(), field + "put."));
        case Operation.DeleteFacts delete ->
            steps.add(new DeleteStep(delete.range(), field + "delete.target"));
        case Operation.GetFact get -> steps.add(new ReadStep(get.key().kind(), field + "get.key"));
        case Operation.ListFacts _ -> {}
      }
    }
    return steps;
  }

  @Override
  public long fingerprint() {
    Fingerprint print = Fingerprint.of(103).add(compares.size());
    compares.forEach(compare -> addCompare(print, compare));
    print.add(then.size());
    then.forEach(operation -> addOperation(print, operation));
    print.add(orElse.size());
    orElse.forEach(operation -> addOperation(print, operation));
    return FactCommands.addLeases(print, guards).value();
  }

  private static void addCompare(Fingerprint print, Compare compare) {
    print.add(compare.key().bytes());
    print.add(
        switch (compare.relation()) {
          case EQUAL -> 0;
          case NOT_EQUAL -> 1;
          case GREATER -> 2;
          case LESS -> 3;
        });
    switch (compare.target()) {
      case Compare.Exists(boolean exists) -> print.add(1).add(exists);
      case Compare.CreateRevision(long revision) -> print.add(2).add(revision);
      case Compare.ModRevision(long revision) -> print.add(3).add(revision);
      case Compare.Version(long version) -> print.add(4).add(version);
      case Compare.Body(Bytes body) -> print.add(5).add(body);
      case Compare.LeaseToken(long token) -> print.add(6).add(token);
    }
  }

  private static void addOperation(Fingerprint print, Operation operation) {
    switch (operation) {
      case Operation.PutFact put -> {
        print.add(1).add(put.key().bytes()).add(put.body());
        FactCommands.addLease(print, put.lease());
      }
      case Operation.DeleteFacts delete -> FactCommands.addRange(print.add(2), delete.range());
      case Operation.GetFact get -> print.add(3).add(get.key().bytes());
      case Operation.ListFacts list -> {
        FactCommands.addRange(print.add(4), list.range());
        print.add(list.pageSize()).add(list.keysOnly());
      }
    }
  }

  @Override
  public List<String> auditedChanges(Result result) {
    Executed ran = (Executed) result;
    List<Operation> branch = ran.succeeded() ? then : orElse;
    List<String> changes = new ArrayList<>(0);
    for (int i = 0; i < branch.size(); i++) {
      switch (branch.get(i)) {
        case Operation.PutFact put -> changes.addAll(FactCommands.auditedPut(put.key()));
        case Operation.DeleteFacts delete -> {
          long count = ((Operation.DeleteDone) ran.answers().get(i)).count();
          changes.addAll(FactCommands.auditedDelete(delete.range(), count));
        }
        case Operation.GetFact _, Operation.ListFacts _ -> {}
      }
    }
    return changes;
  }

  @Override
  public long weight() {
    long weight = Math.max(weight(then), weight(orElse));
    for (Compare compare : compares) {
      weight += Weight.ofRead(compare.key());
    }
    return Math.max(Weight.ONE_FACT, weight);
  }

  private static long weight(List<Operation> branch) {
    long weight = 0;
    for (Operation operation : branch) {
      weight += operation.weight();
    }
    return weight;
  }

  @Override
  public long sizeBytes() {
    long bytes = 0;
    for (Compare compare : compares) {
      bytes += compare.key().bytes().length();
      bytes += compare.target() instanceof Compare.Body body ? body.body().length() : 0;
    }
    for (Operation operation : then) {
      bytes += operation.sizeBytes();
    }
    for (Operation operation : orElse) {
      bytes += operation.sizeBytes();
    }
    return bytes;
  }

  @Override
  public long maxAnswerBytes() {
    return Math.min(
        Math.max(maxAnswerBytes(then), maxAnswerBytes(orElse)), Limits.TXN_MAX_REPLY_BYTES);
  }

  private static long maxAnswerBytes(List<Operation> branch) {
    long bytes = 0;
    for (Operation operation : branch) {
      bytes +=
          switch (operation) {
            case Operation.GetFact get ->
                get.weight() * (Limits.KEY_MAX_BYTES + Limits.BODY_MAX_BYTES);
            case Operation.ListFacts _ -> Limits.TXN_MAX_REPLY_BYTES;
            case Operation.PutFact _, Operation.DeleteFacts _ -> 0;
          };
    }
    return bytes;
  }

  /**
   * @param revision of the store after the transaction; it did not grow if the branch changed
   *     nothing
   * @param succeeded whether all compares held
   * @param answers one for each operation of the branch that ran
   */
  public record Executed(long revision, boolean succeeded, List<Answer> answers)
      implements Result {}

  /** A branch while it runs. */
  private static final class Branch {
    private final ChangeSet changeSet;
    private final String name;
    private final List<Answer> answers = new ArrayList<>();
    private long replyBytes;

    Branch(ChangeSet changeSet, String name) {
      this.changeSet = changeSet;
      this.name = name;
    }

    Decision done(boolean succeeded) {
      return changeSet.done(
          new Executed(changeSet.revisionAfter(), succeeded, List.copyOf(answers)));
    }

    Optional<Refusal> run(Operation operation) {
      String field = name + "[" + answers.size() + "].";
      return switch (operation) {
        case Operation.PutFact put -> {
          answers.add(new Operation.PutDone());
          yield changeSet.put(put.key(), put.body(), put.lease(), put.unbinds(), field + "put.");
        }
        case Operation.DeleteFacts delete -> delete(delete, field + "delete.target");
        case Operation.GetFact get -> {
          Operation.Got got = new Operation.Got(changeSet.view().fact(get.key()));
          answers.add(got);
          changeSet.loaded(sizeBytes(got.fact()));
          yield reply(sizeBytes(got.fact()), field + "get");
        }
        case Operation.ListFacts list -> list(list, field + "list");
      };
    }

    private Optional<Refusal> list(Operation.ListFacts list, String field) {
      FactPage page =
          FactPage.read(
              changeSet.view(), list.range(), list.pageSize(), list.keysOnly(), this::mayRead);
      if (!mayRead(0)) {
        return Optional.of(
            Refusal.of(
                Reason.LIMIT_REACHED,
                field,
                "a transaction looks at no more than "
                    + Limits.TXN_MAX_LOADED_BYTES
                    + " bytes of keys and bodies, those included that it does not return: list"
                    + " outside of it, or less"));
      }
      if (page.more() && list.limit() == Operation.ListFacts.WHOLE) {
        return Optional.of(
            Refusal.of(
                Reason.REPLY_TOO_LARGE,
                field + ".limit",
                "a list in a transaction returns at most 1,000 facts or 1 MiB, and this one has"
                    + " more: set its limit, or list outside the transaction"));
      }
      answers.add(new Operation.Listed(page));
      return reply(page.bytes(), field);
    }

    /** Whether the transaction may read {@code bytes} more. */
    private boolean mayRead(long bytes) {
      changeSet.loaded(bytes);
      return changeSet.loadedBytes() <= Limits.TXN_MAX_LOADED_BYTES
          || changeSet.view().meta().featureLevel() < FeatureLevels.BOUNDED_ENTRIES;
    }

    private Optional<Refusal> delete(Operation.DeleteFacts delete, String field) {
      Optional<Refusal> outside = DeleteReach.refusal(changeSet.view(), delete.range(), field);
      if (outside.isPresent()) {
        return outside;
      }
      ChangeSet.Deletion deletion = changeSet.delete(delete.range(), field);
      answers.add(new Operation.DeleteDone(deletion.count()));
      return deletion.refusal();
    }

    private Optional<Refusal> reply(long bytes, String field) {
      replyBytes += bytes;
      if (replyBytes <= Limits.TXN_MAX_REPLY_BYTES) {
        return Optional.empty();
      }
      return Optional.of(
          Refusal.of(
              Reason.REPLY_TOO_LARGE,
              field,
              "the reads of a transaction return at most "
                  + Limits.TXN_MAX_REPLY_BYTES
                  + " bytes"));
    }
  }

  /** A condition on one key. */
  public record Compare(Key key, Relation relation, Target target) {
    /** Whether the condition holds if the key's fact is {@code fact}. */
    boolean holds(Optional<Fact> fact) {
      return target.holds(fact, relation);
    }

    /** How the present value relates to the given one. */
    public enum Relation {
      EQUAL,
      NOT_EQUAL,
      GREATER,
      LESS;

      boolean accepts(int comparison) {
        return switch (this) {
          case EQUAL -> comparison == 0;
          case NOT_EQUAL -> comparison != 0;
          case GREATER -> comparison > 0;
          case LESS -> comparison < 0;
        };
      }
    }

    /** The value to compare. */
    public sealed interface Target {
      boolean holds(Optional<Fact> fact, Relation relation);
    }

    /** Whether the fact exists. Only with EQUAL and NOT_EQUAL. */
    public record Exists(boolean exists) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return relation.accepts(Boolean.compare(fact.isPresent(), exists));
      }
    }

    /**
     * The revision at which the fact was created. For this and the other numbers, a missing fact
     * has 0.
     */
    public record CreateRevision(long revision) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return relation.accepts(Long.compare(fact.map(Fact::createRevision).orElse(0L), revision));
      }
    }

    public record ModRevision(long revision) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return relation.accepts(Long.compare(fact.map(Fact::modRevision).orElse(0L), revision));
      }
    }

    public record Version(long version) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return relation.accepts(Long.compare(fact.map(Fact::version).orElse(0L), version));
      }
    }

    /**
     * The body, compared byte by byte, unsigned. A missing fact has no body: only NOT_EQUAL holds.
     */
    public record Body(Bytes body) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return fact.map(standing -> relation.accepts(standing.body().compareTo(body)))
            .orElse(relation == Relation.NOT_EQUAL);
      }
    }

    public record LeaseToken(long token) implements Target {
      @Override
      public boolean holds(Optional<Fact> fact, Relation relation) {
        return relation.accepts(Long.compare(fact.map(Fact::leaseToken).orElse(0L), token));
      }
    }
  }

  /** One step of a branch. */
  public sealed interface Operation {
    /** The bytes of the keys and bodies in the operation. */
    long sizeBytes();

    /** See {@link Command#weight}. */
    long weight();

    record PutFact(Key key, Bytes body, Optional<LeaseRef> lease, boolean unbinds)
        implements Operation {
      public PutFact(Key key, Bytes body, Optional<LeaseRef> lease) {
        this(key, body, lease, false);
      }

      @Override
      public long weight() {
        return Weight.ofWrite(key);
      }

      @Override
      public long sizeBytes() {
        return (long) key.bytes().length() + body.length();
      }
    }

    record DeleteFacts(KeyRange range) implements Operation {
      @Override
      public long weight() {
        return Weight.ofDelete(range);
      }

      @Override
      public long sizeBytes() {
        return range.from().length();
      }
    }

    record GetFact(Key key) implements Operation {
      @Override
      public long weight() {
        return Weight.ofRead(key);
      }

      @Override
      public long sizeBytes() {
        return key.bytes().length();
      }
    }

    /**
     * @param limit 1 to {@link dev.stele.server.core.model.Limits#PAGE_MAX_FACTS}, or {@link
     *     #WHOLE}
     */
    record ListFacts(KeyRange range, int limit, boolean keysOnly) implements Operation {
      /**
       * Refuses the transaction unless one page has all facts. The log may hold this limit from
       * {@link FeatureLevels#WHOLE_LISTS}.
       */
      public static final int WHOLE = 0;

      /** Also for the fingerprint, so that a retry is the same write after the level has risen. */
      int pageSize() {
        return limit == WHOLE ? Limits.PAGE_MAX_FACTS : limit;
      }

      @Override
      public long weight() {
        return Weight.SCAN;
      }

      @Override
      public long sizeBytes() {
        return range.from().length();
      }
    }

    /** The result of an operation. */
    sealed interface Answer {}

    record PutDone() implements Answer {}

    record DeleteDone(long count) implements Answer {}

    record Got(Optional<Fact> fact) implements Answer {}

    record Listed(FactPage page) implements Answer {}
  }
}
