// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.LeaseLeasesResponse;
import dev.stele.proto.etcd.LeaseStatus;
import dev.stele.proto.etcd.LeaseTimeToLiveResponse;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeRequest.SortTarget;
import dev.stele.proto.etcd.RangeResponse;
import dev.stele.proto.etcd.RequestOp;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.etcd.ResponseOp;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.TxnResponse;
import dev.stele.proto.etcd.WatchResponse;
import java.util.Comparator;
import java.util.List;

/** Removes from a response what may differ between two correct servers. */
final class Canonical {
  private static final Comparator<ByteString> BYTES =
      ByteString.unsignedLexicographicalComparator();

  private Canonical() {}

  static ResponseHeader header(Message response) {
    return (ResponseHeader)
        response.getField(response.getDescriptorForType().findFieldByName("header"));
  }

  static Message of(Message request, Message response) {
    ResponseHeader header =
        ResponseHeader.newBuilder().setRevision(header(response).getRevision()).build();
    return body(request, response).toBuilder()
        .setField(response.getDescriptorForType().findFieldByName("header"), header)
        .build();
  }

  private static Message body(Message request, Message response) {
    if (response instanceof RangeResponse range) {
      return range((RangeRequest) request, range);
    }
    if (response instanceof TxnResponse txn) {
      return txn((TxnRequest) request, txn);
    }
    if (response instanceof LeaseTimeToLiveResponse lease) {
      return lease.toBuilder()
          .setTTL(Long.signum(lease.getTTL()))
          .clearKeys()
          .addAllKeys(lease.getKeysList().stream().sorted(BYTES).toList())
          .build();
    }
    if (response instanceof LeaseLeasesResponse leases) {
      return leases.toBuilder()
          .clearLeases()
          .addAllLeases(
              leases.getLeasesList().stream()
                  .sorted(Comparator.comparingLong(LeaseStatus::getID))
                  .toList())
          .build();
    }
    return response;
  }

  /**
   * etcd's sort is not stable. So this keeps the sorted field of each key in order, and then,
   * unless the limit chose among ties, all keys in key order.
   */
  private static RangeResponse range(RangeRequest request, RangeResponse response) {
    if (request.getSortTarget() == SortTarget.KEY) {
      return response;
    }
    RangeResponse.Builder canonical = response.toBuilder().clearKvs();
    response.getKvsList().forEach(kv -> canonical.addKvs(sortedField(request.getSortTarget(), kv)));
    if (!response.getMore()) {
      response.getKvsList().stream()
          .sorted(Comparator.comparing(KeyValue::getKey, BYTES))
          .forEach(canonical::addKvs);
    }
    return canonical.build();
  }

  private static KeyValue.Builder sortedField(SortTarget target, KeyValue kv) {
    return switch (target) {
      case VERSION -> KeyValue.newBuilder().setVersion(kv.getVersion());
      case CREATE -> KeyValue.newBuilder().setCreateRevision(kv.getCreateRevision());
      case MOD -> KeyValue.newBuilder().setModRevision(kv.getModRevision());
      default -> KeyValue.newBuilder().setValue(kv.getValue());
    };
  }

  private static TxnResponse txn(TxnRequest request, TxnResponse response) {
    List<RequestOp> branch =
        response.getSucceeded() ? request.getSuccessList() : request.getFailureList();
    TxnResponse.Builder canonical = response.toBuilder();
    for (int i = 0; i < Math.min(branch.size(), response.getResponsesCount()); i++) {
      ResponseOp op = response.getResponses(i);
      if (op.hasResponseRange()) {
        canonical
            .getResponsesBuilder(i)
            .setResponseRange(range(branch.get(i).getRequestRange(), op.getResponseRange()));
      } else if (op.hasResponseTxn()) {
        canonical
            .getResponsesBuilder(i)
            .setResponseTxn(txn(branch.get(i).getRequestTxn(), op.getResponseTxn()));
      }
    }
    return canonical.build();
  }

  /**
   * At the compact revision itself, etcd has lost the previous values, and releases before 3.4.34
   * and 3.5.16 also the deletes. Stele has both.
   */
  static WatchResponse events(WatchResponse response, long compactRevision) {
    WatchResponse.Builder canonical = response.toBuilder().clearHeader().clearEvents();
    for (Event event : response.getEventsList()) {
      if (event.getKv().getModRevision() != compactRevision) {
        canonical.addEvents(event);
      } else if (event.getType() == Event.EventType.PUT) {
        canonical.addEvents(event.toBuilder().clearPrevKv());
      }
    }
    return canonical.build();
  }
}
