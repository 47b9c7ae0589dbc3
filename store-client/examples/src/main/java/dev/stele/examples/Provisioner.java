// SPDX-License-Identifier: Apache-2.0
package dev.stele.examples;

import dev.stele.client.Fact;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.controller.Reconciler;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.UUID;

/**
 * Resizes a group of machines in a cloud whenever {@code desired/groups/NAME} changes, and bills
 * the change. It can be started with two ordinary bugs, which do no harm until a fault occurs.
 */
public final class Provisioner implements Reconciler<DesiredState> {
  /** The prefix of the desired states' names. */
  public static final String GROUPS = "groups/";

  private final Cloud cloud;
  private final Set<Bug> bugs;

  /** The external system. A call that throws may have taken effect. */
  public interface Cloud {
    /** The token of a call that is never rejected. */
    long NO_TOKEN = 0;

    /** Sets a group's size, unless a call for that group had a higher fencing token. */
    void resize(String group, long replicas, long token) throws IOException;

    /** Bills an order, unless an earlier call had the same idempotency key. */
    void bill(String order, String idempotencyKey) throws IOException;
  }

  /** A mistake for fault tests to find. */
  public enum Bug {
    /** Resizes without the fencing token, so a former leader can undo its successor's work. */
    UNFENCED,
    /** Bills with a new idempotency key each time, so a retry or a new leader bills again. */
    NOT_IDEMPOTENT
  }

  Provisioner(Cloud cloud, Set<Bug> bugs) {
    this.cloud = cloud;
    this.bugs = bugs;
  }

  /** Starts the controller, which is correct if no bugs are given. */
  public static Controller start(StoreClient store, Cloud cloud, Duration ttl, Set<Bug> bugs) {
    return store
        .controller("provisioner")
        .of(Kinds.DESIRED, GROUPS)
        .effects()
        .ttl(ttl)
        .start(new Provisioner(cloud, Set.copyOf(bugs)));
  }

  /** The order that one revision of a desired state is billed as. */
  public static String order(Fact<DesiredState> desired) {
    return desired.key().name() + "@" + desired.modRevision();
  }

  @Override
  public Next reconcile(Pass<DesiredState> pass) throws Exception {
    long token = bugs.contains(Bug.UNFENCED) ? Cloud.NO_TOKEN : pass.token();
    long replicas = pass.fact().map(desired -> desired.body().replicas()).orElse(0L);
    cloud.resize(pass.key().name(), replicas, token);
    if (pass.fact().isPresent()) {
      String order = order(pass.fact().get());
      if (bugs.contains(Bug.NOT_IDEMPOTENT)) {
        cloud.bill(order, UUID.randomUUID().toString());
      } else {
        pass.oncePerValue("bill", order, Effect.repeatable(id -> cloud.bill(order, id)));
      }
    }
    return Next.done();
  }
}
