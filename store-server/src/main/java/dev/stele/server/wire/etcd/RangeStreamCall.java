// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.etcd;

import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeResponse;
import dev.stele.proto.etcd.RangeStreamResponse;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.wire.call.CallLimits;
import dev.stele.server.wire.call.CallRuntime;
import dev.stele.server.wire.call.Deadlines;
import dev.stele.server.wire.call.ResponseStream;
import dev.stele.server.wire.call.StreamCall.RequestListener;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One call of RangeStream: a message for each chunk of keys, then one with the header and the
 * count. Its state belongs to the connection's event loop.
 */
final class RangeStreamCall implements RequestListener<RangeRequest> {
  private final EtcdKv kv;
  private final EtcdHeaders headers;
  private final LargeResponses large;
  private final ResponseStream responses;
  private final Call call;
  private final CallRuntime runtime;

  private @Nullable Plan plan;
  private boolean requested;
  private boolean closed;

  /**
   * @param release gives back the heap and history that the messages need
   */
  private record Plan(Iterator<Encoding> messages, Runnable release) {}

  RangeStreamCall(
      EtcdKv kv,
      EtcdHeaders headers,
      LargeResponses large,
      CallRuntime runtime,
      ResponseStream responses) {
    Ticker ticker = runtime.ticker();
    this.runtime = runtime;
    this.kv = kv;
    this.headers = headers;
    this.large = large;
    this.responses = responses;
    call =
        new Call(
            CallRuntime.SOURCE.get(), EtcdLeader.UNFORWARDED, Deadlines.ofThisCall(ticker), ticker);
    responses.expireAt(call.deadlineNanos() + CallLimits.REPLY_TIME.toNanos());
  }

  @Override
  public void request(RangeRequest request) {
    requested = true;
    CompletableFuture<CallResult<Plan>> unused =
        kv.readRange(call, request, snapshot -> CallResult.now(plan(snapshot, request)))
            .exceptionally(thrown -> new CallResult.Failed<>(runtime.unexpected(thrown)))
            .whenComplete(
                (result, thrown) -> responses.connection().execute(() -> planned(result)));
  }

  private Plan plan(StateStore.Snapshot snapshot, RangeRequest request) {
    long revision = snapshot.meta().revision();
    Position position = ResponseEncoder.position(request, Position.behind(revision));
    KeySelection selection = new KeySelection(request);
    // Every part must be a whole number of keys, so none is encoded in advance.
    List<Encoding> messages = new ArrayList<>();
    for (Encoding.Part keys :
        selection.select(snapshot, position, RangeResponse.KVS_FIELD_NUMBER, -1)) {
      messages.add(message(new Encoding().add(keys)));
    }
    RangeResponse last = selection.totals().toBuilder().setHeader(headers.at(revision)).build();
    messages.add(message(new Encoding().add(last)));
    long retained = messages.stream().mapToLong(Encoding::retainedBytes).sum();
    return new Plan(messages.iterator(), large.retain(retained, position.revision() - 1));
  }

  private static Encoding message(Encoding response) {
    return new Encoding().addField(RangeStreamResponse.RANGE_RESPONSE_FIELD_NUMBER, response);
  }

  private void planned(CallResult<Plan> result) {
    if (result instanceof CallResult.Failed<Plan> failed) {
      responses.fail(failed.failure());
      return;
    }
    plan = ((CallResult.Given<Plan>) result).message();
    if (closed) {
      closed();
    } else {
      ready();
    }
  }

  @Override
  public void ready() {
    if (plan != null && plan.messages().hasNext()) {
      responses.send(large.pieces(call, plan.messages().next()));
      if (!plan.messages().hasNext()) {
        responses.end();
      }
    }
  }

  @Override
  public void finished() {
    if (!requested) {
      responses.fail(Failure.of(Reason.INVALID_FIELD, "request", "no request"));
    }
  }

  @Override
  public void closed() {
    closed = true;
    call.cancel();
    if (plan != null) {
      plan.release().run();
      plan = null;
    }
  }
}
