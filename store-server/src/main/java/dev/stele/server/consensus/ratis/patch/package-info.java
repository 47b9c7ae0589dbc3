// SPDX-License-Identifier: Apache-2.0
/** Access to private members of Ratis. docs/internals/ratis-patches.md lists every use. */
@NullMarked
package dev.stele.server.consensus.ratis.patch;

import org.jspecify.annotations.NullMarked;
