// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.transport.RequestQuota;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The quota for calls inside of one stream. Each uses as much of its connection's quota as a unary
 * call. The nodes' own streams have no limit. Thread-safe.
 */
public final class StreamQuota {
  /** For the nodes' own streams. */
  static final StreamQuota UNBOUNDED = new StreamQuota(null, new RequestQuota.Share());

  private final @Nullable RequestQuota quota;
  private final RequestQuota.Share share;

  StreamQuota(@Nullable RequestQuota quota, RequestQuota.Share share) {
    this.quota = quota;
    this.share = share;
  }

  /** Begins a call with a request of {@code bytes}. Returns false if there is no room. */
  public boolean take(long bytes) {
    if (quota == null) {
      return true;
    }
    if (!quota.begin(share)) {
      return false;
    }
    if (!quota.take(0, bytes)) {
      quota.leave(share, 1);
      return false;
    }
    return true;
  }

  /** Ends {@code calls}, whose requests had {@code bytes} together. */
  public void giveBack(int calls, long bytes) {
    if (quota != null && calls > 0) {
      quota.giveBack(bytes);
      quota.end(share, calls);
    }
  }

  /** How long a caller that is refused now should wait before it tries again. */
  public Duration refuse(long nowNanos) {
    return quota == null ? Duration.ZERO : quota.refuse(nowNanos);
  }
}
