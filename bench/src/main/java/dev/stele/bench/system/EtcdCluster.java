// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import com.google.protobuf.ByteString;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.MaintenanceGrpc;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.StatusRequest;
import io.etcd.jetcd.api.StatusResponse;
import io.grpc.Channel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;

final class EtcdCluster extends ProcessCluster {
  private final Endpoints endpoints;
  private final Endpoints tlsEndpoints;

  EtcdCluster(
      List<Launch> launches, Endpoints endpoints, Endpoints tlsEndpoints, DelayedLinks links) {
    super(launches, endpoints, links);
    this.endpoints = endpoints;
    this.tlsEndpoints = tlsEndpoints;
  }

  @Override
  public Endpoints endpoints(Client client) {
    return endpoints;
  }

  @Override
  public Endpoints tlsEndpoints(Client client) {
    return tlsEndpoints;
  }

  @Override
  void prepare() throws IOException {
    for (int node = 0; node < endpoints.addresses().size(); node++) {
      awaitRevision(node, 0);
    }
  }

  @Override
  boolean leads(Channel node) {
    StatusResponse status =
        MaintenanceGrpc.newBlockingStub(node)
            .withDeadlineAfter(1, TimeUnit.SECONDS)
            .status(StatusRequest.getDefaultInstance());
    return status.getLeader() == status.getHeader().getMemberId();
  }

  @Override
  long latestRevision(Channel node) {
    return revision(node, false, 10);
  }

  @Override
  boolean hasRevision(Channel node, long revision) {
    return revision(node, true, 1) >= revision;
  }

  /** Reads a key that does not exist, for the response header. */
  private static long revision(Channel node, boolean serializable, int timeoutSeconds) {
    return KVGrpc.newBlockingStub(node)
        .withDeadlineAfter(timeoutSeconds, TimeUnit.SECONDS)
        .range(
            RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("-"))
                .setSerializable(serializable)
                .build())
        .getHeader()
        .getRevision();
  }
}
