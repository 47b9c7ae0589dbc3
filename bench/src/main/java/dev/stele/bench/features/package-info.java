// SPDX-License-Identifier: Apache-2.0
/**
 * Times each feature through each interface, beside the plain calls that its job needs.
 *
 * <p>A job's baseline is the least that a competent user would do with puts, gets and lists alone:
 * one write for each change that must be durable, at the job's own concurrency, or in full
 * transactions if the job knows all its writes at once. Never add a call to a baseline because the
 * implementation happens to make that call.
 */
@NullMarked
package dev.stele.bench.features;

import org.jspecify.annotations.NullMarked;
