// SPDX-License-Identifier: Apache-2.0
/** Connections of all listeners: event loops, TLS and connection limits. Independent of any API. */
@NullMarked
package dev.stele.server.transport;

import org.jspecify.annotations.NullMarked;
