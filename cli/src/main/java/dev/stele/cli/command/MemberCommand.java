// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.Converters.UnsignedArgument;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.cli.output.Table.Printable;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseRef;
import dev.stele.client.MemberInfo;
import dev.stele.client.MemberPage;
import dev.stele.client.MemberQuery;
import dev.stele.client.MemberReport;
import dev.stele.client.ReportOutcome;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.kind.Member;
import dev.stele.client.kind.Member.Health;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.UseDefaultConverter;

/** {@code stele member}. */
@Command(
    name = "member",
    header = "Register and discover members.",
    description = {
      "A member is the fact member/NAME, bound to the lease member/NAME. When the"
          + " lease ends, the member is marked lost, its endpoints are deleted, and its"
          + " claims become idle or retired, all in one revision. Registering again"
          + " atomically replaces the previous incarnation."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class MemberCommand {

  /** {@code stele member report}. */
  @Command(
      name = "report",
      header = "Report a member's health, capacity and labels.",
      description = {
        "The report is written only if the health or labels changed, or a capacity"
            + " changed by more than the threshold. Omitted options keep their values;"
            + " --capacity and --label replace the whole set.",
        "Exits with code 1 if this registration has ended or the report was rate" + " limited."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele member report rack1/node7 --token 41 --capacity slots=3 --capacity memoryBytes=8000000000",
        "  stele member report rack1/node7 --token 41 --health degraded"
      })
  public static final class MemberReportCommand extends ReportingCommand {
    @Mixin private MemberOptions said = new MemberOptions();

    /** For this terminal. */
    public MemberReportCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    MemberReport report(IncarnationOption life) {
      MemberReport report =
          new MemberReport(life.lease(), said.health(), said.capacity(), said.labels());
      if (report.health().isEmpty() && report.capacity().isEmpty() && report.labels().isEmpty()) {
        throw CliException.badInput(
            "--health", "specify at least one of --health, --capacity and --label");
      }
      return report;
    }
  }

  /** {@code stele member drain}. */
  @Command(
      name = "drain",
      header = "Drain a member, so that it gets no new claims.",
      description =
          "Its health becomes draining, and it keeps its claims. Undo this with 'stele"
              + " member report --health healthy'.",
      footerHeading = "%nExample:%n",
      footer = "  stele member drain rack1/node7 --token 41")
  public static final class MemberDrainCommand extends ReportingCommand {
    /** For this terminal. */
    public MemberDrainCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    MemberReport report(IncarnationOption life) {
      return new MemberReport(
          life.lease(), Optional.of(Health.DRAINING), Optional.empty(), Optional.empty());
    }
  }

  /** {@code stele member deregister}. */
  @Command(
      name = "deregister",
      header = "Deregister a member.",
      description =
          "Deletes the member and its endpoints in one revision. Its claims become idle"
              + " or retired, as their pools specify, and its process loses the lease.",
      footerHeading = "%nExample:%n",
      footer = "  stele member deregister rack1/node7 --token 41")
  public static final class MemberDeregisterCommand extends StoreCommand {
    @Mixin private IncarnationOption life = new IncarnationOption();

    private LeaseRef lease = new LeaseRef("", 1);

    /** For this terminal. */
    public MemberDeregisterCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      lease = life.lease();
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      LeaseChange change = await(client.members().deregister(lease));
      if (isJson()) {
        print(
            Json.object()
                .put("revision", change.revision())
                .put("key", "member/" + life.name())
                .put("duplicate", change.duplicate()));
      } else {
        print("revision " + change.revision());
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele member list}. */
  @Command(
      name = "list",
      header = "List members, including lost ones.",
      description = {"Lists in name order, up to --limit. A member without a TOKEN is lost."},
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele member list",
        "  stele member list rack1/ --label zone=b --label ssd",
        "  stele member list --health degraded,lost -o json"
      })
  public static final class MemberListCommand extends StoreCommand {
    private static final int PAGE = 1_000;

    @Parameters(
        paramLabel = "PREFIX",
        arity = "0..1",
        defaultValue = "",
        description = "A prefix of the member names (default: all).")
    private String prefix = "";

    @Mixin private MemberFilter filter = new MemberFilter();

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "100000",
        description = "The maximum number to list (default: 100000).")
    private int limit = 100_000;

    private MemberQuery query = MemberQuery.all();

    /** For this terminal. */
    public MemberListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (limit < 1) {
        throw CliException.badInput("--limit", "must be at least 1, but is " + limit);
      }
      query = filter.query(prefix, filter.health());
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      List<MemberInfo> members = new ArrayList<>();
      String after = "";
      MemberPage page;
      do {
        int asked = Math.min(PAGE, limit - members.size());
        page =
            await(
                client
                    .members()
                    .list(
                        new MemberQuery(
                            query.prefix(), query.labels(), query.health(), asked, after)));
        members.addAll(page.members());
        after = page.last();
      } while (page.more() && members.size() < limit);
      if (isJson()) {
        ObjectNode document = Json.object().put("revision", page.revision());
        MemberView.addTo(document.putArray("members"), members);
        print(document.put("more", page.more()));
      } else {
        terminal().out().print(MemberView.table(members));
        String count = members.size() + (members.size() == 1 ? " member" : " members");
        print(count + " at revision " + page.revision() + (page.more() ? ", and more" : ""));
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele member show}. */
  @Command(
      name = "show",
      header = "Show a member.",
      description = "Exits with code 1 if the member does not exist. A lost member is shown.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele member show rack1/node7", "  stele member show rack1/node7 -o json"})
  public static final class MemberShowCommand extends StoreCommand {
    @Parameters(paramLabel = "NAME", description = "The member's name, without member/.")
    private String name = "";

    /** For this terminal. */
    public MemberShowCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Fact<Member> fact =
          await(client.facts().get(Keys.member(name)))
              .fact()
              .orElseThrow(
                  () ->
                      new CliException(
                          Reason.NOT_FOUND, "member/" + name + " does not exist", "name"));
      if (isJson()) {
        print(MemberView.json(new MemberInfo(name, fact.body(), fact.modRevision(), fact.lease())));
        return ExitCode.OK;
      }
      Member member = fact.body();
      print("member/" + Printable.of(name));
      print("  address      " + Printable.of(member.address()));
      print("  health       " + MemberView.health(member));
      print("  incarnation  " + Long.toUnsignedString(member.incarnation()));
      print("  capacity     " + shown(member.capacity(), Long::toUnsignedString));
      print("  labels       " + shown(member.labels(), Function.identity()));
      print("  lease        " + fact.lease().map(l -> l.name() + ":" + l.token()).orElse("-"));
      print("  revision     " + fact.modRevision());
      return ExitCode.OK;
    }

    private static <T> String shown(java.util.Map<String, T> map, Function<T, String> text) {
      return Printable.of(MemberView.pairs(map, text));
    }
  }

  /** A command that reports a member's health. */
  abstract static class ReportingCommand extends StoreCommand {
    @Mixin private IncarnationOption life = new IncarnationOption();

    private MemberReport report =
        MemberReport.capacity(new dev.stele.client.LeaseRef("", 1), java.util.Map.of());

    ReportingCommand(Terminal terminal) {
      super(terminal);
    }

    /** What is to be said. */
    abstract MemberReport report(IncarnationOption life);

    @Override
    protected final void prepare() {
      report = report(life);
    }

    @Override
    protected final int run(StoreClient client) throws Exception {
      ReportOutcome outcome = await(client.members().report(List.of(report))).get(0);
      if (outcome instanceof ReportOutcome.Written written) {
        show("WRITTEN", written.revision(), "revision " + written.revision());
      } else if (outcome instanceof ReportOutcome.Unchanged) {
        show("UNCHANGED", 0, "unchanged: the change is below the reporting threshold");
      } else {
        throw failure(outcome);
      }
      return ExitCode.OK;
    }

    private void show(String outcome, long revision, String text) {
      if (!isJson()) {
        print(text);
        return;
      }
      ObjectNode document = Json.object().put("name", life.name()).put("outcome", outcome);
      print(revision == 0 ? document : document.put("revision", revision));
    }

    private static RuntimeException failure(ReportOutcome outcome) {
      if (outcome instanceof ReportOutcome.Deferred deferred) {
        String after = Durations.show(deferred.after());
        return new CliException(
            Reason.OVER_BUDGET, "the report was rate limited: retry after " + after, null);
      }
      if (outcome instanceof ReportOutcome.Lost lost) {
        return new CliException(Reason.FENCED, lost.message(), null);
      }
      if (outcome instanceof ReportOutcome.Refused refused) {
        return new CliException(Reason.INVALID_FIELD, refused.message(), null);
      }
      String message =
          outcome instanceof ReportOutcome.Unknown unknown ? unknown.message() : outcome.toString();
      return new OutcomeUnknownException(message, null);
    }
  }

  /** Members for people and for programs. The names and the order of the latter are a contract. */
  static final class MemberView {
    private MemberView() {}

    static ObjectNode json(MemberInfo info) {
      Member member = info.member();
      ObjectNode node = Json.object().put("name", info.name()).put("address", member.address());
      node.set("incarnation", Json.unsigned(member.incarnation()));
      node.put("health", member.health().name());
      ObjectNode capacity = node.putObject("capacity");
      new TreeMap<>(member.capacity())
          .forEach((name, value) -> capacity.set(name, Json.unsigned(value)));
      ObjectNode labels = node.putObject("labels");
      new TreeMap<>(member.labels()).forEach(labels::put);
      node.put("revision", info.modRevision());
      info.lease().ifPresent(lease -> node.set("lease", json(lease)));
      return node;
    }

    static ObjectNode json(LeaseRef lease) {
      return Json.object().put("name", lease.name()).put("token", lease.token());
    }

    static void addTo(ArrayNode list, List<MemberInfo> members) {
      members.forEach(member -> list.add(json(member)));
    }

    static String table(List<MemberInfo> members) {
      Table table =
          new Table(
              "NAME",
              "ADDRESS",
              "HEALTH",
              "INCARNATION",
              "TOKEN",
              "REVISION",
              "CAPACITY",
              "LABELS");
      for (MemberInfo info : members) {
        Member member = info.member();
        table.row(
            info.name(),
            member.address(),
            health(member),
            Long.toUnsignedString(member.incarnation()),
            info.lease().map(lease -> String.valueOf(lease.token())).orElse("-"),
            info.modRevision(),
            pairs(member.capacity(), Long::toUnsignedString),
            pairs(member.labels(), Function.identity()));
      }
      return table.text();
    }

    static String health(Member member) {
      return member.health().name().toLowerCase(Locale.ROOT);
    }

    /** {@code a=1,b=2} in the order of names, or a dash. */
    static <T> String pairs(Map<String, T> map, Function<T, String> text) {
      return map.isEmpty()
          ? "-"
          : new TreeMap<>(map)
              .entrySet().stream()
                  .map(entry -> entry.getKey() + "=" + text.apply(entry.getValue()))
                  .collect(Collectors.joining(","));
    }
  }

  /** Which members. */
  static final class MemberFilter {
    private static final int MAX_LABELS = 16;

    @Option(
        names = "--label",
        paramLabel = "NAME[=VALUE]",
        description =
            "Only members with this label; without VALUE, any value matches. Up to 16,"
                + " which must all match.")
    private List<String> labels = new ArrayList<>();

    @Option(
        names = "--health",
        paramLabel = "HEALTH",
        split = ",",
        description = "Only members with one of these: unknown, healthy, degraded, draining, lost.")
    private List<HealthArgument> health = new ArrayList<>();

    boolean hasLabels() {
      return !labels.isEmpty();
    }

    /** Those that were named; none when no option did. */
    Set<Health> health() {
      return health.stream().map(HealthArgument::health).collect(Collectors.toUnmodifiableSet());
    }

    /** All that match, from the first name on. */
    MemberQuery query(String prefix, Set<Health> fare) {
      Map<String, Optional<String>> wanted = new LinkedHashMap<>();
      for (String label : labels) {
        int equals = label.indexOf('=');
        String name = equals < 0 ? label : label.substring(0, equals);
        if (name.isEmpty()) {
          throw CliException.badInput("--label", "'" + label + "' has no name");
        }
        Optional<String> value =
            equals < 0 ? Optional.empty() : Optional.of(label.substring(equals + 1));
        if (wanted.put(name, value) != null) {
          throw CliException.badInput("--label", name + " is given twice");
        }
      }
      if (wanted.size() > MAX_LABELS) {
        throw CliException.badInput("--label", "at most " + MAX_LABELS + " labels are allowed");
      }
      return new MemberQuery(prefix, wanted, fare, 0, "");
    }
  }

  /** What a member reports. */
  static final class MemberOptions {
    @Option(
        names = "--health",
        paramLabel = "HEALTH",
        description = "One of unknown, healthy, degraded, draining.")
    private @Nullable HealthArgument health;

    @Option(
        names = "--capacity",
        paramLabel = "NAME=N",
        converter = {UseDefaultConverter.class, UnsignedArgument.class},
        description = "An available capacity, such as slots=8. May be repeated.")
    private @Nullable Map<String, Long> capacity;

    @Option(
        names = "--label",
        paramLabel = "NAME=VALUE",
        description = "A label for lookups, such as zone=b. May be repeated.")
    private @Nullable Map<String, String> labels;

    Optional<Health> health() {
      return Optional.ofNullable(health).map(HealthArgument::said);
    }

    Optional<Map<String, Long>> capacity() {
      return Optional.ofNullable(capacity);
    }

    Optional<Map<String, String>> labels() {
      return Optional.ofNullable(labels);
    }
  }

  /** A member's health, as users write it. */
  enum HealthArgument {
    UNKNOWN(Health.UNKNOWN),
    HEALTHY(Health.HEALTHY),
    DEGRADED(Health.DEGRADED),
    DRAINING(Health.DRAINING),
    LOST(Health.LOST);

    private final Health health;

    HealthArgument(Health health) {
      this.health = health;
    }

    /** For a filter. */
    Health health() {
      return health;
    }

    /**
     * For a member's report.
     *
     * @throws CliException when that is nobody's to say
     */
    Health said() {
      if (this == LOST) {
        throw CliException.badInput(
            "--health", "lost cannot be reported: the store sets it when the lease ends");
      }
      return health;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** A member at one of its registrations. */
  static final class IncarnationOption {
    private static final String LEASES = "member/";

    @Parameters(paramLabel = "NAME", description = "The member's name, without member/.")
    private String name = "";

    @Option(
        names = "--token",
        paramLabel = "T",
        required = true,
        description = "The registration's fencing token, from STELE_TOKEN.")
    private long token;

    String name() {
      return name;
    }

    LeaseRef lease() {
      if (token < 1) {
        throw CliException.badInput(
            "--token", "a fencing token must be at least 1, but is " + token);
      }
      return new LeaseRef(LEASES + name, token);
    }
  }
}
