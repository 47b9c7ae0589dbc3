// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.BadRequest;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompactedException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.CorruptException;
import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.NotFoundException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.PoolExhaustedException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.RefusedException;
import dev.stele.client.error.SessionExpiredException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.UnsafeChangeException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.proto.v1.WatchProblem;
import dev.stele.tls.CertificateProblem;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a failed attempt means for its request.
 *
 * @param exception what the caller gets if there is no further attempt
 * @param retriable whether another attempt is safe and may help
 * @param endpointFailed whether the client should avoid the endpoint for a while
 * @param leaderEndpoint address of the leader if the refusal names it; otherwise empty
 * @param retryAfterNanos the shortest delay before another attempt if the refusal names one;
 *     otherwise 0
 * @param ticket what the leader requires of the next attempt of an ordered write; otherwise 0
 */
public record CallFailure(
    SteleException exception,
    boolean retriable,
    boolean endpointFailed,
    String leaderEndpoint,
    long retryAfterNanos,
    long ticket) {

  public CallFailure(
      SteleException exception,
      boolean retriable,
      boolean endpointFailed,
      String leaderEndpoint,
      long retryAfterNanos) {
    this(exception, retriable, endpointFailed, leaderEndpoint, retryAfterNanos, 0);
  }

  /** A failure after which neither another attempt nor another endpoint helps. */
  public static CallFailure last(SteleException exception) {
    return new CallFailure(exception, false, false, "", 0);
  }

  /** Whether the node was unreachable, unresponsive, damaged or without a leader. */
  public boolean isOutage() {
    return exception instanceof UnavailableException
        || exception instanceof OutcomeUnknownException
        || exception instanceof CorruptException;
  }

  /** Whether the attempt had no effect, because another one took its place in a lease's queue. */
  public boolean isReplaced() {
    return exception.errorCause().equals(Optional.of(ErrorCause.CALL_REPLACED));
  }

  /** Whether the caller has too many connections to this node, which then executes nothing. */
  public boolean isConnectionLimit() {
    return exception.errorCause().equals(Optional.of(ErrorCause.CONNECTION_LIMIT));
  }

  static CallFailure lastAndEndpointFailed(SteleException exception) {
    return new CallFailure(exception, false, true, "", 0);
  }

  /** A failure of the endpoint, after which another one may help. */
  public static CallFailure elsewhere(SteleException exception) {
    return new CallFailure(exception, true, true, "", 0);
  }

  /**
   * Classifies a failed attempt from its status and details. When in doubt, it assumes that a write
   * may have taken effect.
   */
  public static final class Parser {
    private Parser() {}

    /**
     * Parses the failure of a gRPC call that carried one request.
     *
     * @param write whether the request may change state
     * @param sent whether the request may have left this process
     * @param endpoint the target, for error messages
     */
    public static CallFailure read(
        Status status, @Nullable Metadata trailers, boolean write, boolean sent, String endpoint) {
      return read(status, ErrorDetails.read(status, trailers), write, sent, endpoint);
    }

    /**
     * Parses the rejection of one pipelined call.
     *
     * @param write whether the request may change state
     * @param endpoint the target, for error messages
     */
    public static CallFailure read(com.google.rpc.Status refusal, boolean write, String endpoint) {
      Status code = Status.fromCodeValue(refusal.getCode());
      Status status = code.isOk() ? Status.INTERNAL : code;
      if (!refusal.getMessage().isEmpty()) {
        status = status.withDescription(refusal.getMessage());
      }
      return read(status, ErrorDetails.read(refusal), write, true, endpoint);
    }

    /**
     * Classifies the end of a pipeline's stream for a call without a response. The status describes
     * the stream, not the call: a write may have been executed before the stream ended, unless the
     * node never responded at all.
     *
     * @param write whether the request may change state
     * @param sent whether the request may have left this process
     * @param served whether the node had sent any response on the stream
     * @param endpoint the target, for error messages
     */
    public static CallFailure readEnd(
        Status status,
        Metadata trailers,
        boolean write,
        boolean sent,
        boolean served,
        String endpoint) {
      boolean never =
          switch (status.getCode()) {
            case UNIMPLEMENTED, UNAUTHENTICATED, PERMISSION_DENIED -> !served;
            default -> false;
          };
      return write && sent && !never && !CertificateProblem.isLasting(status.getCause())
          ? unknownOutcome(status, endpoint)
          : read(status, trailers, write, false, endpoint);
    }

    private static CallFailure read(
        Status status, ErrorDetails details, boolean write, boolean sent, String endpoint) {
      ErrorInfo info = details.info();
      if (info == null) {
        return withoutInfo(status, write, sent, endpoint);
      }
      Reason reason = reason(info.getReason());
      if (reason == null) {
        return unknownReason(info.getReason(), status, details, write, endpoint);
      }
      if (reason == Reason.COMPARE_FAILED && !details.text("ticket").isEmpty()) {
        SteleException expired =
            unavailable(Reason.NOT_LEADER, description(status), endpoint, null);
        return new CallFailure(expired, true, false, "", 0, details.number("ticket"));
      }
      CallFailure failure = withReason(reason, description(status), details, write, endpoint);
      boolean contradicts =
          write && mayHaveHappened(details) && !failure.exception().mayHaveHappened();
      return contradicts ? unknownOutcome(status, endpoint) : failure;
    }

    /** Reads the problem that ended a watch, as if a call had failed with it. */
    public static SteleException read(WatchProblem problem, String endpoint) {
      String message = problem.getMessage();
      if (problem.getReason().isEmpty()) {
        return unavailable(Reason.NO_QUORUM, "the node ended the watch", endpoint, null);
      }
      Duration retryAfter =
          problem.getRetryAfterMillis() > 0
              ? Duration.ofMillis(problem.getRetryAfterMillis())
              : null;
      ErrorInfo info =
          ErrorInfo.newBuilder()
              .putMetadata("floor", Long.toString(problem.getFloor()))
              .putMetadata("cause", problem.getCause())
              .build();
      ErrorDetails details = new ErrorDetails(info, problem.getField(), retryAfter);
      Reason reason = reason(problem.getReason());
      if (reason != null) {
        return withReason(reason, message, details, false, endpoint).exception();
      }
      Status status = retryAfter == null ? Status.UNKNOWN : Status.RESOURCE_EXHAUSTED;
      return unknownReason(
              problem.getReason(), status.withDescription(message), details, false, endpoint)
          .exception();
    }

    private static @Nullable Reason reason(String name) {
      for (Reason reason : Reason.values()) {
        if (reason.name().equals(name)) {
          return reason;
        }
      }
      return null;
    }

    private static CallFailure withReason(
        Reason reason, String message, ErrorDetails details, boolean write, String endpoint) {
      return switch (reason) {
        case NOT_LEADER ->
            new CallFailure(
                unavailable(reason, message, endpoint, null),
                true,
                false,
                details.text("leaderEndpoint"),
                0);
        case NO_QUORUM -> CallFailure.elsewhere(unavailable(reason, message, endpoint, null));
        case OVERLOADED -> overloaded(message, details);
        case OUTCOME_UNKNOWN ->
            write
                ? CallFailure.last(
                    new OutcomeUnknownException(at(message, endpoint), null, details.cause()))
                : CallFailure.elsewhere(unavailable(Reason.NO_QUORUM, message, endpoint, null));
        case SESSION_EXPIRED, SEQUENCE_TOO_OLD ->
            CallFailure.last(new SessionExpiredException(reason, message, details.field(), null));
        case CORRUPT ->
            CallFailure.elsewhere(
                new CorruptException(reason, at(message, endpoint), details.field(), null));
        default -> CallFailure.last(refused(reason, message, details));
      };
    }

    private static RefusedException refused(Reason reason, String message, ErrorDetails details) {
      String field = details.field();
      return switch (reason) {
        case COMPARE_FAILED ->
            new CompareFailedException(message, field, details.number("revision"));
        case ALREADY_EXISTS ->
            new AlreadyExistsException(message, field, details.number("revision"));
        case NOT_FOUND -> new NotFoundException(message, field);
        case FENCED -> new FencedException(message, field);
        case LEASE_HELD ->
            new LeaseHeldException(message, field, details.text("holder"), details.number("token"));
        case COMPACTED ->
            new CompactedException(message, field, details.number("floor"), details.cause());
        case WRONG_EPOCH ->
            new WrongEpochException(
                field.startsWith("header") ? message + WrongEndpoints.REMEDY : message,
                field,
                details.text("clusterEpoch").isEmpty() ? null : details.number("clusterEpoch"));
        case KIND_FULL, STORE_FULL, OVER_BUDGET, WINDOW_FULL, LIMIT_REACHED ->
            new LimitExceededException(
                reason,
                message,
                field,
                details.retryAfter(),
                details.text("tenant").isEmpty() ? null : details.text("tenant"),
                details.cause());
        case POOL_EXHAUSTED -> new PoolExhaustedException(message, field, details.retryAfter());
        case UNSAFE_CHANGE -> new UnsafeChangeException(message, field);
        case UNAUTHENTICATED, FORBIDDEN ->
            new ForbiddenException(reason, message, field, null, details.cause());
        default -> new InvalidRequestException(reason, message, field, null, details.cause());
      };
    }

    private static CallFailure overloaded(String message, ErrorDetails details) {
      LimitExceededException exception =
          new LimitExceededException(
              Reason.OVERLOADED, message, details.field(), details.retryAfter());
      // If the server sends no retry delay, the request should not be retried.
      return exception
          .retryAfter()
          .map(delay -> new CallFailure(exception, true, false, "", Math.max(0, delay.toNanos())))
          .orElseGet(() -> CallFailure.last(exception));
    }

    /**
     * Reads a reason that only newer servers know. Its status decides, and whether the server says
     * that something may have happened.
     */
    private static CallFailure unknownReason(
        String reason, Status status, ErrorDetails details, boolean write, String endpoint) {
      if (write && !details.text("mayHaveHappened").equals("false")) {
        return unknownOutcome(status, endpoint);
      }
      String message = reason + " (unknown to this client): " + description(status);
      return switch (status.getCode()) {
        case UNAVAILABLE, DEADLINE_EXCEEDED ->
            CallFailure.elsewhere(unavailable(Reason.NO_QUORUM, message, endpoint, null));
        case RESOURCE_EXHAUSTED ->
            CallFailure.last(
                new LimitExceededException(
                    Reason.LIMIT_REACHED, message, details.field(), details.retryAfter()));
        case UNAUTHENTICATED, PERMISSION_DENIED ->
            CallFailure.last(
                new ForbiddenException(Reason.FORBIDDEN, message, details.field(), null));
        default ->
            CallFailure.last(
                new InvalidRequestException(Reason.INVALID_FIELD, message, details.field(), null));
      };
    }

    /**
     * Reads a failure that no Stele node has described: the transport failed, or something between
     * client and node.
     */
    private static CallFailure withoutInfo(
        Status status, boolean write, boolean sent, String endpoint) {
      String message = description(status);
      if (CertificateProblem.isLasting(status.getCause())) {
        // In TLS 1.3 a client sends before it learns of the refusal, but the node reads nothing.
        return CallFailure.elsewhere(new TlsException(at(message, endpoint), status.getCause()));
      }
      return switch (status.getCode()) {
        case INVALID_ARGUMENT, UNIMPLEMENTED ->
            CallFailure.last(
                new InvalidRequestException(
                    Reason.INVALID_FIELD,
                    at(PreviousReleaseErrors.explain(message), endpoint),
                    null,
                    status.getCause()));
        case UNAUTHENTICATED ->
            CallFailure.last(
                new ForbiddenException(
                    Reason.UNAUTHENTICATED, at(message, endpoint), null, status.getCause()));
        case PERMISSION_DENIED ->
            CallFailure.last(
                new ForbiddenException(
                    Reason.FORBIDDEN, at(message, endpoint), null, status.getCause()));
        default ->
            write && sent
                ? unknownOutcome(status, endpoint)
                : CallFailure.elsewhere(
                    unavailable(Reason.NO_QUORUM, message, endpoint, status.getCause()));
      };
    }

    private static CallFailure unknownOutcome(Status status, String endpoint) {
      String message = at("failed after the request was sent: " + description(status), endpoint);
      return CallFailure.lastAndEndpointFailed(
          new OutcomeUnknownException(message, status.getCause()));
    }

    private static boolean mayHaveHappened(ErrorDetails details) {
      return details.text("mayHaveHappened").equals("true");
    }

    private static UnavailableException unavailable(
        Reason reason, String message, String endpoint, @Nullable Throwable cause) {
      return new UnavailableException(reason, at(message, endpoint), null, cause);
    }

    private static String description(Status status) {
      Optional<String> tls = CertificateProblem.explain(status.getCause());
      if (tls.isPresent()) {
        return tls.get();
      }
      if (status.getCause() instanceof ConnectException) {
        // The transport itself only says "io exception".
        return "unreachable: connection refused";
      }
      if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
        return "timed out waiting for a response";
      }
      String description = status.getDescription();
      return description == null ? status.getCode().name() : description;
    }

    private static String at(String message, String endpoint) {
      return message + " (" + endpoint + ")";
    }
  }

  /**
   * The details that a server sends with a status.
   *
   * @param info in the domain {@code stele}; null if there is none
   * @param field of the request that is wrong; may be empty
   * @param retryAfter null if waiting does not help
   */
  record ErrorDetails(@Nullable ErrorInfo info, String field, @Nullable Duration retryAfter) {
    private static final String DOMAIN = "stele";
    private static final ErrorDetails NONE = new ErrorDetails(null, "", null);

    static ErrorDetails read(Status status, @Nullable Metadata trailers) {
      com.google.rpc.Status full = StatusProto.fromStatusAndTrailers(status, trailers);
      return full == null ? NONE : read(full);
    }

    static ErrorDetails read(com.google.rpc.Status full) {
      try {
        return full.getDetailsCount() == 0 ? NONE : unpack(full);
      } catch (InvalidProtocolBufferException e) {
        // These are not our details. The status alone decides, and assumes the worse case.
        return NONE;
      }
    }

    private static ErrorDetails unpack(com.google.rpc.Status full)
        throws InvalidProtocolBufferException {
      ErrorInfo info = null;
      String field = "";
      Duration retryAfter = null;
      for (Any detail : full.getDetailsList()) {
        if (detail.is(ErrorInfo.class)) {
          ErrorInfo candidate = detail.unpack(ErrorInfo.class);
          if (candidate.getDomain().equals(DOMAIN)) {
            info = PreviousReleaseErrors.complete(candidate, full.getMessage());
          }
        } else if (detail.is(BadRequest.class)) {
          BadRequest bad = detail.unpack(BadRequest.class);
          field = bad.getFieldViolationsCount() == 0 ? "" : bad.getFieldViolations(0).getField();
        } else if (detail.is(RetryInfo.class)) {
          com.google.protobuf.Duration delay = detail.unpack(RetryInfo.class).getRetryDelay();
          retryAfter = Duration.ofSeconds(delay.getSeconds(), delay.getNanos());
        }
      }
      if (field.isEmpty() && info != null) {
        field = info.getMetadataOrDefault("field", "");
      }
      return new ErrorDetails(info, field, retryAfter);
    }

    /** Null if the node names no cause, or a cause of a later release. */
    @Nullable ErrorCause cause() {
      String name = text("cause");
      return Arrays.stream(ErrorCause.values())
          .filter(cause -> cause.name().equals(name))
          .findAny()
          .orElse(null);
    }

    /** Returns the number with this key; 0 if there is none. */
    long number(String key) {
      String text = text(key);
      try {
        return text.isEmpty() ? 0 : Long.parseLong(text);
      } catch (NumberFormatException e) {
        return 0;
      }
    }

    /** Returns the text with this key; empty if there is none. */
    String text(String key) {
      return info == null ? "" : info.getMetadataOrDefault(key, "");
    }
  }
}
