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
    header = "Named locks that one holder has at a time.",
    description = {
      "A lease is held under a token, which grows with each holder. It ends when it is released, or"
          + " when nobody has renewed it for its TTL. Writes that carry the token (--guard) are refused"
          + " once somebody else has the lease, and that alone is what safety comes from: a holder"
          + " that was paused can't know that its time is over."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class LeaseCommand {

  /** {@code stele lease acquire}. */
  @Command(
      name = "acquire",
      header = "Acquire a lease and print its token.",
      description =
          "Nothing renews it afterwards but 'stele lease renew'. To run a command under a lease use"
              + " 'stele lease hold'. Without a NAME the store chooses one.",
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
        description = "The lease, without the kind.")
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
          "The TTL counts from some moment after this command began. Refused as FENCED when the lease"
              + " is not held with this token: then stop acting.",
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
          "What is bound to it is deleted, or marked, as the policy of its kind says, in the same"
              + " revision.",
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
      header = "Give a lease to another holder, under a new token.",
      description =
          "Prints the token, for the next holder to renew with, who has the whole TTL for that. What"
              + " is bound to the lease stays bound. The old token is fenced from then on.",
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
      header = "Run a command while a lease is held.",
      description = {
        "Acquires the lease, runs COMMAND, renews the lease meanwhile, and releases it when COMMAND"
            + " has ended. COMMAND finds the lease's name in STELE_LEASE and its token in"
            + " STELE_TOKEN.",
        "",
        "COMMAND runs in a process group of its own, which is ended as a whole when the lease can't"
            + " be renewed: by SIGTERM shortly before its time is over, by SIGKILL then; at once by"
            + " SIGKILL when this program is killed, and when somebody else has the lease. A watchdog"
            + " in a session of its own sees to that, even while this program is stopped. What"
            + " COMMAND leaves behind in its group is ended as well. SIGINT and SIGTERM are passed"
            + " to COMMAND, which has 10 s to exit; then the lease is released. HUP, QUIT, USR1,"
            + " USR2, ALRM, WINCH and open file descriptors are passed on too.",
        "",
        "What COMMAND runs by sudo is ended by 'sudo -n kill'. Where that is not allowed it is asked"
            + " to end, but can't be forced to, and this says so: let 'sudo stele lease hold' run all"
            + " of it. What runs elsewhere (in containers, over ssh, as a service) is not ended.",
        "",
        "A machine that is paused as a whole can still wake a moment too late: let COMMAND write"
            + " under --guard $STELE_LEASE:$STELE_TOKEN what must not be written twice.",
        "",
        "Exit code: COMMAND's (128 and the signal that ended it); 1 when the lease is held by"
            + " somebody else or was lost, also when COMMAND was only asked to end because of that."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele lease hold controllers/scheduler --ttl 10s --wait 1h -- ./scheduler --verbose",
        "  stele lease hold jobs/nightly --ttl 30s -- sh -c 'stele put desired/prod/web --replicas 5"
            + " --guard $STELE_LEASE:$STELE_TOKEN'"
      })
  public static final class LeaseHoldCommand extends HoldingCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "The lease, without the kind.")
    private String name = "";

    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "COMMAND",
        description = "What to run, behind --.")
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
      description =
          "In the order of their names. All pages are read unless --limit says otherwise.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele lease list", "  stele lease list controllers/ -o json"})
  public static final class LeaseListCommand extends StoreCommand {
    private static final int PAGE = 1_000;

    @Parameters(
        paramLabel = "PREFIX",
        arity = "0..1",
        defaultValue = "",
        description = "What their names begin with (default: all).")
    private String prefix = "";

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "100000",
        description = "At most so many (default: 100000).")
    private int limit = 100_000;

    /** For this terminal. */
    public LeaseListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (limit < 1) {
        throw CliException.badInput("--limit", limit + " is less than 1");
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
      description = "Exit code 1 when nobody does.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele lease show controllers/scheduler",
        "  stele lease show controllers/scheduler -o json"
      })
  public static final class LeaseShowCommand extends StoreCommand {
    @Parameters(paramLabel = "NAME", description = "The lease, without the kind.")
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
                  () -> new CliException(Reason.NOT_FOUND, "nobody holds lease/" + name, "name"));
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
        description = "How long it lives without a renewal, 500ms to 24h.")
    private Duration ttl = Duration.ZERO;

    @Option(
        names = "--holder",
        paramLabel = "NAME",
        description =
            "Who holds it, for people and for hand-overs (default: host, process and a random"
                + " number).")
    private @Nullable String holder;

    @Option(
        names = "--wait",
        paramLabel = "DURATION",
        defaultValue = "0s",
        description =
            "How long to wait while somebody else has it, in order (default: not at all).")
    private Duration wait = Duration.ZERO;

    @Option(
        names = "--metadata",
        paramLabel = "TEXT",
        defaultValue = "",
        description = "Up to 1 KiB for whoever reads the lease.")
    private String metadata = "";

    LeaseOptions options() {
      if (wait.compareTo(LeaseOptions.MAX_DURATION) > 0) {
        throw CliException.badInput(
            "--wait", "longer than " + LeaseOptions.MAX_DURATION.toDays() + " days");
      }
      if (ttl.compareTo(LeaseOptions.MAX_DURATION) > 0) {
        throw CliException.badInput("--ttl", "500ms to 24h is allowed");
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
    @Parameters(paramLabel = "NAME", description = "The lease, without the kind.")
    private String name = "";

    @Option(
        names = "--token",
        paramLabel = "T",
        required = true,
        description = "The token that it is held under.")
    private long token;

    LeaseRef lease() {
      if (token < 1) {
        throw CliException.badInput("--token", token + " is none: tokens begin at 1");
      }
      return new LeaseRef(name, token);
    }
  }
}
