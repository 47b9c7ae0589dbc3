// SPDX-License-Identifier: Apache-2.0
/** An open RocksDB database: its options, column families and files. */
@NullMarked
package dev.stele.server.storage.rocks;

import org.jspecify.annotations.NullMarked;
