// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseRef;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.error.FencedException;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.call.RpcCall;
import dev.stele.client.internal.call.RpcClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The leases that guard writes. Immutable.
 *
 * @param refs all of them; they are sent with each write
 * @param handles those that this process holds or has held
 */
public record LeaseGuards(List<LeaseRef> refs, List<LeaseHandle> handles) {
  private static final LeaseGuards NONE = new LeaseGuards(List.of(), List.of());

  static LeaseGuards none() {
    return NONE;
  }

  LeaseGuards and(List<LeaseRef> more) {
    return more.isEmpty() ? this : new LeaseGuards(joined(refs, more), handles);
  }

  LeaseGuards and(LeaseHandle lease) {
    return new LeaseGuards(joined(refs, List.of(lease.ref())), joined(handles, List.of(lease)));
  }

  /** Sends a write, or refuses it at once if the lease of a handle is lost. */
  <Q, A, R> CompletableFuture<R> call(RpcClient rpcClient, RpcCall<Q, A, R> write) {
    for (LeaseHandle handle : handles) {
      Optional<FencedException> refusal = refusal(handle, "guards");
      if (refusal.isPresent()) {
        return ClientFuture.failed(refusal.get());
      }
    }
    return rpcClient.call(write);
  }

  /**
   * Returns the error for a write whose lease is locally known to be lost; the store would return
   * the same.
   *
   * @param field the request field that names the lease
   */
  public static Optional<FencedException> refusal(LeaseHandle handle, String field) {
    LeaseStatus status = handle.status();
    if (status.state() != LeaseState.LOST) {
      return Optional.empty();
    }
    String why =
        status.loss().map(Enum::name).orElse("")
            + Optional.of(status.detail())
                .filter(detail -> !detail.isEmpty())
                .map(detail -> ": " + detail)
                .orElse("");
    return Optional.of(
        new FencedException(
            "the lease " + handle.name() + " with token " + handle.token() + " is lost: " + why,
            field));
  }

  private static <T> List<T> joined(List<T> some, List<T> more) {
    List<T> all = new ArrayList<>(some);
    all.addAll(more);
    return List.copyOf(all);
  }
}
