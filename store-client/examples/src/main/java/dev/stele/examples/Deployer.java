// SPDX-License-Identifier: Apache-2.0
package dev.stele.examples;

import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.MemberHandle;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Member;
import dev.stele.client.kind.Member.Health;
import dev.stele.client.kind.Rollout;
import dev.stele.client.replica.Verdict;
import dev.stele.client.rollout.HealthCheck.Step;
import dev.stele.client.rollout.LiveConfig;
import dev.stele.client.rollout.Plan;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Deploys an application to several clusters, and routes its users to a healthy one. Start it in
 * several processes; they elect a leader.
 *
 * <ul>
 *   <li><b>Clusters</b> are members: {@code member/clusters/eu}. An {@link Agent} in each renews
 *       the lease and reports the cluster's health. If a cluster fails or is partitioned, the store
 *       marks it lost after the lease's TTL.
 *   <li><b>A version</b> is rolled out to one cluster at a time: {@code config/deploy/web/eu} is
 *       what runs in eu. The next cluster gets it once the agent has applied it and the cluster has
 *       stayed healthy for a while. If a cluster refuses the version or becomes unhealthy, all are
 *       rolled back: see {@link #deploy}.
 *   <li><b>Users</b> are routed to one cluster, {@code config/traffic/web}. If it becomes
 *       unhealthy, the deployer fails over to the next healthy one. Load balancers read the fact
 *       with a {@link LiveConfig}, and keep the last value during an outage of the store.
 *   <li><b>The last failover</b> is recorded for operators in {@code shift/traffic/web}, as a
 *       {@link Shift}: a type of this program.
 *   <li><b>A paused deployer</b> cannot route users back to a failed cluster: its write is fenced,
 *       because another deployer holds the lease.
 * </ul>
 */
public final class Deployer implements AutoCloseable {
  /** A move of users from one cluster to another. {@code from} is empty for the first one. */
  public record Shift(String from, String to) {}

  /** Stored as JSON. */
  public static final FactKind<Shift> SHIFT = Kinds.json("shift", Shift.class);

  private static final String CLUSTERS = "clusters/";

  private final StoreClient store;
  private final String application;
  private final Controller rollouts;
  private final Controller traffic;

  /** Starts managing an application. */
  public Deployer(StoreClient store, String application) throws InterruptedException {
    Calls.await(store.facts().declare(SHIFT, KindPolicy.json().withMaxFacts(1_000)));
    this.store = store;
    this.application = application;
    rollouts = store.rollouts().start("deploy/" + application + "/", this::check);
    traffic =
        store
            .controller("traffic-" + application)
            .of(Kinds.CONFIG, "traffic/" + application)
            .owns(SHIFT, "traffic/" + application)
            .wakes(Kinds.MEMBER, CLUSTERS, cluster -> Set.of("traffic/" + application))
            .start(this::sendUsers);
  }

  /** The key that names the cluster that users are routed to. */
  public static FactKey<ConfigDocument> trafficKey(String application) {
    return Keys.config("traffic/" + application);
  }

  /** The key that names the version that a cluster runs. */
  public static FactKey<ConfigDocument> versionKey(String application, String cluster) {
    return Keys.config("deploy/" + application + "/" + cluster);
  }

  /**
   * Rolls out a version to these clusters, one at a time.
   *
   * @param watch how long each must stay healthy before the next one gets the version
   * @return the rollout's fact, which shows its progress
   */
  public Fact<Rollout> deploy(String version, List<String> clusters, Duration watch)
      throws InterruptedException {
    Plan<ConfigDocument> plan = Plan.first(versionKey(application, clusters.get(0)), 1);
    for (String cluster : clusters.subList(1, clusters.size())) {
      plan = plan.then(versionKey(application, cluster), 1);
    }
    return Calls.await(
        store
            .rollouts()
            .begin(
                "deploy/" + application + "/" + version,
                ConfigDocument.text("text/plain", version),
                plan.bake(watch)));
  }

  /** Is asked again and again while a cluster is watched. */
  private Verdict check(Step step) throws InterruptedException {
    String ring = step.ring().name();
    String cluster = ring.substring(ring.lastIndexOf('/') + 1);
    Optional<Fact<Member>> member =
        Calls.await(store.facts().get(Keys.member(CLUSTERS + cluster))).fact();
    Health health = member.map(fact -> fact.body().health()).orElse(Health.LOST);
    return health == Health.HEALTHY
        ? Verdict.accept()
        : Verdict.refuse(cluster + " is " + health + " with the new version");
  }

  private Next sendUsers(Pass<ConfigDocument> pass) throws InterruptedException {
    if (!pass.key().equals(trafficKey(application))) {
      return Next.done(); // web-admin begins with web too
    }
    List<String> well =
        pass.view().list(Kinds.MEMBER, CLUSTERS).stream()
            .filter(cluster -> cluster.body().health() == Health.HEALTHY)
            .map(cluster -> cluster.key().name().substring(CLUSTERS.length()))
            .toList();
    String now = pass.fact().map(fact -> fact.body().text()).orElse("");
    if (well.contains(now)) {
      return Next.done(); // no failback, because moving users has a cost
    }
    if (well.isEmpty()) {
      return Next.stuck("no cluster is healthy");
    }
    pass.put(FactKey.of(SHIFT, pass.key().name()), new Shift(now, well.get(0)));
    pass.put(pass.key(), ConfigDocument.text("text/plain", well.get(0)));
    return Next.done();
  }

  @Override
  public void close() {
    traffic.close();
    rollouts.close();
  }

  /** Runs in each cluster: installs versions and reports the cluster's health. */
  public static final class Agent implements AutoCloseable {
    private final MemberHandle self;
    private final LiveConfig<String> version;

    /**
     * Registers a cluster.
     *
     * @param install installs a version and returns the resulting health. If it throws, it is
     *     called again with the previous version
     */
    public Agent(
        StoreClient store, String cluster, String application, Function<String, Health> install)
        throws InterruptedException {
      self =
          Calls.await(store.members().register(Registration.of(CLUSTERS + cluster, "127.0.0.1:1")));
      version =
          store
              .config(versionKey(application, cluster), ConfigDocument::text)
              .named(application + "/" + cluster)
              .onChange(next -> report(install.apply(next)))
              .start();
    }

    /** Reports the cluster's health. */
    public void report(Health health) throws InterruptedException {
      Calls.await(self.report(health));
    }

    /** The version that runs here. */
    public String runs() {
      return version.get();
    }

    @Override
    public void close() {
      version.close();
      self.close();
    }
  }
}
