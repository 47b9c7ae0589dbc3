// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.jepsen.workload.Workload.Workloads;
import java.util.List;
import java.util.Locale;

/** The protocol through which workloads reach the cluster. */
public enum Protocol {
  /** Stele's own, with the Java client. */
  STELE,

  /** etcd's v3 protocol over gRPC, at {@code etcd.listen}. */
  ETCD;

  /** Its name in options and file names. */
  public String id() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** The workloads that it can carry. */
  public List<Workloads> workloads() {
    return this == STELE
        ? List.of(Workloads.values())
        : List.of(
            Workloads.REGISTER,
            Workloads.APPEND,
            Workloads.SET,
            Workloads.SHELF,
            Workloads.COUNTER,
            Workloads.WATCH,
            Workloads.LEASE);
  }
}
