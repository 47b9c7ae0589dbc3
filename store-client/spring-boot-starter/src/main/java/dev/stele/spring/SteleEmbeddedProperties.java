// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * The {@code stele.embedded.*} properties. Setting any of them runs a node inside the application.
 *
 * @param enabled Whether to run the node once another stele.embedded property is set.
 * @param dataDir Data directory of the node, on a local disk that outlives the process. Required.
 * @param nodeId This instance's id in stele.embedded.nodes. By default its host name, or n0 if that
 *     is listed and the host has an unrelated name. An instance that is not listed is only a
 *     client.
 * @param nodes Initial members of the cluster, each id=host:api-port/host:raft-port, the same on
 *     every instance. By default the node is alone, on 127.0.0.1:7400.
 * @param clusterName Name of the cluster, which cannot change.
 * @param secret Secret that authenticates the nodes to each other, 16 to 256 characters.
 * @param secretFile File with that secret, which is reloaded when it changes.
 * @param maxHeap The node's share of the heap. By default a fifth, and at least 96MB.
 * @param tls The node's certificate. Setting it requires TLS on the API and Raft ports.
 * @param restart Whether the node restarts after a fatal error, with exponential backoff.
 * @param settings Any other configuration key of the node, such as cluster.auth.
 */
@ConfigurationProperties(prefix = "stele.embedded", ignoreUnknownFields = false)
public record SteleEmbeddedProperties(
    @DefaultValue("true") boolean enabled,
    @Nullable String dataDir,
    @DefaultValue("n0") String nodeId,
    @DefaultValue List<String> nodes,
    @DefaultValue("stele") String clusterName,
    @Nullable String secret,
    @Nullable String secretFile,
    @Nullable DataSize maxHeap,
    @DefaultValue Tls tls,
    @DefaultValue("true") boolean restart,
    @DefaultValue Map<String, String> settings) {

  /**
   * PEM files, which are reloaded when they change.
   *
   * @param ca File with the CA certificates of the cluster.
   * @param cert File with the node's certificate.
   * @param key File with the private key of the node's certificate.
   */
  public record Tls(@Nullable String ca, @Nullable String cert, @Nullable String key) {}

  /** Leaves out the secret. */
  @Override
  public String toString() {
    return "SteleEmbeddedProperties[" + nodeId + " of " + nodes + "]";
  }
}
