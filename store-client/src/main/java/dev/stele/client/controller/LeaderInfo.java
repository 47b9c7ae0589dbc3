// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.util.Optional;

/**
 * The holder of an election's lease.
 *
 * @param holder the name of its client: by default its host, its process id and a random number
 * @param token the term's fencing token
 * @param address the lease's metadata as text, which {@link ElectorBuilder#address} sets; empty if
 *     there is none, or if it is not UTF-8
 */
public record LeaderInfo(String holder, long token, Optional<String> address) {}
