// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.ClusterGrpc;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.MaintenanceGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** A connection to one endpoint of etcd's protocol, and shorthands for requests. */
final class EtcdStubs implements AutoCloseable {
  /** For anything that should succeed. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  final ManagedChannel channel;

  EtcdStubs(String endpoint) {
    this(endpoint, InsecureChannelCredentials.create());
  }

  EtcdStubs(String endpoint, ChannelCredentials credentials) {
    channel =
        Grpc.newChannelBuilder(endpoint, credentials)
            .maxInboundMessageSize(Integer.MAX_VALUE)
            .build();
  }

  static <S extends AbstractStub<S>> S timed(S stub) {
    return stub.withDeadlineAfter(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
  }

  KVGrpc.KVBlockingStub kv() {
    return timed(KVGrpc.newBlockingStub(channel));
  }

  LeaseGrpc.LeaseBlockingStub leases() {
    return timed(LeaseGrpc.newBlockingStub(channel));
  }

  MaintenanceGrpc.MaintenanceBlockingStub maintenance() {
    return timed(MaintenanceGrpc.newBlockingStub(channel));
  }

  ClusterGrpc.ClusterBlockingStub cluster() {
    return timed(ClusterGrpc.newBlockingStub(channel));
  }

  /** The code and text of the error with which {@code call} must fail. */
  static String refusal(Runnable call) {
    try {
      call.run();
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode() + " " + e.getStatus().getDescription();
    }
    throw new AssertionError("the call succeeded");
  }

  static ByteString text(String text) {
    return ByteString.copyFromUtf8(text);
  }

  static PutRequest.Builder put(String key, String value) {
    return PutRequest.newBuilder().setKey(text(key)).setValue(text(value));
  }

  static RangeRequest.Builder get(String key) {
    return RangeRequest.newBuilder().setKey(text(key));
  }

  /** All keys that start with {@code prefix}, which ends with an ASCII character. */
  static RangeRequest.Builder list(String prefix) {
    int last = prefix.length() - 1;
    return get(prefix)
        .setRangeEnd(text(prefix.substring(0, last) + (char) (prefix.charAt(last) + 1)));
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
