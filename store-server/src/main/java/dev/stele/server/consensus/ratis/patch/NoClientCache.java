// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.common.cache.AbstractCache;
import org.apache.ratis.thirdparty.com.google.common.cache.CacheStats;
import org.jspecify.annotations.Nullable;

/**
 * A cache that keeps nothing. Ratis would keep the reply to every entry for clients that retry, and
 * the last write of each client for its reads. Stele does neither through Ratis.
 */
public final class NoClientCache extends AbstractCache<Object, Object> {
  private NoClientCache() {}

  /** Replaces both caches of a division that has not started yet. */
  public static void installAt(RaftServer.Division division) {
    RatisInternals.get().replaceClientCaches(division, new NoClientCache());
  }

  @Override
  public @Nullable Object getIfPresent(Object key) {
    return null;
  }

  @Override
  public Object get(Object key, Callable<?> loader) throws ExecutionException {
    try {
      return loader.call();
    } catch (Exception e) {
      throw new ExecutionException(e);
    }
  }

  @Override
  public void put(Object key, Object value) {}

  @Override
  public void invalidate(Object key) {}

  @Override
  public void invalidateAll() {}

  @Override
  public long size() {
    return 0;
  }

  @Override
  public CacheStats stats() {
    return new CacheStats(0, 0, 0, 0, 0, 0);
  }
}
