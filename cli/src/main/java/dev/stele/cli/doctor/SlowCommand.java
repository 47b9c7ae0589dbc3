// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.doctor;

import dev.stele.cli.ExitCode;
import dev.stele.cli.Require;
import dev.stele.cli.output.Table;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.SlowCall;
import dev.stele.proto.v1.SlowRequest;
import dev.stele.proto.v1.SlowResponse;
import dev.stele.proto.v1.StageTime;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele cluster slow}. */
@Command(
    name = "slow",
    header = "Show recent slow requests, and where their time went.",
    description =
        "Lists the requests that took at least log.slow, the newest first. Each node keeps its last 256. Keys that you cannot read are hidden.",
    footer = {"  stele cluster slow", "  stele cluster slow --limit 0 -o json"})
public final class SlowCommand extends DiagnosticCommand {
  /** The table omits stages with a smaller share of the time. */
  private static final int STAGE_MIN_PERCENT = 5;

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "The number of requests to show; 0 for all (default: 50).")
  private int limit = 50;

  @Override
  int run(Nodes nodes) {
    Require.atLeast("--limit", limit, 0);
    SlowResponse all =
        nodes.callAny(DiagnosticsGrpc.getSlowMethod(), SlowRequest.getDefaultInstance());
    List<SlowCall> calls =
        all.getCallsList().stream().limit(limit == 0 ? Long.MAX_VALUE : limit).toList();
    if (isJson()) {
      print(json(all.toBuilder().clearCalls().addAllCalls(calls).build()));
    } else if (!calls.isEmpty()) {
      terminal().out().print(table(calls));
    } else if (all.getThresholdMicros() == 0) {
      print("slow requests are not recorded, because log.slow is 0s");
    } else {
      print("no request has taken " + millis(all.getThresholdMicros()) + " or more");
    }
    terminal().out().flush();
    if (calls.size() < all.getCallsCount()) {
      terminal()
          .err()
          .println(
              "showing " + calls.size() + " of " + all.getCallsCount() + "; use --limit 0 for all");
    }
    warnOf(all.getMissingList());
    return ExitCode.OK;
  }

  private static String table(List<SlowCall> calls) {
    Table table =
        new Table(
            "TIME", "NODE", "METHOD", "CALLER", "OUTCOME", "TOOK", "STAGES", "GC", "FSYNC", "KEY");
    for (SlowCall call : calls) {
      table.row(
          Instant.ofEpochSecond(call.getTimeMillis() / 1_000),
          call.getNode(),
          call.getMethod().substring(call.getMethod().lastIndexOf('.') + 1),
          call.getCaller(),
          call.getOutcome(),
          millis(call.getMicros()),
          stages(call),
          millis(call.getGcMicros()),
          millis(call.getFsyncMicros()),
          Table.orDash(call.getKey()));
    }
    return table.text();
  }

  private static String stages(SlowCall call) {
    return call.getStagesList().stream()
        .filter(stage -> stage.getMicros() * 100 >= call.getMicros() * STAGE_MIN_PERCENT)
        .sorted(Comparator.comparingLong(StageTime::getMicros).reversed())
        .map(stage -> stage.getStage() + " " + millis(stage.getMicros()))
        .collect(Collectors.joining(", "));
  }

  private static String millis(long micros) {
    return Math.round(micros / 1e3) + "ms";
  }
}
