// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import io.grpc.Status;
import io.grpc.Status.Code;

/**
 * etcd's errors. Clients compare the whole text, so it must not change. Handlers fail with an
 * ordinary {@link Failure}, which {@link EtcdErrors} translates when the call ends.
 */
public enum EtcdError {
  EMPTY_KEY(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "key is not provided"),
  KEY_NOT_FOUND(Code.INVALID_ARGUMENT, Reason.NOT_FOUND, "key not found"),
  VALUE_PROVIDED(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "value is provided"),
  LEASE_PROVIDED(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "lease is provided"),
  TOO_MANY_OPS(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "too many operations in txn request"),
  DUPLICATE_KEY(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "duplicate key given in txn request"),
  INVALID_SORT(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "invalid sort option"),
  REQUEST_TOO_LARGE(Code.INVALID_ARGUMENT, Reason.BODY_TOO_LARGE, "request is too large"),
  USER_EMPTY(Code.INVALID_ARGUMENT, Reason.UNAUTHENTICATED, "user name is empty"),
  AUTH_FAILED(
      Code.INVALID_ARGUMENT,
      Reason.UNAUTHENTICATED,
      "authentication failed, invalid user ID or password"),
  COMPACTED(Code.OUT_OF_RANGE, Reason.COMPACTED, "mvcc: required revision has been compacted"),
  FUTURE_REVISION(
      Code.OUT_OF_RANGE, Reason.INVALID_FIELD, "mvcc: required revision is a future revision"),
  LEASE_TTL_TOO_LARGE(Code.OUT_OF_RANGE, Reason.INVALID_FIELD, "too large lease TTL"),
  LEASE_NOT_FOUND(Code.NOT_FOUND, Reason.NOT_FOUND, "requested lease not found"),
  LEASE_EXISTS(Code.FAILED_PRECONDITION, Reason.ALREADY_EXISTS, "lease already exists"),
  AUTH_NOT_ENABLED(Code.FAILED_PRECONDITION, Reason.INVALID_FIELD, "authentication is not enabled"),
  BAD_TRANSFEREE(Code.FAILED_PRECONDITION, Reason.INVALID_FIELD, "bad leader transferee"),
  MEMBER_NOT_FOUND(Code.NOT_FOUND, Reason.NOT_FOUND, "member not found"),
  MEMBER_BAD_URLS(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "given member URLs are invalid"),
  PEER_URL_EXISTS(Code.FAILED_PRECONDITION, Reason.ALREADY_EXISTS, "Peer URLs already exists"),
  LEARNER_NOT_READY(
      Code.FAILED_PRECONDITION,
      Reason.UNSAFE_CHANGE,
      "can only promote a learner member which is in sync with leader"),
  ROOT_USER_MISSING(Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "root user does not exist"),
  ROOT_ROLE_MISSING(
      Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "root user does not have root role"),
  USER_EXISTS(Code.FAILED_PRECONDITION, Reason.ALREADY_EXISTS, "user name already exists"),
  USER_NOT_FOUND(Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "user name not found"),
  ROLE_EMPTY(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "role name is empty"),
  ROLE_EXISTS(Code.FAILED_PRECONDITION, Reason.ALREADY_EXISTS, "role name already exists"),
  ROLE_NOT_FOUND(Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "role name not found"),
  ROLE_NOT_GRANTED(Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "role is not granted to the user"),
  PERMISSION_NOT_GRANTED(
      Code.FAILED_PRECONDITION, Reason.NOT_FOUND, "permission is not granted to the role"),
  INVALID_AUTH_MANAGEMENT(Code.INVALID_ARGUMENT, Reason.INVALID_FIELD, "invalid auth management"),
  PERMISSION_DENIED(Code.PERMISSION_DENIED, Reason.FORBIDDEN, "permission denied"),
  INVALID_TOKEN(Code.UNAUTHENTICATED, Reason.UNAUTHENTICATED, "invalid auth token"),
  NO_SPACE(Code.RESOURCE_EXHAUSTED, Reason.STORE_FULL, "mvcc: database space exceeded"),
  TOO_MANY_REQUESTS(Code.UNKNOWN, Reason.OVERLOADED, "too many requests"),
  LEADER_CHANGED(Code.UNAVAILABLE, Reason.NOT_LEADER, "leader changed"),
  TIMEOUT(Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN, "request timed out"),
  /** Ends the watches of Go's client permanently, unlike any other UNAVAILABLE. */
  NO_LEADER(Code.UNAVAILABLE, Reason.NO_QUORUM, "no leader");

  private final Code code;
  private final Reason reason;
  private final String text;

  EtcdError(Code code, Reason reason, String text) {
    this.code = code;
    this.reason = reason;
    this.text = "etcdserver: " + text;
  }

  /** What the client receives. */
  public Status status() {
    return code.toStatus().withDescription(text);
  }

  /** A failure that reaches the client as this error, also if another node forwarded the call. */
  public Failure failure() {
    return EtcdErrors.verbatim(reason, code, text);
  }

  public RefusedException exception() {
    return new RefusedException(failure());
  }
}
