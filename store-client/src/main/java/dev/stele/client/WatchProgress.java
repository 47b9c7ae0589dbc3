// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * A progress notification, which is sent even when there are no events.
 *
 * @param revision every selected change through this revision has been delivered
 * @param leaderKnown whether the node is in contact with a leader; if not, newer changes may exist
 * @param node the id of the node that sent it
 */
public record WatchProgress(long revision, boolean leaderKnown, String node) {}
