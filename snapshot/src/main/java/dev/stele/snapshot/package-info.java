// SPDX-License-Identifier: Apache-2.0
/**
 * The portable snapshot: all facts at one revision in one file, for backups and for processes that
 * start without the store. {@code docs/reference/snapshot-format.md} describes the format. This
 * package is independent of the store's storage and protocol.
 */
@NullMarked
package dev.stele.snapshot;

import org.jspecify.annotations.NullMarked;
