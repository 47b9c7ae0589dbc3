// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.nio.ByteBuffer;

/**
 * A value that was read.
 *
 * @param revision that wrote it
 */
public record Found(long revision, ByteBuffer value) {}
