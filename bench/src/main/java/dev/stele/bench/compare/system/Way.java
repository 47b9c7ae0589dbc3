// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.Names;

/** The kinds of clients. */
public enum Way {
  /** The client library, like most programs. */
  CLIENT(
      "stele",
      "the public client library, one client a connection; values are documents of kind config,"
          + " written under client sessions; local get = mode local, at the node that the"
          + " client has settled on"),
  /** Plain gRPC, like a client in another language. */
  ONE_RPC_A_CALL(
      "stele (one RPC a call)",
      "raw gRPC (grpc-java, direct executor), one unary call each, to the leader, without"
          + " client sessions; local get = mode local, at the leader too"),
  /** The etcd listener, like a program that was written for etcd. */
  ETCD_PROTOCOL(
      Names.STELE_ETCD, "the same client and requests as for etcd, at the leader's etcd listener"),
  /** Like {@link #CLIENT}, with TLS on all connections. */
  TLS(Names.STELE_TLS, CLIENT.client),
  /** Like {@link #TLS}, with permissions enforced. */
  PERMISSIONS(Names.STELE_PERMISSIONS, CLIENT.client);

  final String title;
  final String client;

  Way(String title, String client) {
    this.title = title;
    this.client = client;
  }

  boolean isSecure() {
    return this == TLS || this == PERMISSIONS;
  }
}
