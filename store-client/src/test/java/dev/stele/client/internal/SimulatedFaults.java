// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.error.Reason;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Conditions of a {@link SimulatedStore} that last for a while: outages, rate limits, revoked
 * rights and missing kinds.
 */
final class SimulatedFaults implements ServerInterceptor {
  private static final Metadata.Key<String> HEADER =
      Metadata.Key.of("process", Metadata.ASCII_STRING_MARSHALLER);
  private static final Context.Key<String> CALLER = Context.keyWithDefault("process", "");

  private final SimulatedStore store;
  private final Set<String> conditions = new HashSet<>();

  /** No new faults start by themselves. */
  boolean calm;

  /** What can be revoked from a process. */
  enum Right {
    READ,
    WRITE,
    LEASE
  }

  SimulatedFaults(SimulatedStore store) {
    this.store = store;
  }

  /** Makes the calls of a client those of this process. */
  static ClientInterceptor as(String process) {
    Metadata headers = new Metadata();
    headers.put(HEADER, process);
    return MetadataUtils.newAttachHeadersInterceptor(headers);
  }

  /** The process whose call is being served. */
  static String caller() {
    return CALLER.get();
  }

  @Override
  public <Q, A> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
    return Contexts.interceptCall(
        Context.current().withValue(CALLER, headers.get(HEADER)), call, headers, next);
  }

  private void begin(String condition, int mostMillis) {
    begin(condition, Duration.ofMillis(store.random.nextInt(mostMillis)));
  }

  private void begin(String condition, Duration lasts) {
    if (conditions.add(condition)) {
      store.time.scheduleUnnoticed(lasts.toNanos(), () -> end(condition));
    }
  }

  private void end(String condition) {
    if (conditions.remove(condition) && condition.equals("outage")) {
      store.leases.restartTtls();
    }
  }

  /** Starts a fault that ends by itself. */
  void inject(String process) {
    switch (store.random.nextInt(8)) {
      case 0, 1 -> outage();
      case 2 -> begin("rate limit", 10_000);
      case 3, 4 -> begin(process + Right.READ, 20_000);
      case 5 -> begin(process + (store.random.nextBoolean() ? Right.WRITE : Right.LEASE), 10_000);
      case 6 -> begin("no kind have", 10_000);
      default -> {
        if (store.now().keySet().stream().noneMatch(key -> key.startsWith("control/"))) {
          store.write("kind/control", (String) null);
        }
      }
    }
  }

  /** Most outages are longer than a request is retried. */
  void outage() {
    begin("outage", Duration.ofMillis(3_000 + store.random.nextInt(9_000)));
  }

  void outageUntilHealed() {
    begin("outage", Duration.ofDays(1));
  }

  /** Revokes a right until {@link #heal}. */
  void revoke(String process, Right right) {
    begin(process + right + " permanently", Duration.ofDays(1));
  }

  /** Ends all faults. */
  void heal() {
    calm = true;
    Set.copyOf(conditions).forEach(this::end);
  }

  boolean isOutage() {
    return conditions.contains("outage");
  }

  boolean isRateLimited() {
    return conditions.contains("rate limit");
  }

  boolean lacks(String process, Right right) {
    return !conditions.isEmpty()
        && (conditions.contains(process + right)
            || conditions.contains(process + right + " permanently"));
  }

  boolean isMissing(String kind) {
    return kind.equals("control")
        ? !store.now().containsKey("kind/control")
        : conditions.contains("no kind " + kind);
  }

  /** Why the current call is refused; null if it is not. */
  @Nullable StatusRuntimeException refusal(Right needed) {
    if (isOutage()) {
      return Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM);
    }
    if (lacks(caller(), needed)) {
      return Errors.of(Status.Code.PERMISSION_DENIED, Reason.FORBIDDEN);
    }
    if (isRateLimited() && store.random.nextInt(4) > 0) {
      Duration retryAfter = Duration.ofMillis(store.random.nextInt(8_000));
      return Errors.of(
          Status.Code.RESOURCE_EXHAUSTED, Reason.OVER_BUDGET.name(), Map.of(), null, retryAfter);
    }
    return null;
  }

  /** Refuses a write of a key whose kind is missing. */
  void checkKind(String key) {
    if (isMissing(key.substring(0, key.indexOf('/')))) {
      throw Errors.of(Status.Code.INVALID_ARGUMENT, Reason.UNKNOWN_KIND);
    }
  }
}
