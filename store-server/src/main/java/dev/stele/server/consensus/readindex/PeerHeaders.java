// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.port.Introduction;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Vote;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.Map;
import java.util.function.Supplier;

/** Authenticates this node to its peers. */
public final class PeerHeaders {
  private PeerHeaders() {}

  /** Adds headers to each call that prove {@code identity} to the node {@code called}. */
  public static ClientInterceptor of(PeerIdentity identity, String called) {
    return new Adding(() -> identity.shownTo(called));
  }

  /**
   * Reveals nothing about this node, and asks the called node to authenticate if it is waiting to
   * be added.
   */
  static ClientInterceptor challenge(String challenge) {
    return new Adding(() -> Map.of(Introduction.CHALLENGE_HEADER, challenge));
  }

  static ClientInterceptor vote(Vote vote) {
    return new Adding(() -> Map.of(Vote.HEADER, vote.text()));
  }

  /** The headers may change while the interceptor is in use. */
  private record Adding(Supplier<Map<String, String>> shown) implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<R> listener, Metadata headers) {
          shown
              .get()
              .forEach((name, value) ->
                  headers.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), value));
          super.start(listener, headers);
        }
      };
    }
  }
}
