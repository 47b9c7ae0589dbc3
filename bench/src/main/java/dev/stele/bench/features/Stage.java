// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/** The cluster, and the data that jobs share. */
final class Stage implements AutoCloseable {
  private static final int MAX_FACTS = 10_000_000;

  final StoreClient store;
  final String endpoints;
  final DevNode leader;
  final Path launcher;
  final Path directory;
  private final Set<String> stored = new HashSet<>();
  private final AtomicInteger ids = new AtomicInteger();

  Stage(Cluster cluster, DevPlan plan, Path launcher) throws IOException {
    this.launcher = launcher;
    this.directory = plan.data();
    this.leader = plan.all().get(cluster.leader());
    this.endpoints = String.join(",", cluster.endpoints(Client.LIBRARY).addresses());
    this.store = StoreClient.connect(endpoints);
    store.facts().put(Keys.kind("item"), KindPolicy.json().withMaxFacts(MAX_FACTS)).join();
    store
        .facts()
        .put(Keys.kind("config"), KindPolicy.builtIn().withMaxBodyBytes(256 * 1024))
        .join();
    store
        .facts()
        .declare(JavaJobs.CHECKED, KindPolicy.of(JavaJobs.CHECKED).withMaxFacts(MAX_FACTS))
        .join();
  }

  String nextId() {
    return "t" + ids.incrementAndGet();
  }

  String stored(Plain plain, int count) throws Exception {
    String kind = "stored-" + count;
    if (stored.add(kind + (plain instanceof EtcdJobs ? " in etcd's keys" : ""))) {
      store.facts().put(Keys.kind(kind), KindPolicy.json()).join();
      Trial.fill(plain, kind + "/", count);
    }
    return kind + "/";
  }

  @Override
  public void close() {
    store.close();
  }
}
