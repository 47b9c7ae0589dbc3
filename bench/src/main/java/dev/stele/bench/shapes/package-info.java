// SPDX-License-Identifier: Apache-2.0
/**
 * Runs many shapes of load on Stele and on etcd, to find those that Stele handles far worse.
 *
 * <p>A {@code Shape} has one value of each dimension, and any two values of different dimensions
 * meet in at least one shape. Each caller has one operation in flight, and every response is
 * verified. etcd's counterpart of a relay is its second follower, which also serves reads and
 * watches from its own copy.
 *
 * <p>The store {@code small} has 2,000 keys, and {@code deleted} adds 264,000 deleted ones. {@code
 * history} has a key with 20,000 versions, {@code million} a million keys, and {@code leases}
 * 82,000 leases. The published results measure {@code migrated} in a run of its own. The neighbors
 * are 100 watchers of large events at 1 Mbit/s, 1,000 idle watch streams, or a spinning thread per
 * core.
 *
 * <p>A shape may cost three times etcd's CPU time, and twice its own with ten times the data. 256
 * callers must reach 0.7 times the rate of 16, and a paged list may take 1.3 times as long as on
 * etcd.
 *
 * <p>Both systems have three voters with TLS between them. After a warm-up of 40 s for Stele, each
 * shape runs for 500 ms ({@code --duration}). One that exceeds its limit runs again for twice as
 * long, so that a one-time cost does not count.
 *
 * <p>CPU time is the sum over the voters, and over the relay in its own shapes. It includes garbage
 * collection, but neither the JIT compiler nor flushes and compactions that start later. What the
 * neighbors cost alone is subtracted, up to two thirds of the total. After it fills a store, the
 * benchmark waits for idle servers for up to 10 s, or five minutes after a compaction. It then
 * measures without a warning, even if they are still busy.
 */
@NullMarked
package dev.stele.bench.shapes;

import org.jspecify.annotations.NullMarked;
