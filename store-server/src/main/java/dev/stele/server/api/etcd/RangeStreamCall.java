// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeResponse;
import dev.stele.proto.etcd.RangeStreamResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.CallTiming;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.RequestKeys;
import dev.stele.server.transport.call.ResponseStream;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One call of RangeStream: a message for each chunk of keys. The last one also has the header and
 * the count, because Kubernetes stops reading at the key that fills its page.
 */
final class RangeStreamCall extends OneRequestCall<RangeRequest> {
  private final EtcdKv kv;
  private final EtcdHeaders headers;
  private final LargeResponses large;
  private final Call call;

  private @Nullable Plan plan;

  /**
   * @param release releases the heap and history that the messages need
   */
  private record Plan(Iterator<Encoding> messages, Runnable release) {}

  RangeStreamCall(
      EtcdKv kv,
      EtcdHeaders headers,
      LargeResponses large,
      CallRuntime runtime,
      ResponseStream responses) {
    super(responses, runtime);
    this.kv = kv;
    this.headers = headers;
    this.large = large;
    call = responses.call().newCall(EtcdLeader.UNFORWARDED, RangeRequest.getDefaultInstance());
  }

  @Override
  protected void begin(RangeRequest request) {
    runtime.timing().began(call, runtime.ticker().nanos());
    run(
        () -> kv.readRange(call, request, snapshot -> CallResult.now(plan(snapshot, request))),
        planned -> {
          stopClock(request, "OK");
          planned(planned);
        },
        failure -> {
          stopClock(request, isOver() ? "CANCELLED" : failure.reason().name());
          fail(failure);
        });
  }

  /** The client sets the pace of the messages, so only planning them is timed. */
  private void stopClock(RangeRequest request, String outcome) {
    runtime.timing().ended(call, new Timed(request), outcome, 0, runtime.ticker().nanos());
  }

  private record Timed(RangeRequest request) implements CallTiming.Subject {
    @Override
    public String methodName() {
      return KVGrpc.getRangeStreamMethod().getFullMethodName();
    }

    @Override
    public Bytes key() {
      return RequestKeys.first(request);
    }
  }

  private Plan plan(StateStore.Snapshot snapshot, RangeRequest request) {
    long revision = snapshot.meta().revision();
    Position position = ResponseEncoder.position(request, Position.behind(revision));
    KeySelection selection = kv.selection(request);
    List<Encoding> chunks = new ArrayList<>();
    // Every part must be a whole number of keys, so none is encoded in advance.
    for (Encoding.Part keys :
        selection.select(snapshot, position, RangeResponse.KVS_FIELD_NUMBER, -1)) {
      chunks.add(new Encoding().add(keys));
    }
    if (chunks.isEmpty()) {
      chunks.add(new Encoding());
    }
    RangeResponse totals = selection.totals().toBuilder().setHeader(headers.at(revision)).build();
    chunks.get(chunks.size() - 1).add(totals);
    List<Encoding> messages = chunks.stream().map(RangeStreamCall::message).toList();
    long retained = messages.stream().mapToLong(Encoding::retainedBytes).sum();
    return new Plan(messages.iterator(), large.retain(call, retained, position.revision() - 1));
  }

  private static Encoding message(Encoding response) {
    return new Encoding().addField(RangeStreamResponse.RANGE_RESPONSE_FIELD_NUMBER, response);
  }

  private void planned(Plan planned) {
    plan = planned;
    if (isOver()) {
      ended();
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
  protected void ended() {
    call.cancel();
    if (plan != null) {
      plan.release().run();
      plan = null;
    }
  }
}
