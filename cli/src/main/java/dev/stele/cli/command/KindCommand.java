// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.command.WriteCommands.Inputs;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.Deleted;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.Walked;
import dev.stele.client.error.Reason;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.BodyType;
import dev.stele.client.kind.KindPolicy.LeaseLoss;
import dev.stele.client.kind.KindPolicy.WriteBudget;
import dev.stele.client.kind.Kinds;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele kind}. */
@Command(
    name = "kind",
    header = "Manage kinds and their policies.",
    description =
        "A kind's policy is the fact kind/NAME, which you can read, compare and watch"
            + " like any other. Setting a policy declares the kind.",
    synopsisSubcommandLabel = "COMMAND")
public final class KindCommand {

  /** {@code stele kind set}. */
  @Command(
      name = "set",
      header = "Declare a kind, or change its policy.",
      description = {
        "Omitted options keep their values, or get their defaults in a new kind. The"
            + " store rejects a policy that is inconsistent, or that conflicts with the"
            + " type or number of existing facts.",
        "A new schema or a smaller body limit applies to later writes only."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele kind set deploys --type json --max-facts 2000 --schema deploys.schema.json",
        "  stele kind set deploys --writes-per-second 50 --burst 200",
        "  stele kind set blobs --type bytes --max-body 262144",
        "  stele kind set config --max-facts 2000000",
        "  stele kind set claim --on-lease-loss retire"
      })
  public static final class KindSetCommand extends StoreCommand {
    /** The body types of a user's own kind. */
    enum Type {
      JSON(BodyType.JSON),
      BYTES(BodyType.BYTES);

      private final BodyType body;

      Type(BodyType body) {
        this.body = body;
      }
    }

    /** What can become of a fact whose lease ends. */
    enum Loss {
      DELETE(LeaseLoss.DELETE),
      MARK_LOST(LeaseLoss.MARK_LOST),
      RETIRE(LeaseLoss.RETIRE),
      IDLE(LeaseLoss.IDLE);

      private final LeaseLoss loss;

      Loss(LeaseLoss loss) {
        this.loss = loss;
      }

      /** As people write it. */
      @Override
      public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
      }
    }

    @Parameters(
        paramLabel = "NAME",
        description = "The kind's name: a-z, 0-9 and -, starting with a letter.")
    private String name = "";

    @Option(
        names = "--type",
        paramLabel = "TYPE",
        description =
            "json: each body is one JSON value. bytes: anything. Required for a new kind.")
    private @Nullable Type type;

    @Option(
        names = "--max-body",
        paramLabel = "BYTES",
        description = "The maximum body size in bytes, up to 262144 (default: 16384).")
    private @Nullable Integer maxBody;

    @Option(
        names = "--max-facts",
        paramLabel = "N",
        description = "The maximum number of facts (default: 100000).")
    private @Nullable Long maxFacts;

    @ArgGroup(exclusive = false)
    private @Nullable Budget budget;

    @Option(names = "--no-budget", description = "Remove the rate limit.")
    private boolean noBudget;

    @Option(
        names = "--schema",
        paramLabel = "FILE",
        description = "A JSON Schema that each written body must satisfy.")
    private @Nullable String schemaFile;

    @Option(names = "--no-schema", description = "Remove the schema.")
    private boolean noSchema;

    @Option(
        names = "--on-lease-loss",
        paramLabel = "WHAT",
        description =
            "What happens to a fact when its lease ends: delete; mark-lost (members only,"
                + " their default); retire or idle (claims only, default: idle).")
    private @Nullable Loss onLeaseLoss;

    @Option(
        names = "--if-revision",
        paramLabel = "R",
        description = "Only if the policy has this mod revision.")
    private @Nullable Long revision;

    private Optional<String> schema = Optional.empty();

    /** How often the kind may be written. */
    static final class Budget {
      @Option(
          names = "--writes-per-second",
          paramLabel = "N",
          required = true,
          description = "The rate limit for writes to this kind.")
      private int perSecond;

      @Option(
          names = "--burst",
          paramLabel = "N",
          description = "The burst size of the rate limit (default: one second's writes).")
      private @Nullable Integer burst;
    }

    /** For this terminal. */
    public KindSetCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (noBudget && budget != null) {
        throw CliException.badInput("--no-budget", "cannot be combined with --writes-per-second");
      }
      if (noSchema && schemaFile != null) {
        throw CliException.badInput("--no-schema", "cannot be combined with --schema");
      }
      if (schemaFile != null) {
        schema = Optional.of(Inputs.read(terminal(), "--schema", schemaFile));
      } else if (noSchema) {
        schema = Optional.of("");
      }
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      FactKey<KindPolicy> key = Keys.kind(name);
      Optional<Fact<KindPolicy>> standing = await(client.facts().get(key)).fact();
      KindPolicy policy = changed(standing.map(Fact::body).orElseGet(this::fresh));
      Fact<KindPolicy> written = await(client.facts().put(key, policy, expect(standing)));
      if (isJson()) {
        print(Json.object().put("revision", written.modRevision()).put("kind", name));
      } else {
        print("revision " + written.modRevision());
      }
      return ExitCode.OK;
    }

    private KindPolicy fresh() {
      if (BodyFormat.isBuiltIn(name)) {
        return KindPolicy.builtIn();
      }
      if (type == null) {
        throw CliException.badInput(
            "--type", "is required for the new kind " + name + ": json or bytes");
      }
      return KindPolicy.json();
    }

    /** A change that somebody else made since the policy was read is not overwritten. */
    private Expect expect(Optional<Fact<KindPolicy>> standing) {
      if (revision != null) {
        return Expect.revision(revision);
      }
      return standing
          .<Expect>map(fact -> Expect.revision(fact.modRevision()))
          .orElse(Expect.absent());
    }

    private KindPolicy changed(KindPolicy before) {
      KindPolicy policy = before;
      if (type != null) {
        policy = policy.withBodyType(type.body);
      }
      if (maxBody != null) {
        policy = policy.withMaxBodyBytes(maxBody);
      }
      if (maxFacts != null) {
        policy = policy.withMaxFacts(maxFacts);
      }
      if (budget != null) {
        policy =
            policy.withBudget(
                budget.burst == null
                    ? WriteBudget.perSecond(budget.perSecond)
                    : new WriteBudget(budget.perSecond, budget.burst));
      }
      if (noBudget) {
        policy = policy.withoutBudget();
      }
      if (onLeaseLoss != null) {
        policy = policy.withOnLeaseLoss(onLeaseLoss.loss);
      }
      return schema.isPresent() ? policy.withJsonSchema(schema.get()) : policy;
    }
  }

  /** {@code stele kind list}. */
  @Command(
      name = "list",
      header = "List all kinds with their policies.",
      description =
          "SOURCE is the revision of the policy's fact, or 'standard' for a built-in"
              + " kind with its defaults.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele kind list", "  stele kind list -o json"})
  public static final class KindListCommand extends StoreCommand {
    private static final String LEASE = "lease";

    /** For this terminal. */
    public KindListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Map<String, Listed> kinds = new TreeMap<>();
      for (String kind : BodyFormat.builtInKinds()) {
        // Their policies are fixed.
        if (!kind.equals(Kinds.KIND.name()) && !kind.equals(LEASE)) {
          kinds.put(kind, new Listed(KindPolicy.builtIn(), Optional.empty()));
        }
      }
      Walked walked =
          await(
              client
                  .facts()
                  .forEach(
                      Kinds.KIND,
                      "",
                      ListOptions.defaults(),
                      fact -> kinds.put(fact.key().name(), Listed.of(fact))));
      if (isJson()) {
        ObjectNode document = Json.object().put("revision", walked.revision());
        ArrayNode list = document.putArray("kinds");
        kinds.forEach((name, kind) -> list.add(json(name, kind)));
        print(document);
      } else {
        Table table =
            new Table(
                "NAME",
                "TYPE",
                "MAX BODY",
                "MAX FACTS",
                "WRITES/S",
                "BURST",
                "SCHEMA",
                "ON LEASE LOSS",
                "SOURCE");
        kinds.forEach((name, kind) -> row(table, name, kind));
        terminal().out().print(table.text());
        print(kinds.size() + " kinds at revision " + walked.revision());
      }
      return ExitCode.OK;
    }

    private static void row(Table table, String name, Listed kind) {
      KindPolicy policy = kind.policy();
      table.row(
          name,
          type(policy),
          policy.maxBodyBytes(),
          policy.maxFacts(),
          policy.budget().map(budget -> String.valueOf(budget.perSecond())).orElse("-"),
          policy.budget().map(budget -> String.valueOf(budget.burst())).orElse("-"),
          policy.jsonSchema().isEmpty() ? "no" : "yes",
          onLeaseLoss(name, policy),
          kind.revision().map(revision -> "revision " + revision).orElse("standard"));
    }

    private static ObjectNode json(String name, Listed kind) {
      KindPolicy policy = kind.policy();
      ObjectNode node =
          Json.object()
              .put("name", name)
              .put("type", type(policy))
              .put("maxBodyBytes", policy.maxBodyBytes())
              .put("maxFacts", policy.maxFacts());
      policy
          .budget()
          .ifPresent(
              budget ->
                  node.put("writesPerSecond", budget.perSecond())
                      .put("writeBurst", budget.burst()));
      if (!policy.jsonSchema().isEmpty()) {
        node.put("jsonSchema", policy.jsonSchema());
      }
      node.put("onLeaseLoss", onLeaseLoss(name, policy));
      node.put("source", kind.revision().isPresent() ? "fact" : "standard");
      kind.revision().ifPresent(revision -> node.put("revision", revision));
      return node;
    }

    /** As {@code kind set --type} takes it; {@code built-in} is nobody's to set. */
    private static String type(KindPolicy policy) {
      return option(policy.bodyType());
    }

    /** As {@code kind set --on-lease-loss} takes it. */
    private static String onLeaseLoss(String name, KindPolicy policy) {
      return option(policy.onLeaseLoss().orElseGet(() -> LeaseLoss.standard(name)));
    }

    private static String option(Enum<?> value) {
      return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /**
     * @param revision of its fact; empty when it has none
     */
    private record Listed(KindPolicy policy, Optional<Long> revision) {
      static Listed of(Fact<KindPolicy> fact) {
        return new Listed(fact.body(), Optional.of(fact.modRevision()));
      }
    }
  }

  /** {@code stele kind delete}. */
  @Command(
      name = "delete",
      header = "Delete the policy of a kind.",
      description =
          "A built-in kind returns to its defaults. Any other kind is removed, and must"
              + " have no facts.",
      footerHeading = "%nExample:%n",
      footer = "  stele kind delete deploys")
  public static final class KindDeleteCommand extends StoreCommand {
    @Parameters(paramLabel = "NAME", description = "The kind's name, such as deploys.")
    private String name = "";

    @Option(
        names = "--if-revision",
        paramLabel = "R",
        description = "Only if the policy has this mod revision.")
    private @Nullable Long revision;

    /** For this terminal. */
    public KindDeleteCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      FactKey<KindPolicy> key = Keys.kind(name);
      Deleted deleted =
          await(
              revision == null
                  ? client.facts().delete(key)
                  : client.facts().delete(key, Expect.revision(revision)));
      if (deleted.count() == 0) {
        throw new CliException(Reason.NOT_FOUND, "no policy is set for kind " + name, "kind");
      }
      if (isJson()) {
        print(Json.object().put("revision", deleted.revision()).put("kind", name));
      } else {
        print("revision " + deleted.revision());
      }
      return ExitCode.OK;
    }
  }
}
