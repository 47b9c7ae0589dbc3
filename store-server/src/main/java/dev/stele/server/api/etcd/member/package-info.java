// SPDX-License-Identifier: Apache-2.0
/** etcd's member list, and changes to it. */
@NullMarked
package dev.stele.server.api.etcd.member;

import org.jspecify.annotations.NullMarked;
