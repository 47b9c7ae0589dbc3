// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.Compare;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeRequest.SortOrder;
import dev.stele.proto.etcd.RangeRequest.SortTarget;
import dev.stele.proto.etcd.RequestOp;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Txn.Compare.Relation;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Turns the requests of etcd's KV service into commands, and rejects invalid ones. */
final class EtcdRequests {
  private EtcdRequests() {}

  /** Whether any branch, at any level, puts or deletes. */
  static boolean writes(TxnRequest request) {
    return writes(request.getSuccessList()) || writes(request.getFailureList());
  }

  private static boolean writes(List<RequestOp> branch) {
    for (RequestOp op : branch) {
      if (op.hasRequestTxn() ? writes(op.getRequestTxn()) : !op.hasRequestRange()) {
        return true;
      }
    }
    return false;
  }

  /**
   * @throws RefusedException if the transaction is invalid on any state
   */
  static EtcdTxn parse(TxnRequest request, EtcdLimits limits) {
    EtcdTxn txn = txn(request);
    require(txn.violation(limits));
    return txn;
  }

  /**
   * @throws RefusedException if {@code refusal} is present
   */
  static void require(Optional<Refusal> refusal) {
    if (refusal.isPresent()) {
      throw new RefusedException(EtcdErrors.failure(refusal.get()));
    }
  }

  /**
   * @throws RefusedException if the request is invalid on any state
   */
  static void check(RangeRequest request, EtcdLimits limits) {
    if (request.getKey().isEmpty()) {
      throw EtcdError.EMPTY_KEY.exception();
    }
    checkSort(request);
    if (request.getKey().size() + request.getRangeEnd().size() > limits.requestBytes()) {
      throw EtcdError.REQUEST_TOO_LARGE.exception();
    }
  }

  private static void checkSort(RangeRequest request) {
    if (request.getSortOrder() == SortOrder.UNRECOGNIZED
        || request.getSortTarget() == SortTarget.UNRECOGNIZED) {
      throw EtcdError.INVALID_SORT.exception();
    }
  }

  static KeyRange range(RangeRequest request) {
    return EtcdKeys.range(bytes(request.getKey()), bytes(request.getRangeEnd()));
  }

  private static EtcdTxn txn(TxnRequest request) {
    return new EtcdTxn(
        map(request.getCompareList(), EtcdRequests::compare),
        map(request.getSuccessList(), EtcdRequests::step),
        map(request.getFailureList(), EtcdRequests::step));
  }

  /** Most of these lists have one element or none, for which a stream costs more than the work. */
  private static <A, B> List<B> map(List<A> from, Function<A, B> convert) {
    if (from.isEmpty()) {
      return List.of();
    }
    List<B> to = new ArrayList<>(from.size());
    for (int i = 0; i < from.size(); i++) {
      to.add(convert.apply(from.get(i)));
    }
    return to;
  }

  private static EtcdStep step(RequestOp op) {
    return switch (op.getRequestCase()) {
      case REQUEST_RANGE -> read(op.getRequestRange());
      case REQUEST_PUT -> put(op.getRequestPut());
      case REQUEST_DELETE_RANGE -> delete(op.getRequestDeleteRange());
      case REQUEST_TXN -> txn(op.getRequestTxn());
      // etcd's error for an empty operation.
      case REQUEST_NOT_SET -> throw EtcdError.KEY_NOT_FOUND.exception();
    };
  }

  private static EtcdStep read(RangeRequest range) {
    checkSort(range);
    return new EtcdStep.Range(
        bytes(range.getKey()), bytes(range.getRangeEnd()), range.getRevision());
  }

  private static EtcdStep put(PutRequest put) {
    return new EtcdStep.Put(
        bytes(put.getKey()),
        bytes(put.getValue()),
        put.getLease(),
        put.getIgnoreValue(),
        put.getIgnoreLease(),
        put.getPrevKv());
  }

  private static EtcdStep delete(DeleteRangeRequest delete) {
    return new EtcdStep.Delete(
        bytes(delete.getKey()), bytes(delete.getRangeEnd()), delete.getPrevKv());
  }

  private static EtcdCompare compare(Compare compare) {
    EtcdCompare.Target target =
        switch (compare.getTarget()) {
          case VERSION -> EtcdCompare.Target.VERSION;
          case CREATE -> EtcdCompare.Target.CREATE;
          case MOD -> EtcdCompare.Target.MOD;
          case VALUE -> EtcdCompare.Target.VALUE;
          case LEASE -> EtcdCompare.Target.LEASE;
          case UNRECOGNIZED -> throw unknown("target", compare.getTargetValue());
        };
    long number =
        switch (target) {
          case VERSION -> compare.getVersion();
          case CREATE -> compare.getCreateRevision();
          case MOD -> compare.getModRevision();
          case LEASE -> compare.getLease();
          case VALUE -> 0;
        };
    return new EtcdCompare(
        bytes(compare.getKey()),
        bytes(compare.getRangeEnd()),
        target,
        relation(compare),
        number,
        target == EtcdCompare.Target.VALUE ? bytes(compare.getValue()) : Bytes.EMPTY);
  }

  private static Relation relation(Compare compare) {
    return switch (compare.getResult()) {
      case EQUAL -> Relation.EQUAL;
      case GREATER -> Relation.GREATER;
      case LESS -> Relation.LESS;
      case NOT_EQUAL -> Relation.NOT_EQUAL;
      case UNRECOGNIZED -> throw unknown("result", compare.getResultValue());
    };
  }

  private static RefusedException unknown(String field, int value) {
    return new RefusedException(
        Reason.INVALID_FIELD,
        "compare." + field,
        "a compare has the unknown " + field + " " + value);
  }

  private static Bytes bytes(ByteString wire) {
    return KeyValues.bytes(wire);
  }
}
