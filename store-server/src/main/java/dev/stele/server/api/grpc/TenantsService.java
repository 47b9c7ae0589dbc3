// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.ListTenantsRequest;
import dev.stele.proto.v1.ListTenantsResponse;
import dev.stele.proto.v1.TenantStatus;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Tenant;
import dev.stele.server.core.auth.Tenant.Quota;
import dev.stele.server.core.model.TenantUsage;
import dev.stele.server.core.view.View;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import java.util.concurrent.CompletableFuture;

/** Serves the usage and quotas of tenants. */
public final class TenantsService {
  private final ResponseHeaders headers;
  private final ReadExecutor reads;

  public TenantsService(ResponseHeaders headers, ReadExecutor reads) {
    this.headers = headers;
    this.reads = reads;
  }

  public CompletableFuture<CallResult<ListTenantsResponse>> list(
      Call call, ListTenantsRequest request) {
    headers.checkRead(request.getHeader());
    ReadConsistency consistency =
        request.getLocal() ? new ReadConsistency.Local() : new ReadConsistency.Linearizable();
    return reads.readPage(call, consistency, view -> list(view, call));
  }

  private ListTenantsResponse list(View view, Call call) {
    ListTenantsResponse.Builder response =
        ListTenantsResponse.newBuilder().setHeader(headers.header(view.meta()));
    Rights rights = view.rights(call.caller().principal());
    boolean seesAll = rights.cluster(Access.READ) != Rights.Verdict.REFUSED;
    view.permissions()
        .tenants()
        .byName()
        .forEach((name, tenant) -> {
          if (seesAll
              || rights.hasTenant(Access.READ, name)
              || rights.hasTenant(Access.WRITE, name)) {
            response.addTenants(
                status(name, tenant, view.meta().tenants().get(name).orElseThrow()));
          }
        });
    return response.build();
  }

  private static TenantStatus status(String name, Tenant tenant, TenantUsage usage) {
    TenantStatus.Builder status =
        TenantStatus.newBuilder().setName(name).addAllEtcdPrefixes(tenant.etcdPrefixes());
    Quota.STORED.forEach(quota -> status.putUsage(quota.word(), quota.of(usage)));
    tenant.limits().forEach((quota, limit) -> status.putLimits(quota.word(), limit));
    return status.build();
  }
}
