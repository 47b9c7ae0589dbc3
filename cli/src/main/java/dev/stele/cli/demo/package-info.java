// SPDX-License-Identifier: Apache-2.0
/** A one-minute demo of a cluster and two controllers under faults. */
@NullMarked
package dev.stele.cli.demo;

import org.jspecify.annotations.NullMarked;
