// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.large;

import dev.stele.bench.compare.OutOption;
import dev.stele.bench.load.Ranges;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.SteleProcesses;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.output.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench large}. */
@Command(
    name = "large",
    header = "Back up, restart, restore and join a store that is nearly full.",
    description = {
      "Fills one node with etcd keys, to 98%% of its quota. An eighth of each value is random. The"
          + " other steps run under 50 puts per second from a Java client with its default retries"
          + " and timeout, and under compactions like those of Kubernetes. Nodes have the default"
          + " settings, except for the quota and compaction.follow-etcd. Needs Linux.",
      "",
      "Exits with code 1 if a step or a call fails, or if a process reaches an RSS of 550 MB. Calls"
          + " that overlap the restart of the only node may fail, and are counted separately."
          + " Deletes its data, and leaves the logs in --out."
    },
    footer = {
      "  stele bench large --size 1GiB",
      "  stele bench large --size 16GiB --out /tmp/large"
    })
public final class BenchLargeCommand extends OutputCommand {
  private static final long RSS_LIMIT_BYTES = 550_000_000;
  private static final Pattern SIZE = Pattern.compile("([0-9]{1,5})([MG])iB");

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--size",
      paramLabel = "SIZE",
      defaultValue = "1GiB",
      description = "The quota, from 16MiB to 16GiB (default: 1GiB).")
  private String size = "1GiB";

  @Option(
      names = "--value-bytes",
      paramLabel = "N",
      defaultValue = "16384",
      description = "The size of each value, from 1024 to 262144 (default: 16384).")
  private int valueBytes = 16_384;

  @Option(
      names = "--compact-every",
      paramLabel = "DURATION",
      defaultValue = "5m",
      description = "The time between compactions; the first follows the fill (default: 5m).")
  private Duration compactEvery = Duration.ofMinutes(5);

  @Override
  public Integer call() throws IOException {
    long quota = quotaBytes();
    int value = Ranges.checked(() -> Ranges.within("value-bytes", valueBytes, 1 << 10, 256 << 10));
    if (compactEvery.toSeconds() < 1) {
      throw CliException.badInput("--compact-every", "must be at least 1s");
    }
    String launcher = terminal().environment().get("STELE_LAUNCHER");
    if (launcher == null) {
      throw CliException.badInput(
          "STELE_LAUNCHER", "is not set: run this command through the 'stele' launcher script");
    }
    int port = out.ports().next();
    Path directory = Files.createDirectories(out.resolve(terminal()));
    LargeRun.Plan plan =
        new LargeRun.Plan(
            quota, value, compactEvery, port, Files.createTempDirectory(directory, "data"));
    return ShutdownHook.run(() -> run(plan, Path.of(launcher), directory));
  }

  private long quotaBytes() {
    Matcher parts = SIZE.matcher(size);
    long bytes =
        parts.matches()
            ? Long.parseLong(parts.group(1)) << (parts.group(2).equals("M") ? 20 : 30)
            : 0;
    if (bytes < 16L << 20 || bytes > 16L << 30) {
      throw CliException.badInput("--size", "must be from 16MiB to 16GiB, but is '" + size + "'");
    }
    return bytes;
  }

  private int run(LargeRun.Plan plan, Path launcher, Path directory) throws IOException {
    note(plan.keys() + " keys; the logs are in " + directory);
    CallCounts calls = new CallCounts();
    List<String> problems = new ArrayList<>();
    try (SteleProcesses processes = new SteleProcesses(launcher, directory)) {
      LargeRun run = new LargeRun(plan, processes, calls, this::note);
      try {
        run.run();
      } catch (IOException | CompletionException e) {
        problems.add(String.valueOf(e.getMessage()));
      }
      Map<String, Long> peaks = processes.peakBytes();
      problems.addAll(calls.failures());
      problems.addAll(memoryProblems(peaks));
      report(run.times(), peaks, calls, problems);
    } finally {
      Folders.delete(plan.data());
    }
    return problems.isEmpty() ? ExitCode.OK : ExitCode.REFUSED;
  }

  static List<String> memoryProblems(Map<String, Long> peaks) {
    return peaks.entrySet().stream()
        .filter(peak -> peak.getValue() == 0 || peak.getValue() >= RSS_LIMIT_BYTES)
        .map(peak ->
            "the RSS of "
                + peak.getKey()
                + (peak.getValue() == 0 ? " is unknown" : " reached 550 MB"))
        .toList();
  }

  private void report(
      Map<String, Duration> times,
      Map<String, Long> peaks,
      CallCounts calls,
      List<String> problems) {
    ObjectNode json = Json.object();
    List<String> lines = new ArrayList<>();
    ObjectNode steps = json.putObject("stepMillis");
    times.forEach((step, took) -> {
      steps.put(step, took.toMillis());
      lines.add(String.format(Locale.ROOT, "%-16s %7.1f s", step, took.toMillis() / 1e3));
    });
    ObjectNode memory = json.putObject("peakRssBytes");
    peaks.forEach((process, bytes) -> {
      memory.put(process, bytes);
      lines.add(String.format(Locale.ROOT, "%-16s %7.0f MB peak RSS", process, bytes / 1e6));
    });
    json.put("succeededCalls", calls.succeeded()).put("failedDuringRestart", calls.excused());
    lines.add(
        calls.succeeded() + " calls succeeded; " + calls.excused() + " failed during the restart");
    problems.forEach(json.putArray("problems")::add);
    problems.forEach(problem -> lines.add("FAILED: " + problem));
    show(json, String.join("\n", lines));
    terminal().out().flush();
  }
}
