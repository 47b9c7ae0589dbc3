// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.RpcTable;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * What one listener serves.
 *
 * @param rpcs its methods
 * @param servesGrpc whether the methods can be called with gRPC, and not only by their routes
 * @param servesHttp2 while it is false, HTTP/2 connections are closed and new ones refused
 */
public record Site(
    RpcTable rpcs,
    boolean servesGrpc,
    Routes routes,
    JsonDialect dialect,
    BooleanSupplier servesHttp2) {
  public Site(List<Rpc> rpcs, boolean servesGrpc, Routes routes, JsonDialect dialect) {
    this(rpcs, servesGrpc, routes, dialect, () -> true);
  }

  public Site(
      List<Rpc> rpcs,
      boolean servesGrpc,
      Routes routes,
      JsonDialect dialect,
      BooleanSupplier servesHttp2) {
    this(RpcTable.of(rpcs), servesGrpc, routes, dialect, servesHttp2);
  }
}
