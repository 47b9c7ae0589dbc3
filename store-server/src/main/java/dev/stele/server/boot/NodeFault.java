// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

/**
 * The failure that stopped a node.
 *
 * @param what a human-readable description
 */
public record NodeFault(String what, Throwable cause) {}
