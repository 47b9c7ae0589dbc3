// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static dev.stele.bench.BenchCommand.ReportLines.line;
import static dev.stele.bench.BenchCommand.ReportLines.rounded;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.bench.BenchCommand.LoadCommandOptions;
import dev.stele.bench.BenchCommand.LoadProgress;
import dev.stele.bench.load.LoadRun.LoadOptions;
import dev.stele.bench.load.LoadRun.LoadOptions.Operation;
import dev.stele.bench.load.LoadRun.LoadReport;
import dev.stele.bench.load.LoadRun.LoadReport.Latency;
import dev.stele.bench.load.LoadRun.LoadReport.Verification;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand.StoreOptions;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.client.StoreClient;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stele bench put} and {@code get}. */
public final class BenchLoadCommands {
  private BenchLoadCommands() {}

  /** Runs a load and prints its report. */
  abstract static class LoadCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin private OutputOption output = new OutputOption();

    @Mixin private StoreOptions store = new StoreOptions();

    @Mixin private LoadCommandOptions load = new LoadCommandOptions();

    LoadCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    /** The load to run, from the common options. */
    abstract LoadOptions options(LoadCommandOptions common);

    @Override
    public final Integer call() throws Exception {
      LoadOptions options = options(load);
      List<StoreClient> clients = LoadClients.open(load.connections(), () -> store.open(terminal));
      ScheduledExecutorService timer =
          Executors.newSingleThreadScheduledExecutor(task -> new Thread(task, "bench-timer"));
      try {
        List<Driver> drivers =
            clients.stream().map(client -> (Driver) new SteleDriver(List.of(client), "")).toList();
        long name = new SecureRandom().nextLong();
        LoadRun run = new LoadRun(options, drivers, timer, System::nanoTime, name);
        LoadReport report = report(run);
        terminal.out().print(text(report));
        terminal.out().flush();
        if (!load.keep()) {
          cleanUp(run);
        }
        return code(report);
      } finally {
        timer.shutdownNow();
        clients.forEach(StoreClient::close);
      }
    }

    private LoadReport report(LoadRun run) throws InterruptedException {
      LoadProgress progress = new LoadProgress(terminal);
      try {
        return run.run(progress::show);
      } catch (IOException late) {
        throw CliException.unavailable(String.valueOf(late.getMessage()));
      } finally {
        progress.end();
      }
    }

    private String text(LoadReport report) {
      return output.isJson() ? Json.write(LoadText.json(report)) + "\n" : LoadText.table(report);
    }

    /** Deletes what the load wrote. If that fails, it is a warning and no error. */
    private void cleanUp(LoadRun run) throws InterruptedException {
      String why = "the store did not respond";
      try {
        if (run.cleanUp() == 0) {
          return;
        }
      } catch (IOException late) {
        why = String.valueOf(late.getMessage());
      }
      terminal
          .err()
          .println(
              "stele: facts that this command wrote under "
                  + load.prefix()
                  + " may remain: "
                  + why);
    }

    private static int code(LoadReport report) {
      LoadReport.Verification verification = report.verification();
      if (verification != null && !verification.holds()) {
        return ExitCode.REFUSED;
      }
      return report.operations() == 0 ? ExitCode.UNAVAILABLE : ExitCode.OK;
    }
  }

  /** {@code stele bench put}. */
  @Command(
      name = "put",
      header = "Measure write throughput and latency.",
      description = {
        "Continues through failovers, and reports the longest write stall. With --verify,"
            + " reads every key's history at the end, and exits with code 1 unless it has every"
            + " acknowledged write exactly once and no rejected write."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele bench put --clients 512 --connections 4 --duration 30s",
        "  stele bench put --clients 64 --verify -o json",
        "  stele bench put --rate 2000 --clients 256"
      })
  public static final class BenchPutCommand extends LoadCommand {
    @Option(
        names = "--verify",
        description = "Verify every write against its key's history at the end.")
    private boolean verify;

    /** For this terminal. */
    public BenchPutCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    LoadOptions options(LoadCommandOptions common) {
      return common.options(Operation.PUT, verify);
    }
  }

  /** {@code stele bench get}. */
  @Command(
      name = "get",
      header = "Measure read throughput and latency.",
      description = "Writes the keys first, then reads them.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele bench get --clients 512 --connections 4 --duration 30s",
        "  stele bench get --clients 64 --local"
      })
  public static final class BenchGetCommand extends LoadCommand {
    @Option(names = "--local", description = "Use local reads instead of linearizable ones.")
    private boolean local;

    /** For this terminal. */
    public BenchGetCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    LoadOptions options(LoadCommandOptions common) {
      return common.options(local ? Operation.LOCAL_GET : Operation.GET, false);
    }
  }

  /** The report of a load run, as a table and as JSON. */
  public static final class LoadText {
    private LoadText() {}

    static ObjectNode json(LoadReport report) {
      LoadOptions options = report.options();
      Latency latency = report.latency();
      ObjectNode document =
          Json.object()
              .put("operation", name(options))
              .put("clients", options.clients())
              .put("connections", report.connections())
              .put("keys", options.keys())
              .put("valueBytes", options.valueBytes())
              .put("seconds", rounded(report.seconds()))
              .put("operations", report.operations())
              .put("opsPerSecond", rounded(report.opsPerSecond()));
      if (options.rate() > 0) {
        document.put("rate", options.rate());
      }
      document
          .putObject("latencyMicros")
          .put("p50", latency.p50Micros())
          .put("p90", latency.p90Micros())
          .put("p99", latency.p99Micros())
          .put("p999", latency.p999Micros())
          .put("max", latency.maxMicros())
          .put("mean", rounded(latency.meanMicros()));
      ObjectNode errors = document.putObject("errors");
      report.errors().forEach(errors::put);
      document.put("unknown", report.unknown()).put("longestGapMillis", report.longestGapMillis());
      Verification verification = report.verification();
      if (verification != null) {
        document.set("verification", json(verification));
      }
      return document;
    }

    private static ObjectNode json(Verification verification) {
      ObjectNode document =
          Json.object()
              .put("holds", verification.holds())
              .put("keys", verification.keys())
              .put("acknowledged", verification.acknowledged())
              .put("unknownDone", verification.unknownDone())
              .put("unknownNotDone", verification.unknownNotDone())
              .put("lost", verification.lost())
              .put("twice", verification.twice())
              .put("phantoms", verification.phantoms())
              .put("wentBack", verification.wentBack())
              .put("foreign", verification.foreign())
              .put("unread", verification.unread());
      ArrayNode examples = document.putArray("examples");
      verification.examples().forEach(examples::add);
      return document;
    }

    static String table(LoadReport report) {
      LoadOptions options = report.options();
      Latency latency = report.latency();
      StringBuilder text = new StringBuilder();
      line(
          text,
          "%s: %,d clients, %d connections, %,d keys, documents of %,d bytes, %.1f s",
          name(options),
          options.clients(),
          report.connections(),
          options.keys(),
          options.valueBytes(),
          report.seconds());
      line(text, "  operations   %,d, %,.0f/s", report.operations(), report.opsPerSecond());
      if (options.rate() > 0) {
        line(text, "  target rate  %,d/s; latency counts from the scheduled time", options.rate());
      }
      line(
          text,
          "  latency      p50 %s, p90 %s, p99 %s, p99.9 %s, max %s",
          millis(latency.p50Micros()),
          millis(latency.p90Micros()),
          millis(latency.p99Micros()),
          millis(latency.p999Micros()),
          millis(latency.maxMicros()));
      line(text, "  longest gap  %,d ms without a success", report.longestGapMillis());
      line(text, "  errors       %s", report.errors().isEmpty() ? "none" : report.errors());
      line(text, "  unknown      %,d outcomes", report.unknown());
      Verification verification = report.verification();
      if (verification != null) {
        line(text, "  verified     %s", sentence(verification));
        verification.examples().forEach(example -> line(text, "               %s", example));
      }
      return text.toString();
    }

    private static String sentence(Verification found) {
      if (found.holds()) {
        return String.format(
            Locale.ROOT,
            "%,d acknowledged writes of %,d keys, each there exactly once; of %,d unknown ones %,d"
                + " once, %,d never",
            found.acknowledged(),
            found.keys(),
            found.unknownDone() + found.unknownNotDone(),
            found.unknownDone(),
            found.unknownNotDone());
      }
      return String.format(
          Locale.ROOT,
          "FAILED: of %,d keys %d lost, %d twice, %d phantoms, %d went back, %d written by"
              + " others, %d unread",
          found.keys(),
          found.lost(),
          found.twice(),
          found.phantoms(),
          found.wentBack(),
          found.foreign(),
          found.unread());
    }

    public static String millis(long micros) {
      return String.format(Locale.ROOT, micros < 10_000 ? "%.2f ms" : "%,.0f ms", micros / 1e3);
    }

    private static String name(LoadOptions options) {
      return options.operation() == Operation.PUT ? "put" : "get";
    }
  }
}
