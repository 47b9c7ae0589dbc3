// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RequestOp;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.command.EtcdOutcome;
import java.util.List;

/**
 * What the response of a transaction reads from the store.
 *
 * @param any whether it has keys
 * @param scans whether finding them can be slow
 * @param oldestRevision the oldest revision that a range names; {@link Long#MAX_VALUE} if none does
 */
record TxnReads(boolean any, boolean scans, long oldestRevision) {
  private static final TxnReads NONE = new TxnReads(false, false, Long.MAX_VALUE);

  /** An upper bound, whichever branches run. */
  static TxnReads atMost(TxnRequest request) {
    boolean compareScans = false;
    for (int i = 0; i < request.getCompareCount(); i++) {
      compareScans |= !request.getCompare(i).getRangeEnd().isEmpty();
    }
    return new TxnReads(false, compareScans, Long.MAX_VALUE)
        .and(atMost(request.getSuccessList()))
        .and(atMost(request.getFailureList()));
  }

  private static TxnReads atMost(List<RequestOp> branch) {
    TxnReads all = NONE;
    for (int i = 0; i < branch.size(); i++) {
      RequestOp op = branch.get(i);
      all = all.and(op.hasRequestTxn() ? atMost(op.getRequestTxn()) : ofStep(op));
    }
    return all;
  }

  /** For the branches that ran. */
  static TxnReads of(RequestOp op, EtcdOutcome outcome) {
    if (!op.hasRequestTxn()) {
      return ofStep(op);
    }
    List<RequestOp> branch = branch(op.getRequestTxn(), outcome);
    TxnReads all = NONE;
    for (int i = 0; i < branch.size(); i++) {
      all = all.and(of(branch.get(i), outcome.steps().get(i)));
    }
    return all;
  }

  static TxnReads of(RangeRequest range) {
    boolean isPast = range.getRevision() > 0;
    return new TxnReads(
        true,
        isPast || !range.getRangeEnd().isEmpty(),
        isPast ? range.getRevision() : Long.MAX_VALUE);
  }

  static List<RequestOp> branch(TxnRequest request, EtcdOutcome outcome) {
    return outcome.succeeded() ? request.getSuccessList() : request.getFailureList();
  }

  private static TxnReads ofStep(RequestOp op) {
    if (op.hasRequestRange()) {
      return of(op.getRequestRange());
    }
    DeleteRangeRequest delete = op.getRequestDeleteRange();
    return op.getRequestPut().getPrevKv() || delete.getPrevKv()
        ? new TxnReads(true, !delete.getRangeEnd().isEmpty(), Long.MAX_VALUE)
        : NONE;
  }

  private TxnReads and(TxnReads other) {
    return new TxnReads(
        any || other.any, scans || other.scans, Math.min(oldestRevision, other.oldestRevision));
  }
}
