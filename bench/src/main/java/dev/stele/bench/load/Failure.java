// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/**
 * Why an operation gave no result.
 *
 * @param reason as in the table of errors, for instance {@code NO_QUORUM}
 * @param mayHaveHappened whether a write may have taken effect, or may yet
 */
public record Failure(String reason, boolean mayHaveHappened) {}
