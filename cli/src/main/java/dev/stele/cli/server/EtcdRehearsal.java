// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.time.Duration;

/**
 * Puts, gets and watches a key by etcd's protocol. It runs in the nodes' process, which has a gRPC
 * client anyway, so that etcd's messages stay out of the commands' archive.
 */
final class EtcdRehearsal {
  private static final ByteString KEY = ByteString.copyFromUtf8("/rehearsal");
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private EtcdRehearsal() {}

  static void run(String endpoint) throws StatusException, InterruptedException {
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(endpoint)
            .proxyDetector(target -> null)
            .usePlaintext()
            .build();
    CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(TIMEOUT);
    try {
      BlockingClientCall<WatchRequest, WatchResponse> watch =
          ClientCalls.blockingBidiStreamingCall(channel, WatchGrpc.getWatchMethod(), options);
      watch.write(
          WatchRequest.newBuilder()
              .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
              .build());
      var _ = watch.read();
      PutRequest put = PutRequest.newBuilder().setKey(KEY).setValue(KEY).build();
      var _ = ClientCalls.blockingV2UnaryCall(channel, KVGrpc.getPutMethod(), options, put);
      var _ = watch.read();
      RangeRequest get = RangeRequest.newBuilder().setKey(KEY).build();
      var _ = ClientCalls.blockingV2UnaryCall(channel, KVGrpc.getRangeMethod(), options, get);
    } finally {
      channel.shutdownNow();
    }
  }
}
