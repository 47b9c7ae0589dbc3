// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * A node that is in the cluster or is being added.
 *
 * @param id 1 to 63 characters of a-z, 0-9 and -; never the id of an earlier node
 * @param client the API address for clients and peers, {@code host:port}
 * @param peer the Raft address for peers, {@code host:port}
 * @param learner whether the node replicates the log without voting
 */
public record ClusterNode(String id, String client, String peer, boolean learner) {}
