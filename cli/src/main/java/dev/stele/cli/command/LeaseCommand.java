// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.cli.output.Table.Printable;
import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseInfo;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeasePage;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele lease}. */
@Command(
    name = "lease",
    header = "Manage leases: named locks with a TTL.",
    description = {
      "Each new holder of a lease gets a higher fencing token. A lease ends when it"
          + " is released, or not renewed within its TTL. A write that carries the token"
          + " (--guard) is rejected once the lease has changed hands. Always guard"
          + " writes: a paused holder cannot know that its lease has expired."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class LeaseCommand {

  /** {@code stele lease acquire}. */
  @Command(
      name = "acquire",
      header = "Acquire a lease and print its fencing token.",
      description =
          "The lease is not renewed automatically: use 'stele lease renew', or run a"
              + " command with 'stele lease hold'. Without NAME, the store generates one.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele lease acquire controllers/scheduler --holder scheduler-2 --ttl 30s",
        "  stele lease acquire controllers/scheduler --holder scheduler-2 --ttl 30s --wait 5m",
        "  token=$(stele lease acquire jobs/nightly --ttl 10m -o json | jq .token)"
      })
  public static final class LeaseAcquireCommand extends StoreCommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "0..1",
        defaultValue = "",
        description = "The lease's name, without lease/.")
    private String name = "";

    @Mixin private HoldingOptions holding = new HoldingOptions();

    private LeaseOptions options = LeaseOptions.ttl(java.time.Duration.ZERO);

    /** For this terminal. */
    public LeaseAcquireCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      options = holding.options();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseGrant grant = await(client.leases().grant(name, options));
      if (isJson()) {
        var document = Json.object().put("name", grant.lease().name());
        options.holder().ifPresent(holder -> document.put("holder", holder));
        print(
            document
                .put("token", grant.lease().token())
                .put("ttlMillis", grant.ttl().toMillis())
                .put("duplicate", grant.duplicate()));
      } else {
        print("token " + grant.lease().token() + " of " + grant.lease().name());
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele lease renew}. */
  @Command(
      name = "renew",
      header = "Renew a lease once.",
      description =
          "Count the new TTL from when you started this command. Fails with FENCED if"
              + " the lease is not held with this token; stop acting as its holder then.",
      footerHeading = "%nExample:%n",
      footer = "  stele lease renew controllers/scheduler --token 41")
  public static final class LeaseRenewCommand extends StoreCommand {
    @Mixin private TokenOption token = new TokenOption();

    private LeaseRef lease = new LeaseRef("", 1);

    /** For this terminal. */
    public LeaseRenewCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      lease = token.lease();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Duration ttl = await(client.leases().renew(lease));
      if (isJson()) {
        print(
            Json.object()
                .put("name", lease.name())
                .put("token", lease.token())
                .put("ttlMillis", ttl.toMillis()));
      } else {
        print("renewed for " + Durations.show(ttl));
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele lease release}. */
  @Command(
      name = "release",
      header = "Release a lease.",
      description =
          "Facts that are bound to it are deleted or updated in the same revision, as"
              + " their kinds specify.",
      footerHeading = "%nExample:%n",
      footer = "  stele lease release controllers/scheduler --token 41")
  public static final class LeaseReleaseCommand extends StoreCommand {
    @Mixin private TokenOption token = new TokenOption();

    private LeaseRef lease = new LeaseRef("", 1);

    /** For this terminal. */
    public LeaseReleaseCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      lease = token.lease();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseChange change = await(client.leases().release(lease));
      if (isJson()) {
        print(
            Json.object()
                .put("revision", change.revision())
                .put("key", "lease/" + lease.name())
                .put("duplicate", change.duplicate()));
      } else {
        print("revision " + change.revision());
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele lease handover}. */
  @Command(
      name = "handover",
      header = "Transfer a lease to another holder, with a new fencing token.",
      description =
          "Prints the new token. The new holder gets a full TTL, bound facts stay"
              + " bound, and the old token is fenced.",
      footerHeading = "%nExample:%n",
      footer = "  stele lease handover controllers/scheduler --token 41 --to scheduler-3")
  public static final class LeaseHandoverCommand extends StoreCommand {
    @Mixin private TokenOption token = new TokenOption();

    @Option(
        names = "--to",
        paramLabel = "HOLDER",
        required = true,
        description = "The next holder's name.")
    private String to = "";

    private LeaseRef lease = new LeaseRef("", 1);

    /** For this terminal. */
    public LeaseHandoverCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      lease = token.lease();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseChange change = await(client.leases().handOver(lease, to));
      if (isJson()) {
        print(
            Json.object()
                .put("name", lease.name())
                .put("holder", to)
                .put("token", change.lease().token())
                .put("duplicate", change.duplicate()));
      } else {
        print("token " + change.lease().token() + " of " + lease.name());
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele lease hold}. */
  @Command(
      name = "hold",
      header = "Run a command while holding a lease.",
      description = {
        "Acquires the lease, runs COMMAND while renewing it, and releases it when COMMAND"
            + " exits. COMMAND gets the lease's name in STELE_LEASE and its fencing token in"
            + " STELE_TOKEN.",
        "",
        "COMMAND runs in its own process group. If the lease cannot be renewed, the group"
            + " gets SIGTERM shortly before the lease expires, and SIGKILL when it does. It"
            + " gets SIGKILL immediately if this program is killed or the lease is fenced. A"
            + " watchdog in a separate session enforces this, even while this program is"
            + " suspended. Processes that COMMAND leaves in its group are killed too. SIGINT"
            + " and SIGTERM are passed to COMMAND, which has 10 s to exit; then the lease is"
            + " released. HUP, QUIT, USR1, USR2, ALRM, WINCH and open file descriptors are"
            + " passed on too.",
        "",
        "Processes that COMMAND starts with sudo are killed with 'sudo -n kill'. If that"
            + " is not allowed, they can be asked to stop but not forced to, and a warning is"
            + " printed; use 'sudo stele lease hold' instead. Work that runs elsewhere (in a"
            + " container, over ssh, as a service) is not stopped.",
        "",
        "A paused machine can still resume after the lease has expired. Guard writes that"
            + " must not happen twice with --guard $STELE_LEASE:$STELE_TOKEN.",
        "",
        "Exits with COMMAND's code (128 plus the signal number if it was killed), or with"
            + " 1 if the lease is held by another holder or was lost, even if COMMAND then"
            + " exited on request."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele lease hold controllers/scheduler --ttl 10s --wait 1h -- ./scheduler --verbose",
        "  stele lease hold jobs/nightly --ttl 30s -- sh -c 'stele put desired/prod/web --replicas 5"
            + " --guard $STELE_LEASE:$STELE_TOKEN'"
      })
  public static final class LeaseHoldCommand extends HoldingCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "The lease's name, without lease/.")
    private String name = "";

    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "COMMAND",
        description = "The command to run, after --.")
    private List<String> command = new ArrayList<>();

    @Mixin private HoldingOptions holding = new HoldingOptions();

    private LeaseOptions options = LeaseOptions.ttl(Duration.ZERO);

    /** For this terminal. */
    public LeaseHoldCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      options = holding.options();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseHandle lease = await(client.leases().acquire(name, options));
      return runUnder(new Holding(lease, Map.of(), lease::release), command);
    }
  }

  /** {@code stele lease list}. */
  @Command(
      name = "list",
      header = "List the leases that are held.",
      description = "Lists in name order, up to --limit.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele lease list", "  stele lease list controllers/ -o json"})
  public static final class LeaseListCommand extends StoreCommand {
    private static final int PAGE = 1_000;

    @Parameters(
        paramLabel = "PREFIX",
        arity = "0..1",
        defaultValue = "",
        description = "A prefix of the lease names (default: all).")
    private String prefix = "";

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "100000",
        description = "The maximum number to list (default: 100000).")
    private int limit = 100_000;

    /** For this terminal. */
    public LeaseListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (limit < 1) {
        throw CliException.badInput("--limit", "must be at least 1, but is " + limit);
      }
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      List<LeaseInfo> leases = new ArrayList<>();
      LeasePage page;
      do {
        String after = leases.isEmpty() ? "" : leases.get(leases.size() - 1).lease().name();
        int asked = Math.min(PAGE, limit - leases.size());
        page = await(client.leases().list(prefix, asked, after));
        leases.addAll(page.leases());
      } while (page.more() && !page.leases().isEmpty() && leases.size() < limit);
      if (isJson()) {
        ObjectNode document = Json.object().put("revision", page.info().revision());
        ArrayNode list = document.putArray("leases");
        leases.forEach(lease -> list.add(LeaseJson.of(lease)));
        print(document.put("more", page.more()));
      } else {
        show(leases, page.more());
      }
      return ExitCode.OK;
    }

    private void show(List<LeaseInfo> leases, boolean more) {
      Table table = new Table("NAME", "HOLDER", "TOKEN", "TTL", "REMAINING", "BOUND", "WAITERS");
      for (LeaseInfo lease : leases) {
        table.row(
            lease.lease().name(),
            lease.holder(),
            lease.lease().token(),
            Durations.show(lease.ttl()),
            Durations.show(lease.remaining()),
            lease.boundFacts(),
            lease.waiters());
      }
      terminal().out().print(table.text());
      print(
          leases.size() + (leases.size() == 1 ? " lease" : " leases") + (more ? ", and more" : ""));
    }
  }

  /** {@code stele lease show}. */
  @Command(
      name = "show",
      header = "Show who holds a lease.",
      description = "Exits with code 1 if the lease is not held.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele lease show controllers/scheduler",
        "  stele lease show controllers/scheduler -o json"
      })
  public static final class LeaseShowCommand extends StoreCommand {
    @Parameters(paramLabel = "NAME", description = "The lease's name, without lease/.")
    private String name = "";

    /** For this terminal. */
    public LeaseShowCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseInfo lease =
          await(client.leases().get(name))
              .orElseThrow(
                  () ->
                      new CliException(Reason.NOT_FOUND, "lease/" + name + " is not held", "name"));
      if (isJson()) {
        print(LeaseJson.of(lease));
        return ExitCode.OK;
      }
      print("lease/" + Printable.of(lease.lease().name()));
      print("  holder       " + Printable.of(lease.holder()));
      print("  token        " + lease.lease().token());
      print("  ttl          " + Durations.show(lease.ttl()));
      print("  remaining    " + Durations.show(lease.remaining()));
      print("  bound facts  " + lease.boundFacts());
      print("  waiters      " + lease.waiters());
      if (lease.metadata().length > 0) {
        print(
            "  metadata     " + Printable.of(new String(lease.metadata(), StandardCharsets.UTF_8)));
      }
      return ExitCode.OK;
    }
  }

  /** The JSON shape of a lease. Names and order are a contract. */
  static final class LeaseJson {
    private LeaseJson() {}

    static ObjectNode of(LeaseInfo lease) {
      return Json.object()
          .put("name", lease.lease().name())
          .put("holder", lease.holder())
          .put("token", lease.lease().token())
          .put("ttlMillis", lease.ttl().toMillis())
          .put("remainingMillis", lease.remaining().toMillis())
          .put("boundFacts", lease.boundFacts())
          .put("waiters", lease.waiters());
    }
  }

  /** How a lease is to be held. */
  static final class HoldingOptions {
    @Option(
        names = "--ttl",
        paramLabel = "DURATION",
        required = true,
        description = "How long the lease lasts without a renewal, 500ms to 24h.")
    private Duration ttl = Duration.ZERO;

    @Option(
        names = "--holder",
        paramLabel = "NAME",
        description = "The holder's name (default: host, process id and a random number).")
    private @Nullable String holder;

    @Option(
        names = "--wait",
        paramLabel = "DURATION",
        defaultValue = "0s",
        description = "How long to queue for the lease if it is held (default: do not wait).")
    private Duration wait = Duration.ZERO;

    @Option(
        names = "--metadata",
        paramLabel = "TEXT",
        defaultValue = "",
        description = "Up to 1 KiB of data to store with the lease.")
    private String metadata = "";

    LeaseOptions options() {
      if (wait.compareTo(LeaseOptions.MAX_DURATION) > 0) {
        throw CliException.badInput(
            "--wait", "must be at most " + LeaseOptions.MAX_DURATION.toDays() + " days");
      }
      if (ttl.compareTo(LeaseOptions.MAX_DURATION) > 0) {
        throw CliException.badInput("--ttl", "must be between 500ms and 24h");
      }
      LeaseOptions options =
          LeaseOptions.ttl(ttl)
              .waitingUpTo(wait)
              .metadata(metadata.getBytes(StandardCharsets.UTF_8));
      return holder == null ? options : options.holder(holder);
    }
  }

  /** A lease at one holding of it. */
  static final class TokenOption {
    @Parameters(paramLabel = "NAME", description = "The lease's name, without lease/.")
    private String name = "";

    @Option(
        names = "--token",
        paramLabel = "T",
        required = true,
        description = "The lease's fencing token.")
    private long token;

    LeaseRef lease() {
      if (token < 1) {
        throw CliException.badInput(
            "--token", "a fencing token must be at least 1, but is " + token);
      }
      return new LeaseRef(name, token);
    }
  }
}
