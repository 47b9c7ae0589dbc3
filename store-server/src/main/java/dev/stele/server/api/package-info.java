// SPDX-License-Identifier: Apache-2.0
/**
 * Assembles the listeners. Each subpackage serves one protocol: it parses a request, calls the
 * request layer and encodes the result.
 *
 * <p>Nothing here may block an event loop. A write is answered by the thread that completes its
 * proposal. A read runs on a small pool of threads that may wait for the disk.
 */
@NullMarked
package dev.stele.server.api;

import org.jspecify.annotations.NullMarked;
