// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.common.base.Strings;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.peer.v1.ForwardedCalls;
import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.Source;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Serves the writes that a {@link ForwardBatcher} sent in one call. They passed the interceptors
 * together. From there on each is a call of its own, with its own deadline and result.
 */
final class ForwardedBatch {
  static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of(StatusMapping.DETAILS.name(), Metadata.BINARY_BYTE_MARSHALLER);

  /** The objects of one write, and of each field in its request. */
  private static final int WRITE_BYTES = 1 << 10;

  private static final int FIELD_BYTES = 128;

  /** Starts one write. */
  interface Server {
    /** Returns the action that cancels it. */
    Runnable serve(
        ServerCall<RequestBytes, ResponseBytes> call,
        byte[] request,
        Source source,
        long deadlineNanos);
  }

  private final ServerCall<RequestBytes, ResponseBytes> grpc;
  private final CallRuntime runtime;
  private final long beganNanos;
  private final List<Write> writes = new ArrayList<>();
  private final AtomicInteger pending = new AtomicInteger();

  ForwardedBatch(
      ServerCall<RequestBytes, ResponseBytes> grpc, CallRuntime runtime, long beganNanos) {
    this.grpc = grpc;
    this.runtime = runtime;
    this.beganNanos = beganNanos;
  }

  /**
   * Starts all writes. Runs on the event loop, in the context of the call.
   *
   * @param type of each write's request
   * @throws RefusedException if none was started
   */
  void serve(byte[] request, Descriptor type, Server server) {
    Source shared = CallRuntime.SOURCE.get();
    List<ForwardedCalls.Call> calls =
        RequestBytes.parse(ForwardedCalls.getDefaultInstance(), request, true).getCallsList();
    for (ForwardedCalls.Call call : calls) {
      long fields = FieldCount.of(call.getRequest().newCodedInput(), type);
      if (shared.memory().tryReserve(Purpose.REQUEST, WRITE_BYTES + FIELD_BYTES * fields) == null) {
        throw new RefusedException(Failure.noMemory(shared.memory()));
      }
    }
    calls.forEach(call -> writes.add(new Write()));
    pending.set(calls.size() + 1);
    long now = runtime.ticker().nanos();
    for (int i = 0; i < calls.size(); i++) {
      ForwardedCalls.Call call = calls.get(i);
      Write write = writes.get(i);
      write.cancel =
          server.serve(
              write,
              call.getRequest().toByteArray(),
              shared.from(new Origin(call.getOrigin())),
              Deadlines.endNanos(now, OptionalLong.of(call.getTimeoutNanos())));
    }
    ended();
  }

  /** Runs on the event loop. */
  void cancel() {
    writes.forEach(write -> write.cancel.run());
  }

  private void ended() {
    if (pending.decrementAndGet() == 0) {
      ForwardedResults.Builder results = ForwardedResults.newBuilder();
      writes.forEach(write -> results.addResults(write.result));
      grpc.sendMessage(ResponseBytes.of(List.of(Bytes.wrap(results.build().toByteArray()))));
      grpc.close(Status.OK, new Metadata());
    }
  }

  /** Collects what one write would send. */
  private final class Write extends ServerCall<RequestBytes, ResponseBytes> {
    private final ForwardedResults.Result.Builder result = ForwardedResults.Result.newBuilder();
    private Runnable cancel = () -> {};

    @Override
    public void sendMessage(ResponseBytes response) {
      result.setResponse(UnsafeByteOperations.unsafeWrap(response.join(0)));
    }

    @Override
    public void close(Status status, Metadata trailers) {
      result.setCode(status.getCode().value());
      result.setStages(Strings.nullToEmpty(trailers.get(PeerClient.STAGES)));
      String reason = trailers.get(StatusMapping.REASON);
      if (reason != null) {
        runtime.times().refused(reason);
        result
            .setDescription(Strings.nullToEmpty(status.getDescription()))
            .setReason(reason)
            .setDetails(ByteString.copyFrom(trailers.get(DETAILS)));
      }
      runtime
          .times()
          .ended(
              getMethodDescriptor().getFullMethodName(),
              reason == null ? status.getCode().name() : reason,
              runtime.ticker().nanos() - beganNanos);
      ended();
    }

    @Override
    public void request(int count) {}

    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public boolean isCancelled() {
      return grpc.isCancelled();
    }

    @Override
    public MethodDescriptor<RequestBytes, ResponseBytes> getMethodDescriptor() {
      return grpc.getMethodDescriptor();
    }
  }
}
