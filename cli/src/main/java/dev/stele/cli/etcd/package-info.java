// SPDX-License-Identifier: Apache-2.0
/** The commands below {@code stele etcd}: migration from etcd. */
@NullMarked
package dev.stele.cli.etcd;

import org.jspecify.annotations.NullMarked;
