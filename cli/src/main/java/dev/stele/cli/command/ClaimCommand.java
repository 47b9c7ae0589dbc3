// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Converters.ClaimArgument;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.Converters.LeaseArgument;
import dev.stele.cli.Converters.UnsignedArgument;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.ClaimGrant;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Claim;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele claim}. */
@Command(
    name = "claim",
    header = "Assign the items of a pool to owners.",
    description = {
      "A claim is the fact claim/POOL/ITEM: one item of a pool, owned by the holder"
          + " of a lease. Each change of owner increments its claim epoch. When the lease"
          + " ends, the claim becomes idle or retired, as its pool specifies.",
      "Give a lease as NAME:TOKEN. Under 'stele lease hold' and 'stele member"
          + " register', that is $STELE_LEASE:$STELE_TOKEN."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class ClaimCommand {

  /** {@code stele claim next}. */
  @Command(
      name = "next",
      header = "Take the first idle claim of a pool.",
      description = {
        "Items are taken in key order, or the lowest free one of a range. Concurrent"
            + " callers get different claims.",
        "Exits with code 1 if no claim is idle, the pool or the owner is at its"
            + " limit, or the owner is a draining member."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele claim next shards --lease member/node7:41",
        "  stele claim next ports/web --lease $STELE_LEASE:$STELE_TOKEN -o json"
      })
  public static final class ClaimNextCommand extends GrantingCommand {
    @Parameters(paramLabel = "POOL", description = "The pool's name, without pool/.")
    private String pool = "";

    /** For this terminal. */
    public ClaimNextCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    CompletableFuture<ClaimGrant> take(StoreClient client, LeaseRef under) {
      return client.claims().next(pool, under);
    }
  }

  /** {@code stele claim takeover}. */
  @Command(
      name = "takeover",
      header = "Take over a claim that has no live owner.",
      description =
          "Exits with code 1 if its owner's lease is still held, its epoch differs, or"
              + " it is retired.",
      footerHeading = "%nExample:%n",
      footer = "  stele claim takeover shards/7 --epoch 3 --lease member/node8:52")
  public static final class ClaimTakeoverCommand extends GrantingCommand {
    @Parameters(
        paramLabel = "CLAIM",
        converter = ClaimArgument.class,
        description = "POOL/ITEM, or the full key.")
    private FactKey<Claim> claim = Keys.claim("");

    @Option(
        names = "--epoch",
        paramLabel = "E",
        required = true,
        converter = UnsignedArgument.class,
        description = "The current claim epoch. The takeover increments it.")
    private long epoch;

    /** For this terminal. */
    public ClaimTakeoverCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    CompletableFuture<ClaimGrant> take(StoreClient client, LeaseRef under) {
      return client.claims().takeover(claim, epoch, under);
    }
  }

  /** {@code stele claim drain}. */
  @Command(
      name = "drain",
      header = "Ask the owner of a claim to release it.",
      description =
          "The owner is notified through its watch, and should start no new work. After"
              + " the deadline, the claim is taken away as if the owner were lost. Repeating"
              + " the command sets a new deadline.",
      footerHeading = "%nExample:%n",
      footer = "  stele claim drain shards/7 --deadline 30s")
  public static final class ClaimDrainCommand extends ChangingCommand {
    private static final Duration MAX = Duration.ofHours(24);

    @Option(
        names = "--deadline",
        paramLabel = "DURATION",
        required = true,
        description = "How long the owner has from now, 1ms to 24h.")
    private Duration deadline = Duration.ZERO;

    @Option(
        names = "--epoch",
        paramLabel = "E",
        description = "Drain only at this claim epoch (default: any).")
    private @Nullable Long epoch;

    /** For this terminal. */
    public ClaimDrainCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (deadline.isZero() || deadline.compareTo(MAX) > 0) {
        throw CliException.badInput("--deadline", "must be between 1ms and 24h");
      }
    }

    @Override
    CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which) {
      return epoch == null
          ? client.claims().drain(which, deadline)
          : client.claims().drain(which, epoch, deadline);
    }
  }

  /** {@code stele claim release}. */
  @Command(
      name = "release",
      header = "Release a claim.",
      description = "The claim becomes idle, or retired with --retire.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele claim release shards/7 --epoch 4 --lease member/node7:41",
        "  stele claim release vms/3 --epoch 1 --lease member/node7:41 --retire"
      })
  public static final class ClaimReleaseCommand extends ChangingCommand {
    @Option(
        names = "--epoch",
        paramLabel = "E",
        required = true,
        converter = UnsignedArgument.class,
        description = "The current claim epoch.")
    private long epoch;

    @Option(
        names = "--lease",
        paramLabel = "LEASE:TOKEN",
        required = true,
        converter = LeaseArgument.class,
        description = "The lease that owns the claim.")
    private LeaseRef lease = new LeaseRef("", 1);

    @Option(names = "--retire", description = "Never assign the claim again.")
    private boolean retire;

    /** For this terminal. */
    public ClaimReleaseCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which) {
      return client.claims().release(which, epoch, lease, retire);
    }
  }

  /** {@code stele claim add}. */
  @Command(
      name = "add",
      header = "Add idle claims to a pool.",
      description =
          "Existing claims are left unchanged. A pool with a range does not need this"
              + " command.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele claim add shards a b c", "  stele claim add shards $(seq -w 0 999)"})
  public static final class ClaimAddCommand extends StoreCommand {
    @Parameters(index = "0", paramLabel = "POOL", description = "The pool's name, without pool/.")
    private String pool = "";

    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "ITEM",
        description = "The last segment of the claim's key.")
    private List<String> items = new ArrayList<>();

    /** For this terminal. */
    public ClaimAddCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Set<String> wanted = new LinkedHashSet<>(items);
      int added = await(client.claims().add(pool, wanted));
      int present = wanted.size() - added;
      if (isJson()) {
        print(Json.object().put("pool", pool).put("added", added).put("present", present));
      } else {
        print(added + " added" + (present == 0 ? "" : ", " + present + " already present"));
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele claim list}. */
  @Command(
      name = "list",
      header = "List the claims of a pool.",
      description =
          "Lists in key order. For a pool with a range, lists only the items that have"
              + " been owned.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele claim list shards",
        "  stele claim list shards --state owned,draining --owner node7 -o json"
      })
  public static final class ClaimListCommand extends StoreCommand {
    /** As people write it. */
    enum State {
      IDLE(Claim.State.IDLE),
      OWNED(Claim.State.OWNED),
      DRAINING(Claim.State.DRAINING),
      RETIRED(Claim.State.RETIRED);

      private final Claim.State state;

      State(Claim.State state) {
        this.state = state;
      }

      @Override
      public String toString() {
        return name().toLowerCase(Locale.ROOT);
      }
    }

    @Parameters(paramLabel = "POOL", description = "The pool's name, without pool/.")
    private String pool = "";

    @Option(
        names = "--state",
        paramLabel = "STATE",
        split = ",",
        description = "Only claims in one of these states: idle, owned, draining, retired.")
    private List<State> states = new ArrayList<>();

    @Option(names = "--owner", paramLabel = "NAME", description = "Only this owner's claims.")
    private @Nullable String owner;

    /** For this terminal. */
    public ClaimListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      List<Fact<Claim>> claims =
          await(client.claims().list(pool)).stream().filter(fact -> isMeant(fact.body())).toList();
      if (isJson()) {
        ObjectNode document = Json.object().put("pool", pool);
        ArrayNode list = document.putArray("claims");
        claims.forEach(claim -> list.add(ClaimView.json(claim)));
        print(document);
      } else {
        show(claims);
      }
      return ExitCode.OK;
    }

    private boolean isMeant(Claim claim) {
      return (owner == null || claim.owner().equals(owner))
          && (states.isEmpty() || states.stream().anyMatch(it -> it.state == claim.state()));
    }

    private void show(List<Fact<Claim>> claims) {
      Table table = new Table("ITEM", "STATE", "EPOCH", "OWNER", "REVISION");
      for (Fact<Claim> fact : claims) {
        Claim claim = fact.body();
        table.row(
            ClaimView.item(fact.key()),
            ClaimView.state(claim),
            Long.toUnsignedString(claim.epoch()),
            claim.owner().isEmpty() ? "-" : claim.owner(),
            fact.modRevision());
      }
      terminal().out().print(table.text());
      Map<Claim.State, Long> counts =
          claims.stream()
              .collect(
                  Collectors.groupingBy(
                      fact -> fact.body().state(), TreeMap::new, Collectors.counting()));
      String each =
          counts.entrySet().stream()
              .map(entry -> entry.getValue() + " " + entry.getKey().name().toLowerCase(Locale.ROOT))
              .collect(Collectors.joining(", ", ": ", ""));
      print(
          claims.size()
              + (claims.size() == 1 ? " claim" : " claims")
              + (claims.isEmpty() ? "" : each));
    }
  }

  /** A command that takes a claim under a lease. */
  abstract static class GrantingCommand extends StoreCommand {
    @Option(
        names = "--lease",
        paramLabel = "LEASE:TOKEN",
        required = true,
        converter = LeaseArgument.class,
        description = "The lease whose holder becomes the owner.")
    private LeaseRef lease = new LeaseRef("", 1);

    GrantingCommand(Terminal terminal) {
      super(terminal);
    }

    /** Takes it. */
    abstract CompletableFuture<ClaimGrant> take(StoreClient client, LeaseRef under);

    @Override
    protected final int run(StoreClient client) throws Exception {
      ClaimGrant grant = await(take(client, lease));
      if (isJson()) {
        print(ClaimView.json(grant));
      } else {
        String epoch = Long.toUnsignedString(grant.epoch());
        print(grant.key() + " is owned by " + grant.owner() + " at epoch " + epoch);
        print("revision " + grant.revision());
      }
      return ExitCode.OK;
    }
  }

  /** A command that changes one claim. */
  abstract static class ChangingCommand extends StoreCommand {
    @Parameters(
        paramLabel = "CLAIM",
        converter = ClaimArgument.class,
        description = "POOL/ITEM, or the full key.")
    private FactKey<Claim> claim = Keys.claim("");

    ChangingCommand(Terminal terminal) {
      super(terminal);
    }

    /** Changes it; gives the revision. */
    abstract CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which);

    @Override
    protected final int run(StoreClient client) throws Exception {
      long revision = await(change(client, claim));
      if (isJson()) {
        print(Json.object().put("revision", revision).put("key", claim.text()));
      } else {
        print("revision " + revision);
      }
      return ExitCode.OK;
    }
  }

  /** Claims for people and for programs. The names and the order of the latter are a contract. */
  static final class ClaimView {
    private ClaimView() {}

    static ObjectNode json(ClaimGrant grant) {
      Claim claim = new Claim(grant.owner(), grant.epoch(), Claim.State.OWNED);
      return json(grant.key(), claim, grant.revision());
    }

    static ObjectNode json(Fact<Claim> fact) {
      ObjectNode node = json(fact.key(), fact.body(), fact.modRevision());
      if (fact.body().drainMillis() != 0) {
        node.put("drainMillis", fact.body().drainMillis());
      }
      return node;
    }

    private static ObjectNode json(FactKey<Claim> key, Claim claim, long revision) {
      ObjectNode node =
          Json.object()
              .put("key", key.text())
              .put("pool", pool(key))
              .put("item", item(key))
              .put("owner", claim.owner());
      node.set("epoch", Json.unsigned(claim.epoch()));
      return node.put("state", claim.state().name()).put("revision", revision);
    }

    /** For people. */
    static String state(Claim claim) {
      String state = claim.state().name().toLowerCase(Locale.ROOT);
      return claim.drainMillis() == 0
          ? state
          : state + ", " + Durations.show(Duration.ofMillis(claim.drainMillis()));
    }

    /** All segments of the name but the last. */
    private static String pool(FactKey<Claim> key) {
      return key.name().substring(0, Math.max(0, key.name().lastIndexOf('/')));
    }

    static String item(FactKey<Claim> key) {
      return key.name().substring(key.name().lastIndexOf('/') + 1);
    }
  }
}
