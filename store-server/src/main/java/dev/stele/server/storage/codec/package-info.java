// SPDX-License-Identifier: Apache-2.0
/** The byte formats of the rows in RocksDB. */
@NullMarked
package dev.stele.server.storage.codec;

import org.jspecify.annotations.NullMarked;
