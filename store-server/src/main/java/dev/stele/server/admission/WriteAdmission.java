// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.admission.JsonSchemaValidator.AbandonedException;
import dev.stele.server.admission.JsonSchemaValidator.BadJsonException;
import dev.stele.server.admission.JsonSchemaValidator.CompiledSchemas;
import dev.stele.server.admission.KindPolicyCache.KnownKind;
import dev.stele.server.admission.WriteAdmission.PendingWrite.Effort;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.Members;
import dev.stele.server.core.view.View;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.ConsumptionProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Checks writes before they are proposed: the policies of their kinds, and the free space of the
 * disks. Only the leader does it: another node may not have applied a policy yet that the caller
 * already knows.
 *
 * <p>Thread-safe. It blocks only after a policy has changed, to read the policies from the store,
 * and to compile the schema of a kind.
 */
public final class WriteAdmission {
  /** So many bytes of JSON can be checked on any thread. */
  private static final int LITTLE_BYTES = 4 << 10;

  /** So many bytes of JSON without a schema take some milliseconds at most. */
  private static final int SOME_BYTES = 64 << 10;

  private final KindPolicyCache kinds;
  private final RateLimits budgets;
  private final DiskSpaceGuard disks;
  private final CompiledSchemas schemas;

  /**
   * @param schemaBytes that the cached schemas may take
   */
  public WriteAdmission(StateStore store, Ticker ticker, DiskSpaceGuard disks, long schemaBytes) {
    kinds = new KindPolicyCache(store, ticker);
    schemas = new CompiledSchemas(schemaBytes);
    budgets = new RateLimits(kinds);
    this.disks = disks;
  }

  /**
   * Decides whether {@code command} may be proposed. If so, it is charged to the budgets of the
   * kinds that it writes: one write for each put and each delete. A transaction is charged for the
   * more expensive branch.
   */
  public Verdict admit(Command command) {
    return examine(command).verdict(() -> true);
  }

  /** The same in two steps: the caller can choose a thread for the second one. */
  public PendingWrite examine(Command command) {
    Steps steps = Steps.of(command);
    return new PendingWrite(this, command, steps, effort(steps));
  }

  Verdict verdict(Command command, Steps steps, BooleanSupplier isWanted) {
    try {
      Optional<Refusal> refusal = refusal(steps, isWanted);
      if (refusal.isEmpty()) {
        refusal = disks.refusal(command);
      }
      return refusal.isPresent() ? new Verdict.Refused(refusal.get()) : budgets.take(steps);
    } catch (AbandonedException e) {
      return new Verdict.OverBudget(
          Reason.OVERLOADED, "", "its bodies could not be checked in time", Duration.ZERO);
    }
  }

  private Effort effort(Steps steps) {
    Effort always = effort(steps.always());
    if (steps.then().isEmpty() && steps.orElse().isEmpty()) {
      return always;
    }
    List<KindAccess> all = new ArrayList<>(steps.then());
    all.addAll(steps.orElse());
    return effort(all);
  }

  private Effort effort(List<KindAccess> steps) {
    long bytes = 0;
    boolean anySchema = false;
    for (int i = 0; i < steps.size(); i++) {
      if (!(steps.get(i) instanceof KindAccess.PutStep put)) {
        continue;
      }
      if (put.kind().equals(KindNames.KIND)) {
        // The check compiles the schema of the new policy.
        bytes += (long) put.body().length() * CompiledSchemas.BYTES_PER_CHAR;
        continue;
      }
      Optional<KnownKind> kind = kinds.find(put.kind());
      if (kind.isPresent() && kind.get().policy().bodyType() == BodyType.JSON) {
        String schema = kind.get().policy().jsonSchema();
        bytes += put.body().length();
        anySchema |= !schema.isEmpty();
        if (!schema.isEmpty() && !schemas.has(schema)) {
          return Effort.MUCH;
        }
      }
    }
    if (bytes > (anySchema ? LITTLE_BYTES : SOME_BYTES)) {
      return Effort.MUCH;
    }
    return anySchema || bytes > LITTLE_BYTES ? Effort.SOME : Effort.LITTLE;
  }

  /** Refuses {@code txn}, which writes nothing, if it names an unknown kind. */
  public Optional<Refusal> unknownKind(Txn txn) {
    return refusal(Steps.of(txn), () -> true);
  }

  private Optional<Refusal> refusal(Steps steps, BooleanSupplier isWanted) {
    Optional<Refusal> refusal = refusal(steps.always(), isWanted);
    if (refusal.isEmpty()) {
      refusal = refusal(steps.then(), isWanted);
    }
    return refusal.isEmpty() ? refusal(steps.orElse(), isWanted) : refusal;
  }

  /**
   * Whether {@code view} shows that an earlier attempt of {@code command} was decided. Then the
   * core must repeat its answer, whatever the policies say now.
   */
  public static boolean decidedBefore(Command command, View view) {
    if (!(command instanceof IdempotentWrite once)) {
      return false;
    }
    Optional<Session> session = view.session(once.tag().id());
    long sequence = once.tag().sequence();
    return session.isPresent()
        && (sequence < session.get().acknowledgedBelow()
            || session.get().reply(sequence).isPresent());
  }

  private Optional<Refusal> refusal(List<KindAccess> steps, BooleanSupplier isWanted) {
    // Without an iterator: this runs three times for each put.
    for (int i = 0; i < steps.size(); i++) {
      Optional<Refusal> refusal = refusal(steps.get(i), isWanted);
      if (refusal.isPresent()) {
        return refusal;
      }
    }
    return Optional.empty();
  }

  private Optional<Refusal> refusal(KindAccess step, BooleanSupplier isWanted) {
    boolean read = step instanceof KindAccess.ReadStep && step.kind().equals(KindNames.LEASE);
    if (read || step.kind().equals(KindNames.KIND)) {
      return step instanceof KindAccess.PutStep put ? policyRefusal(put) : Optional.empty();
    }
    Optional<KnownKind> kind = kinds.find(step.kind());
    if (step instanceof KindAccess.PutStep put) {
      return kind.isPresent()
          ? bodyRefusal(kind.get(), put, isWanted)
          : unknown(step.kind(), put.field() + "key");
    }
    if (step instanceof KindAccess.DeleteStep delete) {
      // A delete outside of any kind is refused by the core.
      return kind.isPresent() || step.kind().isEmpty()
          ? Optional.empty()
          : unknown(step.kind(), delete.field());
    }
    return kind.isPresent()
        ? Optional.empty()
        : unknown(step.kind(), ((KindAccess.ReadStep) step).field());
  }

  private static Optional<Refusal> unknown(String kind, String field) {
    return Optional.of(Refusal.of(Reason.UNKNOWN_KIND, field, unknownKind(kind, field)));
  }

  /** The error message for an unknown kind. */
  public static String unknownKind(String kind, String field) {
    if (kind.equals(KindNames.AUTH)) {
      // Declaring this kind would block the level that it needs.
      return "%s is of kind %s, and permissions need feature level 3; `stele cluster level --raise` raises the level"
          .formatted(field, kind);
    }
    return "%s is of kind %s, which is not known; `stele kind set %s --type json` declares it"
        .formatted(field, kind, kind);
  }

  private Optional<Refusal> bodyRefusal(
      KnownKind kind, KindAccess.PutStep put, BooleanSupplier isWanted) {
    KindPolicy policy = kind.policy();
    Bytes body = put.body();
    if (body.length() > policy.maxBodyBytes()) {
      String field = put.field() + "body";
      return Optional.of(
          Refusal.of(
              Reason.BODY_TOO_LARGE,
              field,
              String.format(
                  Locale.ROOT,
                  "%s has %d bytes, kind %s allows %d",
                  field,
                  body.length(),
                  put.kind(),
                  policy.maxBodyBytes())));
    }
    return policy.bodyType() == BodyType.JSON
        ? kind.jsonViolation(body, schemas, isWanted)
            .map(wrong -> invalid(put.field() + "body", wrong))
        : Optional.empty();
  }

  /** Whether a policy fits the existing facts is left to the core. */
  private static Optional<Refusal> policyRefusal(KindAccess.PutStep put) {
    try {
      String schema = KindPolicyCodec.decode(put.body()).jsonSchema();
      if (!schema.isEmpty()) {
        JsonSchemaValidator unused = JsonSchemaValidator.compile(schema);
      }
      return Optional.empty();
    } catch (MalformedException e) {
      return Optional.of(invalid(put.field() + "body", "is no policy: " + e.getMessage()));
    } catch (BadJsonException e) {
      return Optional.of(invalid(put.field() + "body.json_schema", e.getMessage()));
    }
  }

  private static Refusal invalid(String field, String message) {
    return Refusal.of(Reason.INVALID_FIELD, field, field + " " + message);
  }

  /**
   * Enforces the write budgets of kinds with token buckets. Every new leader begins with full
   * buckets.
   */
  static final class RateLimits {
    private final KindPolicyCache kinds;

    RateLimits(KindPolicyCache kinds) {
      this.kinds = kinds;
    }

    Verdict take(Steps steps) {
      if (!kinds.anyBudget()) {
        return Verdict.Admitted.YES;
      }
      List<Taken> taken = new ArrayList<>();
      for (Map.Entry<String, Cost> entry : costs(steps).entrySet()) {
        Optional<KnownKind> kind = kinds.find(entry.getKey());
        Optional<Bucket> bucket = kind.flatMap(KnownKind::bucket);
        if (bucket.isEmpty()) {
          continue;
        }
        Cost cost = entry.getValue();
        ConsumptionProbe probe = bucket.get().tryConsumeAndReturnRemaining(cost.tokens());
        if (!probe.isConsumed()) {
          taken.forEach(Taken::giveBack);
          return overBudget(entry.getKey(), kind.get(), cost, probe);
        }
        taken.add(new Taken(bucket.get(), cost.tokens()));
      }
      return Verdict.Admitted.YES;
    }

    private static Verdict.OverBudget overBudget(
        String name, KnownKind kind, Cost cost, ConsumptionProbe probe) {
      int burst = kind.policy().budget().orElseThrow().burst();
      if (cost.tokens() > burst) {
        return new Verdict.OverBudget(
            Reason.LIMIT_REACHED,
            cost.field(),
            String.format(
                Locale.ROOT,
                "%d writes of kind %s at once, its budget lets %d through",
                cost.tokens(),
                name,
                burst),
            Duration.ZERO);
      }
      return new Verdict.OverBudget(
          Reason.OVER_BUDGET,
          cost.field(),
          "kind %s is written more often than its budget allows".formatted(name),
          Duration.ofNanos(probe.getNanosToWaitForRefill()));
    }

    /** The cost for each kind, in the order of their names. */
    private static SortedMap<String, Cost> costs(Steps steps) {
      SortedMap<String, Cost> costs = new TreeMap<>();
      addUp(steps.always(), costs);
      SortedMap<String, Cost> then = new TreeMap<>();
      addUp(steps.then(), then);
      SortedMap<String, Cost> orElse = new TreeMap<>();
      addUp(steps.orElse(), orElse);
      // It is not known yet which branch will run, so the more expensive one counts.
      orElse.forEach((kind, cost) -> then.merge(kind, cost, Cost::dearer));
      costs.putAll(then);
      return costs;
    }

    private static void addUp(List<KindAccess> steps, SortedMap<String, Cost> costs) {
      for (KindAccess step : steps) {
        if (step instanceof KindAccess.PutStep put) {
          costs.merge(put.kind(), new Cost(1, put.field() + "key"), Cost::plus);
        } else if (step instanceof KindAccess.DeleteStep delete) {
          costs.merge(delete.kind(), new Cost(1, delete.field()), Cost::plus);
        }
      }
    }

    /**
     * @param field of the request that first names the kind
     */
    private record Cost(int tokens, String field) {
      Cost plus(Cost more) {
        return new Cost(tokens + more.tokens, field);
      }

      Cost dearer(Cost other) {
        return other.tokens > tokens ? other : this;
      }
    }

    private record Taken(Bucket bucket, int tokens) {
      void giveBack() {
        bucket.addTokens(tokens);
      }
    }
  }

  /** The result of the check. */
  public sealed interface Verdict {
    /** The write may be proposed. The budgets are charged. */
    record Admitted() implements Verdict {
      static final Admitted YES = new Admitted();
    }

    /**
     * The write can't succeed on the state that this node has applied. Before the caller is told,
     * the check has to be repeated on a fresh state.
     *
     * @param refusal with the core's names of fields
     */
    record Refused(Refusal refusal) implements Verdict {}

    /**
     * The budget of a kind does not allow the write now.
     *
     * @param reason OVER_BUDGET; or LIMIT_REACHED if the write costs more than the budget ever has
     * @param field of the request that names the kind
     * @param retryAfter when the budget will have enough; zero if never
     */
    record OverBudget(Reason reason, String field, String message, Duration retryAfter)
        implements Verdict {}
  }

  /** One access of a command to a kind. */
  sealed interface KindAccess {
    String kind();

    /**
     * @param field prefix of the put's fields in the request, for instance {@code then[0].put.}
     */
    record PutStep(Key key, Bytes body, String field) implements KindAccess {
      @Override
      public String kind() {
        return key.kind();
      }
    }

    /**
     * @param field of the request that names what is deleted
     */
    record DeleteStep(String kind, String field) implements KindAccess {}

    /**
     * @param field of the request that names the key
     */
    record ReadStep(String kind, String field) implements KindAccess {}
  }

  /**
   * The accesses of a command, in their order.
   *
   * @param always happen whichever branch runs
   * @param then happen if the compares hold
   * @param orElse happen if they do not
   */
  record Steps(List<KindAccess> always, List<KindAccess> then, List<KindAccess> orElse) {
    /** The accesses of {@code command}. Commands that only the store itself proposes have none. */
    static Steps of(Command command) {
      if (command instanceof IdempotentWrite once) {
        return of(once.write());
      }
      if (command instanceof Put put) {
        return only(new KindAccess.PutStep(put.key(), put.body(), ""));
      }
      if (command instanceof Delete delete) {
        return only(new KindAccess.DeleteStep(kindOf(delete.range().from()), "target"));
      }
      if (command instanceof Txn txn) {
        return new Steps(
            compares(txn.compares()), branch(txn.then(), "then"), branch(txn.orElse(), "else"));
      }
      if (command instanceof RegisterMember registration) {
        return new Steps(puts(registration), List.of(), List.of());
      }
      return new Steps(List.of(), List.of(), List.of());
    }

    private static List<KindAccess> puts(RegisterMember registration) {
      List<KindAccess> steps = new ArrayList<>(1 + registration.endpoints().size());
      Key member = Members.key(registration.name());
      steps.add(
          new KindAccess.PutStep(member, MemberCodec.encode(registration.member()), "member."));
      for (int i = 0; i < registration.endpoints().size(); i++) {
        RegisterMember.Endpoint endpoint = registration.endpoints().get(i);
        steps.add(new KindAccess.PutStep(endpoint.key(), endpoint.body(), "endpoints[" + i + "]."));
      }
      return steps;
    }

    private static Steps only(KindAccess step) {
      return new Steps(List.of(step), List.of(), List.of());
    }

    private static List<KindAccess> compares(List<Compare> compares) {
      List<KindAccess> steps = new ArrayList<>(compares.size());
      for (int i = 0; i < compares.size(); i++) {
        steps.add(new KindAccess.ReadStep(compares.get(i).key().kind(), "compares[" + i + "].key"));
      }
      return steps;
    }

    private static List<KindAccess> branch(List<Operation> operations, String name) {
      List<KindAccess> steps = new ArrayList<>(operations.size());
      for (int i = 0; i < operations.size(); i++) {
        Operation operation = operations.get(i);
        String field = name + "[" + i + "].";
        if (operation instanceof Operation.PutFact put) {
          steps.add(new KindAccess.PutStep(put.key(), put.body(), field + "put."));
        } else if (operation instanceof Operation.DeleteFacts delete) {
          steps.add(
              new KindAccess.DeleteStep(kindOf(delete.range().from()), field + "delete.target"));
        } else if (operation instanceof Operation.GetFact get) {
          steps.add(new KindAccess.ReadStep(get.key().kind(), field + "get.key"));
        }
      }
      return steps;
    }

    /** The kind that a delete is in. The core refuses a delete that reaches into several. */
    private static String kindOf(Bytes from) {
      return from.indexOf((byte) '/') > 0 ? Key.trusted(from).kind() : "";
    }
  }

  /** A write that is about to be checked. */
  public static final class PendingWrite {
    private final WriteAdmission admission;
    private final Command command;
    private final Steps steps;
    private final Effort effort;

    PendingWrite(WriteAdmission admission, Command command, Steps steps, Effort effort) {
      this.admission = admission;
      this.command = command;
      this.steps = steps;
      this.effort = effort;
    }

    /** How long the check may take. */
    public enum Effort {
      /** Some microseconds, which any thread can spend. */
      LITTLE,
      /** Up to some milliseconds. */
      SOME,
      /** Much longer. */
      MUCH
    }

    public Effort effort() {
      return effort;
    }

    /**
     * Checks the write; see {@link WriteAdmission#admit}.
     *
     * @param isWanted asked regularly during a long check. When it is false, the check ends
     */
    public Verdict verdict(BooleanSupplier isWanted) {
      return admission.verdict(command, steps, isWanted);
    }
  }
}
