// SPDX-License-Identifier: Apache-2.0
/**
 * Runs the fault tests. A test run, called a cell, is a set of workloads and one fault on one
 * cluster.
 */
@NullMarked
package dev.stele.jepsen.run;

import org.jspecify.annotations.NullMarked;
