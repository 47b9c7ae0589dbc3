// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.core.model.EtcdLimits;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Settings of the etcd listener.
 *
 * @param port 0 lets the system choose
 * @param advertise this node's client URLs for the member list
 * @param progressInterval between the progress notifications of an idle watch
 * @param limits of the requests that this node receives
 * @param scratch the directory for temporary files
 * @param name the member name under {@code stele etcd serve}; otherwise empty
 * @param hasPlaintext whether one of its addresses is exempt from TLS
 * @param tokenTtl how long the token of a login may stay unused
 * @param hasGateway whether etcd's JSON gateway is served
 * @param hosts the names under which HTTP clients may call a loopback address
 * @param origins of the web pages that may call the gateway
 */
public record EtcdSettings(
    String host,
    int port,
    List<String> advertise,
    Duration progressInterval,
    EtcdLimits limits,
    Path scratch,
    String name,
    boolean hasPlaintext,
    Duration tokenTtl,
    boolean hasGateway,
    List<String> hosts,
    List<String> origins) {
  /** etcd's default. */
  public static final Duration TOKEN_TTL = Duration.ofMinutes(5);
}
