// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import com.google.protobuf.ByteString;
import dev.stele.cli.etcd.EtcdSource.ResponseTooLargeException;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeResponse;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * All of etcd's keys at one revision, with one page in memory. etcd limits a page by keys and not
 * by bytes, so the limit follows the size of the values.
 */
final class KeyPages implements Entries {
  private static final int FIRST_LIMIT = 8;

  /** As in Kubernetes' own lists. etcd builds each page in memory, whatever its size. */
  private static final int MAX_LIMIT = 500;

  private static final int TARGET_BYTES = 4 << 20;

  private final EtcdSource source;
  private final long revision;
  private final Queue<KeyValue> page = new ArrayDeque<>();
  private ByteString from = EtcdSource.ZERO;
  private long limit = FIRST_LIMIT;
  private boolean more = true;

  KeyPages(EtcdSource source, long revision) {
    this.source = source;
    this.revision = revision;
  }

  @Override
  public @Nullable KeyValue next() throws InterruptedException {
    while (page.isEmpty() && more) {
      fetch();
    }
    return page.poll();
  }

  private void fetch() throws InterruptedException {
    RangeRequest.Builder request =
        RangeRequest.newBuilder()
            .setKey(from)
            .setRangeEnd(EtcdSource.ZERO)
            .setRevision(revision)
            .setLimit(limit);
    RangeResponse response;
    try {
      response = source.range(request.build());
    } catch (ResponseTooLargeException e) {
      if (limit == 1) {
        throw ImportLimits.hugeValue(source.range(request.setKeysOnly(true).build()).getKvs(0));
      }
      limit = Math.max(1, limit / FIRST_LIMIT);
      return;
    }
    page.addAll(response.getKvsList());
    more = response.getMore();
    if (!page.isEmpty()) {
      from = response.getKvs(page.size() - 1).getKey().concat(EtcdSource.ZERO);
      long fitting = (long) page.size() * TARGET_BYTES / response.getSerializedSize();
      limit = Math.max(1, Math.min(fitting, Math.min(2 * limit, MAX_LIMIT)));
    }
  }
}
