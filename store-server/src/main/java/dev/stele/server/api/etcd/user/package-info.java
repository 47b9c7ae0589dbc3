// SPDX-License-Identifier: Apache-2.0
/** etcd's users, roles and passwords, on top of Stele's permissions. */
@NullMarked
package dev.stele.server.api.etcd.user;

import org.jspecify.annotations.NullMarked;
