// SPDX-License-Identifier: Apache-2.0
/** Reads rows from one snapshot of RocksDB, with the summaries and the index that shorten reads. */
@NullMarked
package dev.stele.server.storage.scan;

import org.jspecify.annotations.NullMarked;
