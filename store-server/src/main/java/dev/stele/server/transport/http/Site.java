// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import io.grpc.ServerInterceptor;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * What one listener serves.
 *
 * @param services their methods need roles, like those of the API listener
 * @param interceptors run outside of the node's shared ones; the last one runs first
 * @param servesGrpc whether the services can be called with gRPC, and not only by their routes
 * @param servesHttp2 while it is false, HTTP/2 connections are closed and new ones refused
 */
public record Site(
    List<ServerServiceDefinition> services,
    List<ServerInterceptor> interceptors,
    boolean servesGrpc,
    Routes routes,
    JsonDialect dialect,
    BooleanSupplier servesHttp2) {
  public Site(
      List<ServerServiceDefinition> services,
      List<ServerInterceptor> interceptors,
      boolean servesGrpc,
      Routes routes,
      JsonDialect dialect) {
    this(services, interceptors, servesGrpc, routes, dialect, () -> true);
  }
}
