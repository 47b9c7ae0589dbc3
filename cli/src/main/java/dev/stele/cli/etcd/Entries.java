// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.proto.etcd.KeyValue;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** etcd's keys with their values and revisions, in key order, read once. */
@FunctionalInterface
interface Entries {
  /** The next entry; null at the end. */
  @Nullable KeyValue next() throws IOException, InterruptedException;
}
