// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench;

import dev.stele.bench.compare.BenchCompareCommand;
import dev.stele.bench.growth.BenchGrowthCommand;
import dev.stele.bench.load.BenchLeaseCommand;
import dev.stele.bench.load.BenchLoadCommands.BenchGetCommand;
import dev.stele.bench.load.BenchLoadCommands.BenchPutCommand;
import dev.stele.bench.load.BenchLoadCommands.LoadText;
import dev.stele.bench.load.BenchMemberCommand;
import dev.stele.bench.load.BenchWatchCommand;
import dev.stele.bench.load.LoadRun.LoadOptions;
import dev.stele.bench.load.LoadRun.LoadOptions.Operation;
import dev.stele.bench.load.LoadRun.Progress;
import dev.stele.bench.load.WatchRun.WatchReport.Spread;
import dev.stele.cli.CliException;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Table.ProgressLine;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele bench}: a program of its own, which an installed Stele does not have. */
@Command(
    name = "bench",
    header = "Put a cluster under load and measure it.",
    description =
        "Puts and gets run in a closed loop: each client has one operation in flight, and"
            + " starts the next when it completes. With --rate, it starts each on a fixed"
            + " schedule.",
    synopsisSubcommandLabel = "COMMAND")
public final class BenchCommand {
  private BenchCommand() {}

  /** Runs one command and ends the process with its exit code. */
  public static void main(String[] args) {
    CommandRunner.main(args, BenchCommand::commands);
  }

  /** All subcommands. */
  public static CommandLine commands(Terminal terminal) {
    return CommandRunner.root()
        .addSubcommand(
            new CommandLine(new BenchCommand())
                .addSubcommand(new BenchPutCommand(terminal))
                .addSubcommand(new BenchGetCommand(terminal))
                .addSubcommand(new BenchWatchCommand(terminal))
                .addSubcommand(new BenchLeaseCommand(terminal))
                .addSubcommand(new BenchMemberCommand(terminal))
                .addSubcommand(new BenchCompareCommand(terminal))
                .addSubcommand(new BenchGrowthCommand(terminal)));
  }

  /** The options of all loads on a running cluster. */
  public static class SharedOptions {
    @Option(
        names = "--connections",
        paramLabel = "N",
        description = "The number of shared connections (default: 1; watches: 10).")
    private @Nullable Integer connections;

    @Option(
        names = {"--duration", "--for"},
        paramLabel = "DURATION",
        defaultValue = "10s",
        description = "The measurement time (default: 10s).")
    private Duration duration = Duration.ofSeconds(10);

    @Option(
        names = "--prefix",
        paramLabel = "PREFIX",
        description =
            "The key prefix (default: config/bench/; for leases and members, bench/). Puts,"
                + " gets and watches must stay under config/.")
    private @Nullable String prefix;

    public final Duration duration() {
      return duration;
    }

    /** The number of connections, or {@code otherwise} if none was given. */
    public final int connections(int otherwise, int max) {
      int asked = connections == null ? otherwise : connections;
      if (asked < 1 || asked > max) {
        throw CliException.badInput(
            "--connections", "must be between 1 and " + max + ", but is " + asked);
      }
      return asked;
    }

    public final String prefix(String otherwise) {
      return prefix == null ? otherwise : prefix;
    }
  }

  /** The options of loads that write facts. */
  public static class FactOptions extends SharedOptions {
    private static final String KIND = "config/";
    private static final String DEFAULT_PREFIX = "config/bench/";

    @Option(
        names = "--warmup",
        paramLabel = "DURATION",
        defaultValue = "3s",
        description = "The warm-up time, which is not measured (default: 3s).")
    private Duration warmup = Duration.ofSeconds(3);

    @Option(
        names = "--value-bytes",
        paramLabel = "N",
        defaultValue = "128",
        description = "The document size in bytes, at least 16 (watches: 8; default: 128).")
    private int valueBytes = 128;

    @Option(
        names = "--keys",
        paramLabel = "N",
        description = "The number of keys, up to 100000; at least one per client (default: 1000).")
    private @Nullable Integer keys;

    public final Duration warmup() {
      return warmup;
    }

    public final int valueBytes() {
      return valueBytes;
    }

    public final int keys(int otherwise) {
      return keys == null ? otherwise : keys;
    }

    public final String prefix() {
      String prefix = prefix(DEFAULT_PREFIX);
      if (!prefix.startsWith(KIND)) {
        throw CliException.badInput(
            "--prefix", "must start with " + KIND + ", but is '" + prefix + "'");
      }
      return prefix;
    }
  }

  /** The options of puts and gets. */
  public static final class LoadCommandOptions extends FactOptions {
    /** The most connections. */
    public static final int CONNECTIONS_MAX = 256;

    private static final int DEFAULT_KEYS = 1_000;

    @Option(
        names = "--clients",
        paramLabel = "N",
        defaultValue = "64",
        description = "The number of clients, each with one operation in flight (default: 64).")
    private int clients = 64;

    @Option(
        names = "--rate",
        paramLabel = "N",
        defaultValue = "0",
        description = {
          "The total operations per second, up to 100000 (default: unlimited). Latency then"
              + " counts from each operation's scheduled time, and the run continues for up to 10"
              + " s to start those that are overdue."
        })
    private int rate;

    @Option(
        names = "--keep",
        description = "Keep the written facts, instead of deleting them at the end.")
    private boolean keep;

    public boolean keep() {
      return keep;
    }

    public int connections() {
      return connections(1, CONNECTIONS_MAX);
    }

    public LoadOptions options(Operation operation, boolean verify) {
      String below = prefix();
      try {
        return new LoadOptions(
            operation,
            clients,
            warmup(),
            duration(),
            valueBytes(),
            keys(Math.max(DEFAULT_KEYS, clients)),
            below,
            verify,
            rate);
      } catch (IllegalArgumentException outOfRange) {
        throw CliException.badInput("arguments", String.valueOf(outOfRange.getMessage()));
      }
    }
  }

  /**
   * The options of benchmarks that start their own clusters: the folder for results, and the ports.
   */
  public static final class OutOption {
    private static final DateTimeFormatter NAME =
        DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss", Locale.ROOT).withZone(ZoneOffset.UTC);

    @Option(
        names = "--out",
        paramLabel = "DIR",
        description =
            "The directory for results and temporary data (default: bench-results/<time>).")
    private @Nullable Path out;

    @Option(
        names = "--port",
        paramLabel = "PORT",
        defaultValue = "21000",
        description = "The first port to try (default: 21000).")
    private int port = 21_000;

    /** The folder, which need not exist; fails if it is a file. */
    public Path resolve(Terminal terminal) {
      Path directory =
          terminal.resolve(
              out == null ? Path.of("bench-results", NAME.format(Instant.now())) : out);
      if (Files.exists(directory) && !Files.isDirectory(directory)) {
        throw CliException.badInput("--out", directory + " is not a directory");
      }
      return directory;
    }

    public int port() {
      return port;
    }
  }

  /** Shows the progress of a load on the terminal. */
  public static final class LoadProgress {
    private final ProgressLine line;

    public LoadProgress(Terminal terminal) {
      line = new ProgressLine(terminal.err(), terminal.interactive());
    }

    public void show(Progress progress) {
      String left = Durations.show(progress.remaining()) + " left";
      show(
          progress.warmup()
              ? "warming up, " + left
              : String.format(
                  Locale.ROOT,
                  "%,d operations/s, %,d failures, %s",
                  progress.operations(),
                  progress.failures(),
                  left));
    }

    public void show(String text) {
      line.show(text);
    }

    public void end() {
      line.end();
    }
  }

  /** Formats the reports of all loads. */
  public static final class ReportLines {
    private ReportLines() {}

    public static void line(StringBuilder text, String format, Object... values) {
      text.append(String.format(Locale.ROOT, format, values)).append('\n');
    }

    public static String spread(Spread spread) {
      return String.format(
          Locale.ROOT,
          "p50 %s, p99 %s, max %s",
          LoadText.millis(spread.p50Micros()),
          LoadText.millis(spread.p99Micros()),
          LoadText.millis(spread.maxMicros()));
    }

    public static double rounded(double value) {
      return Math.round(value * 1e3) / 1e3;
    }
  }
}
