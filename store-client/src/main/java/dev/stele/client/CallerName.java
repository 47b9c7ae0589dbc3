// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * A client's identity.
 *
 * @param name the name that roles are granted to, such as {@code spiffe://prod/client/alice};
 *     {@code anonymous} if the client presented neither a certificate nor a token; empty if the
 *     node's release does not report it
 * @param cluster the cluster name, as in certificates; empty if the node has none
 */
public record CallerName(String name, String cluster) {}
