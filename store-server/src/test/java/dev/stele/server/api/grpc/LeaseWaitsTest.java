// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.api.grpc.LeasesService.LeaseWaits;
import dev.stele.server.api.grpc.parse.LeaseParser;
import dev.stele.server.core.TenantStore;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.LeaseRequests;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.request.Call;
import dev.stele.server.request.LocalRequest;
import dev.stele.server.request.ProposalGate;
import dev.stele.server.request.Source;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The shares of the callers that wait for leases. */
final class LeaseWaitsTest {
  private final List<CompletableFuture<LeaseRequests.Turn>> turns = new ArrayList<>();

  /** Queues in which no turn comes by itself. */
  private final LeaseRequests leases =
      (LeaseRequests)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {LeaseRequests.class},
              (proxy, awaitTurn, arguments) -> {
                turns.add(new CompletableFuture<>());
                return turns.get(turns.size() - 1);
              });

  private final LeaseWaits waits =
      new LeaseWaits(
          leases,
          () -> 0,
          caller -> caller.name().equals("admin") ? Share.EXEMPT : Share.ofTenant(caller.name()));

  private static Call call(String tenant) {
    Caller caller = new Caller(tenant, Caller.Kind.CLIENT, "");
    Source source = new Source(Optional.empty(), false, new Origin("a/1"), caller);
    return new Call(source, new LocalRequest(0), 1_000, () -> 0);
  }

  private CompletableFuture<ProposalGate.Permit> acquire(Call call) {
    return waits
        .of(new LeaseParser.Acquire(TenantStore.acquire("a"), Optional.empty(), 1_000, 0))
        .orElseThrow()
        .permit(call);
  }

  @Test
  void tenantWaitsWithinItsShareAndGetsItBack() {
    Call first = call("acme");
    CompletableFuture<ProposalGate.Permit> permit = acquire(first);
    while (!permit.isDone() && turns.size() < LeaseRequests.MAX_WAITERS_ALL) {
      permit = acquire(call("acme"));
    }
    assertThat(permit.getNow(null))
        .isInstanceOfSatisfying(
            ProposalGate.Denied.class,
            denied -> {
              assertThat(denied.failure().reason()).isEqualTo(Reason.OVERLOADED);
              assertThat(denied.failure().message())
                  .startsWith("tenant:acme has used up its share");
            });

    first.cancel();
    assertThat(acquire(call("acme"))).as("after a caller has left").isNotDone();
    turns.get(1).complete(new LeaseRequests.Turn.Late());
    assertThat(acquire(call("acme"))).as("after a wait has ended").isNotDone();
    assertThat(acquire(call("acme"))).isDone();

    assertThat(acquire(call("beta"))).isNotDone();
    assertThat(acquire(call("admin"))).isNotDone();
  }
}
