// SPDX-License-Identifier: Apache-2.0
/** The gRPC services. */
@NullMarked
package dev.stele.server.api.grpc;

import org.jspecify.annotations.NullMarked;
