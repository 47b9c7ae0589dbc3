// SPDX-License-Identifier: Apache-2.0
/** What all gRPC calls share: authentication, limits, metrics, deadlines and errors. */
@NullMarked
package dev.stele.server.transport.call;

import org.jspecify.annotations.NullMarked;
