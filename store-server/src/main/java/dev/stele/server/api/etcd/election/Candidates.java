// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.Compare;
import dev.stele.proto.etcd.Compare.CompareTarget;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.RequestOp;
import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.port.StateStore;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The keys of the contenders for a lock or an election. Each is the name, a slash and a lease id in
 * hex. The key with the lowest create revision wins, as in the recipes of etcd's own clients, so
 * both can compete for one name.
 *
 * @param prefix the name and the slash
 */
record Candidates(ByteString prefix) {
  static Candidates named(ByteString name) {
    ByteString prefix = name.concat(ByteString.copyFromUtf8("/"));
    if (!EtcdKeys.fits(Bytes.wrap(prefix.toByteArray()))) {
      throw EtcdError.REQUEST_TOO_LARGE.exception();
    }
    return new Candidates(prefix);
  }

  ByteString key(long lease) {
    return prefix.concat(ByteString.copyFromUtf8(Long.toString(lease, 16)));
  }

  KeyRange range() {
    return KeyRange.prefix(encode(prefix).bytes());
  }

  static Key encode(ByteString key) {
    return EtcdKeys.encode(Bytes.wrap(key.toByteArray()));
  }

  /** The candidate that has won. */
  Optional<Key> first(EtcdReader reader) {
    return best(reader, Long.MAX_VALUE, Comparator.naturalOrder());
  }

  /** The last candidate that came before {@code createRevision}. */
  Optional<Key> lastBefore(EtcdReader reader, long createRevision) {
    return best(reader, createRevision, Comparator.reverseOrder());
  }

  private Optional<Key> best(EtcdReader reader, long before, Comparator<Long> order) {
    List<EtcdHead> best = new ArrayList<>(1);
    reader.heads(
        range(),
        head -> {
          if (head.createRevision() < before
              && (best.isEmpty()
                  || order.compare(head.createRevision(), best.get(0).createRevision()) < 0)) {
            best.clear();
            best.add(head);
          }
          return true;
        });
    return best.stream().findFirst().map(EtcdHead::key);
  }

  /** A reader of the latest state of {@code snapshot}. */
  static EtcdReader latest(StateStore.Snapshot snapshot) {
    return snapshot.etcdBefore(Position.behind(snapshot.meta().revision())).orElseThrow();
  }

  static Compare.Builder created(ByteString key, long revision) {
    return Compare.newBuilder()
        .setKey(key)
        .setTarget(CompareTarget.CREATE)
        .setCreateRevision(revision);
  }

  static Compare.Builder modified(ByteString key, long revision) {
    return Compare.newBuilder().setKey(key).setTarget(CompareTarget.MOD).setModRevision(revision);
  }

  static RequestOp.Builder delete(ByteString key) {
    return RequestOp.newBuilder()
        .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(key));
  }
}
