// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.stele.client.internal.transport.NettyChannels.StartAgain;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Calls that are made while their channel goes to rest. */
final class StartAgainTest {
  private final List<ScriptedExchange> made = new ArrayList<>();

  @Test
  void callContinuesAsANewCall() {
    start(1, StartAgain.PENDING).sendMessage(CallBatch.getDefaultInstance());
    assertThat(made).extracting(call -> call.sent.size()).containsExactly(0, 1);
  }

  @Test
  void notForEver() {
    assertThatIllegalStateException().isThrownBy(() -> start(100, StartAgain.PENDING));
    assertThat(made).hasSize(StartAgain.MOST_STARTS);
  }

  @Test
  void otherFailuresAreNotHidden() {
    assertThatIllegalStateException().isThrownBy(() -> start(1, "Already started"));
    assertThat(made).hasSize(1);
  }

  /** Starts a call on a channel whose first {@code failing} calls throw at their start. */
  private ClientCall<CallBatch, AnswerBatch> start(int failing, String why) {
    Channel channel =
        new Channel() {
          @Override
          @SuppressWarnings("unchecked") // Only the pipeline's method is called.
          public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions any) {
            ScriptedExchange call = made.size() < failing ? throwing(why) : new ScriptedExchange();
            made.add(call);
            return (ClientCall<Q, A>) call;
          }

          @Override
          public String authority() {
            return "a:1";
          }
        };
    ClientCall<CallBatch, AnswerBatch> call =
        new StartAgain()
            .interceptCall(PipelineGrpc.getExchangeMethod(), CallOptions.DEFAULT, channel);
    call.start(new ClientCall.Listener<>() {}, new Metadata());
    return call;
  }

  private static ScriptedExchange throwing(String why) {
    return new ScriptedExchange() {
      @Override
      public void start(Listener<AnswerBatch> answers, Metadata headers) {
        throw new IllegalStateException(why);
      }
    };
  }
}
