// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.peer.v1.CallersRequest;
import dev.stele.proto.peer.v1.CallersResponse;
import dev.stele.proto.v1.CheckStepRequest;
import dev.stele.proto.v1.CheckStepRequest.Step;
import dev.stele.proto.v1.CheckStepResponse;
import dev.stele.server.common.CallerHistory;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.PeerClient.PeerAnswer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Asks every node and relay what a step of securing the cluster would break. Thread-safe. */
final class StepCheck {
  private static final Duration PERIOD_MIN = Duration.ofSeconds(1);

  private final String selfId;
  private final Executor readers;
  private final PeerClient peers;
  private final CallerReport own;

  StepCheck(RequestLayer requests, PeerClient peers) {
    this.peers = peers;
    selfId = requests.context().selfId();
    readers = requests.readers();
    own = new CallerReport(requests.context(), readers);
  }

  void tick() {
    own.tick();
  }

  /** The question to each node and relay. Throws if a field is invalid. */
  static CallersRequest query(CheckStepRequest request) {
    CallersRequest query =
        CallersRequest.newBuilder()
            .setStepValue(request.getStepValue())
            .setPeriodMillis(request.getPeriodMillis())
            .build();
    validate(query);
    return query;
  }

  private static void validate(CallersRequest query) {
    if (query.getStep() != Step.REQUIRE_TLS && query.getStep() != Step.ENFORCE) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "step", "step must be REQUIRE_TLS or ENFORCE");
    }
    long millis = query.getPeriodMillis();
    if (millis < PERIOD_MIN.toMillis() || millis > CallerHistory.PERIOD_MAX.toMillis()) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "period_millis",
          "the period must be between 1 s and %s days, but is %s ms"
              .formatted(CallerHistory.PERIOD_MAX.toDays(), Long.toUnsignedString(millis)));
    }
  }

  /** This node's or relay's report. */
  CompletableFuture<CallersResponse> report(CallersRequest query) {
    validate(query);
    return own.read(query.getStep(), Duration.ofMillis(query.getPeriodMillis()));
  }

  CompletableFuture<CheckStepResponse.Builder> check(CallersRequest query, long deadlineNanos) {
    Map<String, CompletableFuture<PeerAnswer<CallersResponse>>> asked = new TreeMap<>();
    asked.put(selfId, report(query).thenApply(PeerAnswer::of));
    for (NodeAddress server : own.servers()) {
      asked.computeIfAbsent(
          server.id(),
          id ->
              peers.askBefore(
                  server, deadlineNanos, (stub, observer) -> stub.callers(query, observer)));
    }
    return NodeInspector.all(List.copyOf(asked.values()))
        .thenApplyAsync(done -> decide(query.getStep(), asked), readers);
  }

  private static CheckStepResponse.Builder decide(
      Step step, Map<String, CompletableFuture<PeerAnswer<CallersResponse>>> answers) {
    Map<String, CallersResponse> reports = new TreeMap<>();
    Map<String, String> failures = new TreeMap<>();
    answers.forEach((id, done) -> {
      PeerAnswer<CallersResponse> answer = done.join();
      answer
          .response()
          .ifPresentOrElse(it -> reports.put(id, it), () -> failures.put(id, answer.whyNot()));
    });
    return CheckStepResponse.newBuilder()
        .addAllFindings(StepRules.findings(step, reports, failures))
        .addAllChecked(reports.keySet());
  }
}
