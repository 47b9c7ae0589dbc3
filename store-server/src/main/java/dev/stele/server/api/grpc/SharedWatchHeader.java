// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The encoded header of all responses. Thousands of watches may send the same revision, so it is
 * encoded once for each revision. Its other fields, like the leader, are 10 ms old at most.
 */
final class SharedWatchHeader {
  private static final Duration FRESH = Duration.ofMillis(10);

  private final ServerContext context;
  private final ResponseHeaders headers;
  private volatile @Nullable Encoded last;

  SharedWatchHeader(ServerContext context, ResponseHeaders headers) {
    this.context = context;
    this.headers = headers;
  }

  private record Encoded(long revision, long nanos, Bytes bytes) {}

  /** The header, encoded as a field of the response. */
  Bytes bytes() {
    StoreMeta meta = context.store().meta();
    long now = context.ticker().nanos();
    Encoded known = last;
    if (known == null
        || known.revision() != meta.revision()
        || now - known.nanos() > FRESH.toNanos()) {
      Bytes bytes = WatchEncoder.field(WatchResponse.HEADER_FIELD_NUMBER, headers.header(meta));
      known = new Encoded(meta.revision(), now, bytes);
      last = known;
    }
    return known.bytes();
  }
}
