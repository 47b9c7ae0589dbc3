// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Optional;

/**
 * The result of a get.
 *
 * @param fact empty if the fact does not exist
 * @param info the node that responded, the revision of the response, and its maximum staleness
 * @param <T> the type of the body
 */
public record Got<T>(Optional<Fact<T>> fact, ResponseInfo info) {}
