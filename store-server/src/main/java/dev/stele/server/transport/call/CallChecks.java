// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account.Priority;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Relay;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * What every call passes before its request is read. All listeners of a node share these checks, so
 * each limit holds for the node. Thread-safe.
 */
public final class CallChecks {
  /** For a listener outside of a node. */
  public static final CallChecks NONE = new CallChecks(List.of());

  private final List<CallCheck> checks;

  private CallChecks(List<CallCheck> checks) {
    this.checks = checks;
  }

  /**
   * The checks of a node, in their order.
   *
   * @param mode refuses calls while the authorization mode is weaker than the configured one
   * @param relay present if this node is a relay
   * @param tracking records the calls that are served now, and may not be once the node is secured
   * @param storeState refuses the calls that the node's store is not fit to serve
   */
  public static CallChecks of(
      Authentication authentication,
      Authorization authorization,
      CallCheck mode,
      Optional<Relay> relay,
      CallerTracking tracking,
      CallCheck storeState) {
    return new CallChecks(
        List.of(
            authentication::requireTls,
            authentication::identifyCaller,
            authorization::requirePermissions,
            mode,
            call -> RelayRules.check(call, relay),
            tracking,
            CallChecks::reserveMemory,
            storeState,
            call -> call.rpc().protocol().check(call),
            CallChecks::requireTimeLeft));
  }

  /**
   * Runs the checks from {@code first} on, and then {@code passed}. Only on the call's event loop.
   */
  void run(InboundCall call, int first, Runnable passed) {
    for (int i = first; i < checks.size(); i++) {
      CompletableFuture<Optional<Failure>> verdict = checks.get(i).check(call);
      if (!verdict.isDone()) {
        int next = i + 1;
        var _ =
            verdict.whenComplete(
                (refusal, thrown) -> call.resume(() -> resume(call, verdict, next, passed)));
        return;
      }
      if (isRefused(call, verdict)) {
        return;
      }
    }
    passed.run();
  }

  private void resume(
      InboundCall call, CompletableFuture<Optional<Failure>> verdict, int next, Runnable passed) {
    if (!isRefused(call, verdict)) {
      run(call, next, passed);
    }
  }

  private static boolean isRefused(InboundCall call, CompletableFuture<Optional<Failure>> verdict) {
    Optional<Failure> refusal = verdict.join();
    if (refusal.isPresent()) {
      call.refuse(refusal.get());
    }
    return refusal.isPresent();
  }

  /** Charges the call to its caller, or refuses it if the caller's share is full. */
  private static CompletableFuture<Optional<Failure>> reserveMemory(InboundCall call) {
    Source source = call.source();
    Connection connection = call.connection();
    if (source.peer().isPresent()) {
      connection.proved();
    } else {
      connection.stats().caller(source.caller().name());
    }
    if (!connection.keep() && !isServedOnProbation(call.rpc())) {
      connection.refusedForLimit();
      String why =
          "this node has no capacity for more connections: raise api.max-connections or the heap";
      return CallCheck.refuse(
          Failure.of(Reason.OVERLOADED, why).retryAfter(connection.budget().nextRetryDelay()));
    }

    boolean isAnonymous = source.caller().kind() == Caller.Kind.ANONYMOUS;
    call.memory()
        .assign(isAnonymous ? source.origin().name() : source.caller().name(), priority(call));
    return call.admit(call.rpc().sendsManyResponses() ? Purpose.STREAM : Purpose.CALL)
        ? CallCheck.PASSED
        : CallCheck.refuse(Failure.noMemory(call.memory()));
  }

  /** A full node still answers probes, the login of an admin, and questions about its state. */
  private static boolean isServedOnProbation(Rpc rpc) {
    return rpc.role() == Role.ANYBODY
        || (rpc.has(Trait.PROTECTED) && !rpc.has(Trait.NOT_WHEN_FULL) && !rpc.sendsManyResponses());
  }

  private static Priority priority(InboundCall call) {
    Source source = call.source();
    if (source.peer().isPresent() && !source.forwarded()) {
      return call.rpc().has(Trait.BULK) ? Priority.CLIENT : Priority.PEER;
    }
    return call.rpc().has(Trait.PROTECTED)
            || (source.forwarded() && call.headers().containsKey(Credentials.PROTECTED))
        ? Priority.PROTECTED
        : Priority.CLIENT;
  }

  /**
   * A late call never starts. Its deadline's timer ends it, because etcd's protocol would turn a
   * refusal into UNAVAILABLE.
   */
  private static CompletableFuture<Optional<Failure>> requireTimeLeft(InboundCall call) {
    return call.remainingNanos() > 0 ? CallCheck.PASSED : new CompletableFuture<>();
  }
}
