// SPDX-License-Identifier: Apache-2.0
/** etcd's v3 services, on the shared request layer. */
@NullMarked
package dev.stele.server.api.etcd;

import org.jspecify.annotations.NullMarked;
