// SPDX-License-Identifier: Apache-2.0
/** Roles, grants and tenants. They are facts, which only an admin can write. */
@NullMarked
package dev.stele.client.auth;

import org.jspecify.annotations.NullMarked;
