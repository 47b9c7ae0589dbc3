// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import dev.stele.bench.compare.Grid;
import dev.stele.bench.compare.OutOption;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.SteleCluster;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.dev.DevPlan;
import dev.stele.cli.output.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench features}. */
@Command(
    name = "features",
    header = "Time each feature through each interface, beside the plain calls that it needs.",
    description =
        "Starts three nodes, and runs each job at a fifth of its usual size and at ten times that"
            + " size. A ratio is the job's time divided by that of the plain puts, gets and lists"
            + " that the job needs. Growth is the time per item of the large job, divided by that of"
            + " the small job. Exits with code 1 if a job fails, a ratio exceeds 3, or growth exceeds"
            + " 2. Takes about four minutes, plus a Maven build of the Spring Boot starter.",
    footer = {"  stele bench features", "  stele bench features --only 'java: controller,etcd'"})
public final class BenchFeaturesCommand extends OutputCommand {
  private static final int NODES = 3;

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--only",
      paramLabel = "TEXT",
      split = ",",
      description =
          "Only the jobs whose names contain one of these texts, in any case (default: all).")
  private List<String> only = new ArrayList<>();

  private final List<Result> results = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();

  @Override
  public Integer call() throws IOException {
    String launcher = terminal().environment().get("STELE_LAUNCHER");
    if (launcher == null) {
      throw CliException.badInput(
          "STELE_LAUNCHER", "is not set: run this command through the 'stele' launcher script");
    }
    int port = out.ports().next();
    Path directory = Files.createDirectories(out.resolve(terminal()));
    DevPlan plan =
        DevPlan.create(Files.createTempDirectory(directory, "stele").toAbsolutePath(), NODES, port);
    return ShutdownHook.run(() -> {
      run(Path.of(launcher).toRealPath(), plan);
      if (failures.isEmpty()) {
        Folders.delete(plan.data());
        Folders.deleteIfEmpty(directory);
      }
      if (results.isEmpty() && failures.isEmpty()) {
        throw CliException.badInput(
            "--only", "matches no job: try an interface, such as java or etcd");
      }
      return report();
    });
  }

  private void run(Path launcher, DevPlan plan) throws IOException {
    Map<String, String> environment = terminal().environment();
    try (Cluster cluster = SteleCluster.startWithJson(launcher, environment, plan);
        Stage stage = new Stage(cluster, plan, launcher);
        FeaturesRun run = new FeaturesRun(stage)) {
      List<FeaturesRun.Entry> chosen = run.entries().stream().filter(this::isChosen).toList();
      if (environment.getOrDefault("STELE_NO_BUILD", "").isEmpty()
          && chosen.stream().anyMatch(entry -> entry.name().startsWith("Spring"))) {
        note("building the Spring Boot starter");
        SpringJobs.build(launcher, plan.data().resolve("maven.log"));
      }
      if (!chosen.isEmpty()) {
        note("warming up");
        run.warmUp();
      }
      for (FeaturesRun.Entry entry : chosen) {
        String place =
            "[" + (chosen.indexOf(entry) + 1) + "/" + chosen.size() + "] " + entry.name();
        try {
          results.add(run.measure(entry));
          note(String.format(Locale.ROOT, "%s: ratio %.1f", place, results.getLast().worstRatio()));
        } catch (ExecutionException | TimeoutException e) {
          failures.add(
              entry.name() + ": " + (e instanceof TimeoutException ? "timed out" : e.getCause()));
          note("FAILED " + failures.getLast());
        }
      }
    } catch (Exception e) {
      failures.add("the run: " + e + "; the logs are in " + plan.data());
    }
  }

  private boolean isChosen(FeaturesRun.Entry entry) {
    String name = entry.name().toLowerCase(Locale.ROOT);
    return only.isEmpty()
        || only.stream().anyMatch(text -> name.contains(text.toLowerCase(Locale.ROOT)));
  }

  private int report() {
    results.sort(Comparator.comparingDouble(Result::worstRatio).reversed());
    ObjectNode json = Json.object();
    ArrayNode jobs = json.putArray("jobs");
    for (Result result : results) {
      jobs.addObject()
          .put("job", result.job())
          .put("smallRatio", result.small().ratio())
          .put("largeRatio", result.large().ratio())
          .put("growth", result.growth())
          .put("passes", result.passes());
    }
    failures.forEach(json.putArray("failures")::add);
    long missed = results.stream().filter(result -> !result.passes()).count() + failures.size();
    show(
        json,
        new Grid(Result.HEADS, results.stream().map(Result::cells).toList()).table()
            + failures.stream()
                .map(failure -> "FAILED " + failure + "\n")
                .collect(Collectors.joining())
            + missed
            + " of "
            + (results.size() + failures.size())
            + " jobs miss a limit");
    terminal().out().flush();
    return missed == 0 ? ExitCode.OK : ExitCode.REFUSED;
  }
}
