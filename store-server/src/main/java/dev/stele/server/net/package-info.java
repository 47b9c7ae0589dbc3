// SPDX-License-Identifier: Apache-2.0
/** Event loops and outgoing connections, which consensus, relays and the listeners all need. */
@NullMarked
package dev.stele.server.net;

import org.jspecify.annotations.NullMarked;
