// SPDX-License-Identifier: Apache-2.0
/**
 * Histories: clients' requests to a cluster and the responses, as records and as files.
 *
 * <p>They are the contract between workloads, which write them, and checkers, which read them.
 * Neither knows the other, and a file can be checked again at any time. {@link
 * dev.stele.jepsen.history.Action} lists what each workload records.
 */
@NullMarked
package dev.stele.jepsen.history;

import org.jspecify.annotations.NullMarked;
