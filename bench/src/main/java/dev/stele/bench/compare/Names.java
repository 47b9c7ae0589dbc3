// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.List;
import java.util.Locale;

/** The names of the contenders that have goals. */
public final class Names {
  /** Stele through its client library. */
  public static final String STELE = "stele";

  /** Stele with one RPC per operation. */
  public static final String STELE_RAW = "stele (one RPC a call)";

  /** Stele through its etcd listener, with the client of {@link #ETCD}. */
  public static final String STELE_ETCD = "stele (etcd protocol)";

  /** The clients of one Stele cluster, which are compared with the peers. */
  public static final List<String> SUBJECTS = List.of(STELE, STELE_RAW, STELE_ETCD);

  /** etcd through its gRPC methods. */
  public static final String ETCD = "etcd";

  /** {@link #STELE} with TLS everywhere. */
  public static final String STELE_TLS = "stele (TLS)";

  /** {@link #STELE_TLS} where each call needs a permission. */
  public static final String STELE_PERMISSIONS = "stele (permissions)";

  /** {@link #ETCD} with TLS everywhere. */
  public static final String ETCD_TLS = "etcd (TLS)";

  /** ZooKeeper through its own client. */
  public static final String ZOOKEEPER = "zookeeper";

  private Names() {}

  /** Whether the contender of this name is a baseline. */
  public static boolean isLimit(String name) {
    return !isStele(name) && !name.equals(ETCD) && !name.equals(ZOOKEEPER) && !isSecured(name);
  }

  /** Whether it uses TLS. Such contenders run only when they are named. */
  public static boolean isSecured(String name) {
    return List.of(STELE_TLS, STELE_PERMISSIONS, ETCD_TLS).contains(name);
  }

  /** Whether it is Stele. */
  public static boolean isStele(String name) {
    return SUBJECTS.contains(name);
  }

  /** The name for options and files, for instance {@code stele-one-rpc-a-call}. */
  public static String id(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-").replaceAll("-$", "");
  }

  /** Whether {@code asked} is this name, or its id. */
  public static boolean match(String name, String asked) {
    return name.equals(asked) || id(name).equals(asked);
  }
}
