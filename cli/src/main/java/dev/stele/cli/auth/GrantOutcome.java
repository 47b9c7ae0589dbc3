// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

/**
 * What became of one role of one caller.
 *
 * @param text for people
 */
record GrantOutcome(String role, String name, boolean changed, String text) {}
