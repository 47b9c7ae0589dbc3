// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.FactKey;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * A reconciler with a random choice of the habits that users have.
 *
 * @param updates whether it writes its status with {@code Facts.update} instead of {@code Pass.put}
 * @param filters whether it ignores changes of its status
 * @param polls whether it asks to be run again after {@link #POLL}
 * @param notesId whether its status names the machine that it has rented
 */
record OrdinaryReconciler(
    Status status,
    boolean timestamps,
    boolean updates,
    boolean filters,
    boolean polls,
    boolean children,
    boolean rents,
    boolean notesId,
    boolean deploys,
    boolean repeatable,
    int shards) {
  static final FactKind<String> APP = Kinds.json("app");
  static final FactKind<String> STATUS = Kinds.json("status");
  static final FactKind<String> INSTANCE = Kinds.json("instance");
  static final Duration POLL = Duration.ofMinutes(1);

  /** Where the status is written. */
  enum Status {
    NOWHERE,
    SAME_FACT,
    OTHER_FACT
  }

  /**
   * What a user writes, followed in the fact by a semicolon and the status.
   *
   * @param life differs each time the fact is created
   * @param release differs each time the image changes
   */
  record Spec(int life, int replicas, String image, int release) {
    /** Every reconciliation of an app with this image throws. */
    static final String BROKEN = "broken";

    static Spec parse(String body) {
      String[] parts = body.split("[ ;]", -1);
      return new Spec(
          Integer.parseInt(parts[0]),
          Integer.parseInt(parts[1]),
          parts[2],
          Integer.parseInt(parts[3]));
    }

    String body(String status) {
      return life + " " + replicas + " " + image + " " + release + ";" + status;
    }

    Map<String, String> instances() {
      Map<String, String> instances = new TreeMap<>();
      for (int i = 0; i < replicas; i++) {
        instances.put(Integer.toString(i), image);
      }
      return instances;
    }
  }

  static OrdinaryReconciler generate(Random random) {
    return new OrdinaryReconciler(
        Status.values()[random.nextInt(3)],
        random.nextBoolean(),
        random.nextInt(3) == 0,
        random.nextInt(3) == 0,
        random.nextBoolean(),
        random.nextInt(5) > 0,
        random.nextInt(3) > 0,
        random.nextBoolean(),
        random.nextInt(3) > 0,
        random.nextBoolean(),
        random.nextInt(4) == 0 ? 2 : 0);
  }

  /** Whether each reconciliation wakes its own key. */
  boolean loops() {
    return status != Status.NOWHERE && timestamps && !filters;
  }

  ControllerBuilder<String> configure(ControllerBuilder.Named named) {
    ControllerBuilder<String> builder = named.of(APP, "").effects().ttl(Duration.ofSeconds(3));
    builder = shards > 0 ? builder.shards(shards) : builder.named("ordinary");
    builder = children ? builder.children(INSTANCE) : builder;
    builder = status == Status.OTHER_FACT ? builder.owns(STATUS, "") : builder;
    if (!filters) {
      return builder;
    }
    return status == Status.OTHER_FACT
        ? builder.filter(STATUS, (old, now) -> false)
        : builder.filter(APP, (old, now) -> !Spec.parse(old.body()).equals(Spec.parse(now.body())));
  }

  /** {@code cloud} creates the effect for an action and a spec. */
  Next reconcile(Pass<String> pass, SimulatedProcess life, BiFunction<String, Spec, Effect> cloud)
      throws Exception {
    FactKey<String> other = FactKey.of(STATUS, pass.key().name());
    if (pass.fact().isEmpty()) {
      if (status == Status.OTHER_FACT) {
        pass.delete(other);
      }
      return Next.done();
    }
    Spec spec = Spec.parse(pass.fact().get().body());
    String machine = rents ? pass.oncePerFact("rent", effect(cloud.apply("rent", spec))) : "";
    if (deploys) {
      pass.oncePerValue("deploy", spec.image(), effect(cloud.apply("deploy", spec)));
    }
    if (children) {
      pass.setChildren(INSTANCE, spec.instances());
    }
    String text = spec.image() + (notesId ? machine : "") + (timestamps ? life.nanoTime() : "");
    if (status == Status.OTHER_FACT && updates) {
      life.await(pass.facts().update(other, old -> text));
    } else if (status == Status.OTHER_FACT) {
      pass.put(other, text);
    } else if (status == Status.SAME_FACT && updates) {
      life.await(pass.facts().update(pass.key(), old -> Spec.parse(old.orElseThrow()).body(text)));
    } else if (status == Status.SAME_FACT) {
      pass.put(pass.key(), spec.body(text));
    }
    if (spec.image().equals(Spec.BROKEN)) {
      throw new IOException("the image cannot be pulled");
    }
    return polls ? Next.after(POLL) : Next.done();
  }

  private Effect effect(Effect plain) {
    return repeatable ? Effect.repeatable(plain) : plain;
  }
}
