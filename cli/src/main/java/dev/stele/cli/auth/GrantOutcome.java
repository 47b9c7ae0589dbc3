// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

/**
 * The outcome for one role of one caller.
 *
 * @param text for the user
 */
record GrantOutcome(String role, String name, boolean changed, String text) {}
