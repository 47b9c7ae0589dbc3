// SPDX-License-Identifier: Apache-2.0
/** etcd's election and lock services. */
@NullMarked
package dev.stele.server.api.etcd.election;

import org.jspecify.annotations.NullMarked;
