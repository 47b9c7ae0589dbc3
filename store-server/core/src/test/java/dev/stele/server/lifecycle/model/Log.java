// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A Raft log that is not empty. Equal logs are the same object. Leaders of one history never
 * overlap in a {@link World}, so the order of terms and indexes is the order of appends, which a
 * stamp records. In a {@link CopyWorld}, the stamp contains the term.
 */
final class Log {
  final @Nullable Log previous;
  final int length;
  final int stamp;
  final Config config;

  /** The length of the log at the entry of {@link #config}. */
  final int configIndex;

  final History history;

  /** Its place in the list of positions while {@link Fingerprints} computes a key; otherwise -1. */
  int position = -1;

  private final Map<List<Object>, Log> successors = new HashMap<>();

  /**
   * @param cluster the cluster id, which a restore keeps
   * @param group the Raft group: 0 unless the cluster was restored
   */
  record History(int cluster, int group) {}

  Log(@Nullable Log previous, int stamp, Config config, History history) {
    this.previous = previous;
    this.length = previous == null ? 1 : previous.length + 1;
    this.stamp = stamp;
    this.config = config;
    this.configIndex =
        previous != null && previous.config.equals(config) ? previous.configIndex : length;
    this.history = history;
  }

  Log append(int nextStamp, Config nextConfig) {
    return successors.computeIfAbsent(
        List.of(nextStamp, nextConfig), key -> new Log(this, nextStamp, nextConfig, history));
  }

  static @Nullable Log prefix(@Nullable Log log, int length) {
    Log at = log;
    while (at != null && at.length > length) {
      at = at.previous;
    }
    return at;
  }

  static boolean contains(@Nullable Log log, @Nullable Log prefix) {
    return prefix == null || prefix(log, prefix.length) == prefix;
  }

  /** The longest prefix of both. */
  static @Nullable Log common(@Nullable Log one, @Nullable Log other) {
    Log at = one == null || other == null ? null : prefix(one, other.length);
    Log twin = at == null ? null : prefix(other, at.length);
    while (at != twin) {
      at = at.previous;
      twin = twin.previous;
    }
    return at;
  }

  static @Nullable Log longer(@Nullable Log one, @Nullable Log other) {
    return one == null || (other != null && other.length > one.length) ? other : one;
  }

  static int stamp(@Nullable Log log) {
    return log == null ? 0 : log.stamp;
  }
}
