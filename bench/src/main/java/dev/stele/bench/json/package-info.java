// SPDX-License-Identifier: Apache-2.0
/** Compares the latency of the JSON API with that of gRPC. */
@NullMarked
package dev.stele.bench.json;

import org.jspecify.annotations.NullMarked;
