// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Caller;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.tls.EtcdTls;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.util.Optional;

/** Translates Stele's failures into etcd's statuses. */
public final class EtcdErrors {
  /** Key in {@link Failure#details}: the gRPC code, for a message that is sent unchanged. */
  private static final String CODE = "etcdCode";

  private static final String OWN = "stele: ";
  private static final Metadata.Key<String> TOKEN = key("token");
  private static final Metadata.Key<String> AUTHORIZATION = key("authorization");

  private EtcdErrors() {}

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /** A failure that reaches the client with exactly this code and text. */
  public static Failure verbatim(Reason reason, Code code, String text) {
    return Failure.of(reason, text).with(CODE, code.name());
  }

  /** Refuses a request that etcd would accept, and says why. */
  public static RefusedException invalid(String why) {
    return new RefusedException(verbatim(Reason.INVALID_FIELD, Code.INVALID_ARGUMENT, OWN + why));
  }

  /** Refuses a call that older nodes in the cluster could not apply. */
  public static void requireLevel(StoreMeta meta, int level) {
    if (meta.featureLevel() < level) {
      throw new RefusedException(
          verbatim(
              Reason.INVALID_FIELD,
              Code.FAILED_PRECONDITION,
              OWN
                  + "this call needs feature level "
                  + level
                  + ": 'stele cluster status' shows what holds the level back"));
    }
  }

  /** The failure for a refusal by the core. */
  static Failure failure(Refusal refusal) {
    return EtcdRefusal.of(refusal)
        .map(known -> error(known).failure())
        .orElseGet(() -> Failure.of(refusal));
  }

  private static EtcdError error(EtcdRefusal refusal) {
    return switch (refusal) {
      case EMPTY_KEY -> EtcdError.EMPTY_KEY;
      case KEY_NOT_FOUND -> EtcdError.KEY_NOT_FOUND;
      case VALUE_PROVIDED -> EtcdError.VALUE_PROVIDED;
      case LEASE_PROVIDED -> EtcdError.LEASE_PROVIDED;
      case TOO_MANY_OPERATIONS -> EtcdError.TOO_MANY_OPS;
      case DUPLICATE_KEY -> EtcdError.DUPLICATE_KEY;
      case REQUEST_TOO_LARGE -> EtcdError.REQUEST_TOO_LARGE;
      case COMPACTED -> EtcdError.COMPACTED;
      case FUTURE_REVISION -> EtcdError.FUTURE_REVISION;
      case LEASE_NOT_FOUND -> EtcdError.LEASE_NOT_FOUND;
    };
  }

  /** The status for {@code failure}: etcd's if it has one, otherwise Stele's own message. */
  public static Status status(Failure failure) {
    String code = failure.details().get(CODE);
    if (code != null) {
      return Code.valueOf(code).toStatus().withDescription(failure.message());
    }
    if (failure.details().containsKey(Refusal.TENANT)) {
      return EtcdError.NO_SPACE.status();
    }
    if (failure.details().containsKey(Refusal.MAX_KEYS)) {
      // etcd refuses no delete for lack of space, and its text would not say what to do.
      return own(Code.RESOURCE_EXHAUSTED, failure);
    }
    return switch (failure.reason()) {
      case BODY_TOO_LARGE -> EtcdError.REQUEST_TOO_LARGE.status();
      case COMPACTED -> EtcdError.COMPACTED.status();
      case KIND_FULL, STORE_FULL -> EtcdError.NO_SPACE.status();
      case OVERLOADED, OVER_BUDGET -> EtcdError.TOO_MANY_REQUESTS.status();
      case NOT_LEADER -> EtcdError.LEADER_CHANGED.status();
      case NO_QUORUM -> EtcdError.NO_LEADER.status();
      case OUTCOME_UNKNOWN -> EtcdError.TIMEOUT.status();
      case FORBIDDEN -> EtcdError.PERMISSION_DENIED.status();
      case UNAUTHENTICATED -> EtcdError.INVALID_TOKEN.status();
      // Clients try another node only after UNAVAILABLE.
      case CORRUPT -> own(Code.UNAVAILABLE, failure);
      case REPLY_TOO_LARGE -> own(Code.RESOURCE_EXHAUSTED, failure);
      default -> own(StatusMapping.code(failure), failure);
    };
  }

  private static Status own(Code code, Failure failure) {
    return code.toStatus().withDescription(OWN + failure.message());
  }

  /** The status for a method that is not served, by its full name. */
  public static Status unimplemented(String method) {
    String name = method.substring(method.indexOf('/') + 1);
    return Status.UNIMPLEMENTED.withDescription(
        OWN + "the method " + method + " is not supported" + alternative(name));
  }

  private static String alternative(String name) {
    return switch (name) {
      case "Hash" -> ": use 'stele hash'";
      case "Downgrade" -> ": the feature level cannot be lowered, see docs/operations/upgrade.md";
      default -> "";
    };
  }

  /** The status that ends {@code call}. Removes the details from {@code trailers}. */
  static Status translate(InboundCall call, Status status, Metadata trailers) {
    Optional<Failure> failure = StatusMapping.failure(trailers);
    // Go's client would take code and text from the details.
    trailers.discardAll(StatusMapping.DETAILS);
    return failure.map(it -> statusIn(call, it)).orElse(status);
  }

  private static Status statusIn(InboundCall call, Failure failure) {
    if (failure.details().containsKey(CODE)) {
      return status(failure);
    }
    boolean isStream = call.rpc().takesManyRequests();
    boolean hasToken =
        call.headers().containsKey(TOKEN) || call.headers().containsKey(AUTHORIZATION);
    return switch (failure.reason()) {
      // Go's client resumes its watches only after UNAVAILABLE, and not after "no leader".
      case OVERLOADED, OVER_BUDGET, NO_QUORUM ->
          isStream ? own(Code.UNAVAILABLE, failure) : status(failure);
      case UNAUTHENTICATED -> hasToken ? status(failure) : own(Code.UNAUTHENTICATED, failure);
      // Clients with a password respond to this error by authenticating.
      case FORBIDDEN ->
          hasToken || hasCertificate(call) ? status(failure) : EtcdError.USER_EMPTY.status();
      default -> status(failure);
    };
  }

  private static boolean hasCertificate(InboundCall call) {
    Caller caller = call.connection().client().caller();
    return caller.kind() != Caller.Kind.ANONYMOUS && !caller.name().startsWith(EtcdTls.UNNAMED);
  }
}
