// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.SlowCall;
import dev.stele.proto.v1.SlowResponse;
import dev.stele.server.request.RequestLayer;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Merges the slow calls of all nodes. */
final class SlowTable {
  private SlowTable() {}

  /**
   * @param readable whether the caller may see a key. The peers' responses are unfiltered
   */
  static SlowResponse.Builder merge(
      RequestLayer requests, List<SlowResponse> others, Predicate<String> readable) {
    String self = requests.context().selfId();
    List<SlowCall> calls =
        Stream.concat(
                requests.slowCalls().recent().stream().map(call -> message(self, call)),
                others.stream().flatMap(other -> other.getCallsList().stream()))
            .map(call -> readable.test(call.getKey()) ? call : call.toBuilder().clearKey().build())
            .sorted(Comparator.comparingLong(SlowCall::getTimeMillis).reversed())
            .toList();
    return SlowResponse.newBuilder()
        .addAllCalls(calls)
        .setThresholdMicros(TimeUnit.MICROSECONDS.convert(requests.slowCalls().threshold()));
  }

  private static SlowCall message(String node, dev.stele.server.request.SlowCall call) {
    SlowCall.Builder message =
        SlowCall.newBuilder()
            .setNode(node)
            .setTimeMillis(call.timeMillis())
            .setMethod(call.method())
            .setCaller(call.caller())
            .setKey(call.key().toUtf8())
            .setOutcome(call.outcome())
            .setMicros(call.micros())
            .setRequestBytes(call.requestBytes())
            .setResponseBytes(call.responseBytes())
            .setGcMicros(call.gcMicros())
            .setFsyncMicros(call.fsyncMicros());
    call.stages()
        .forEach(
            time -> message.addStagesBuilder().setStage(time.stage()).setMicros(time.micros()));
    return message.build();
  }
}
