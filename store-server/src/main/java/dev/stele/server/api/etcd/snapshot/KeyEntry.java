// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import dev.stele.proto.etcd.KeyValue;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A key without its value, which stays in the store or in a file until it is needed.
 *
 * @param head has no value. Version 0 marks a delete
 * @param valueOffset where the value is in its file; 0 if it is in a store
 */
public record KeyEntry(KeyValue head, long valueOffset, int valueBytes) {
  /** Entries in some order, read once. */
  public interface Cursor {
    /** Null at the end. */
    @Nullable KeyEntry next() throws IOException;
  }
}
