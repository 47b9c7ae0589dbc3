// SPDX-License-Identifier: Apache-2.0
/** The Ratis integration: settings, files, the state machine, and workarounds for its bugs. */
@NullMarked
package dev.stele.server.consensus.ratis;

import org.jspecify.annotations.NullMarked;
