// SPDX-License-Identifier: Apache-2.0
/** etcd's snapshot files: a bbolt database, followed by its SHA-256. */
@NullMarked
package dev.stele.server.api.etcd.snapshot;

import org.jspecify.annotations.NullMarked;
