// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A stream whose other end, and whose readiness, are the test's. */
class ScriptedExchange extends ClientCall<CallBatch, AnswerBatch> {
  final List<CallBatch> sent = new ArrayList<>();
  boolean ready = true;
  long requested;

  /** Whether the client sends nothing more. */
  boolean finished;

  private boolean closed;
  private @Nullable Listener<AnswerBatch> listener;

  @Override
  public void start(Listener<AnswerBatch> answers, Metadata headers) {
    listener = answers;
  }

  @Override
  public boolean isReady() {
    return ready;
  }

  @Override
  public void sendMessage(CallBatch batch) {
    if (finished) {
      throw new IllegalStateException("nothing is sent after the end");
    }
    sent.add(batch);
  }

  @Override
  public void request(int count) {
    requested += count;
  }

  @Override
  public void cancel(@Nullable String reason, @Nullable Throwable cause) {
    ends(Status.CANCELLED);
  }

  @Override
  public void halfClose() {
    finished = true;
  }

  void becomesReady() {
    ready = true;
    listener().onReady();
  }

  void answers(ResponseHeader shared, PipelineAnswer... answers) {
    listener()
        .onMessage(
            AnswerBatch.newBuilder().setHeader(shared).addAllAnswers(List.of(answers)).build());
  }

  /** Answers all calls of a message with one. */
  void answers(CallBatch batch) {
    AnswerBatch.Builder answers = AnswerBatch.newBuilder();
    for (PipelineCall call : batch.getCallsList()) {
      answers.addAnswers(put(call.getId(), PutResponse.getDefaultInstance()));
    }
    listener().onMessage(answers.build());
  }

  static PipelineAnswer put(long id, PutResponse response) {
    return PipelineAnswer.newBuilder().setId(id).setPut(response).build();
  }

  void ends(Status status) {
    if (closed) {
      return;
    }
    closed = true;
    ready = false;
    listener().onClose(status, new Metadata());
  }

  CallBatch last() {
    return sent.get(sent.size() - 1);
  }

  private Listener<AnswerBatch> listener() {
    return Objects.requireNonNull(listener, "not started");
  }
}
