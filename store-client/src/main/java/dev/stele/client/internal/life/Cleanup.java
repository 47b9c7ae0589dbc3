// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.controller.Next;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.life.LifeRecord.Entry;
import dev.stele.client.internal.life.LifeRecord.Phase;
import dev.stele.client.internal.life.PassWrites.Write;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/**
 * Deletes what a key no longer needs: first children, then their owner's resources, and last the
 * owned facts and the record. Each step can be repeated after a crash.
 */
final class Cleanup {
  /** The end of a child's cleanup wakes its owner. This poll notices a stopped controller. */
  private static final Duration CHILD_POLL = Duration.ofSeconds(30);

  private static final String CHILDREN = "the cleanup of its children";

  private final LifeContext context;
  private final LifeSpec spec;
  private final Life life;
  private final PassWrites writes;
  private final Resources resources;
  private final Effects effects;

  /** What the cleanup waits for, and when to continue. */
  private record Wait(String reason, Duration delay, boolean stuck) {}

  Cleanup(LifeContext context, Life life, PassWrites writes, Resources resources, Effects effects) {
    this.context = context;
    this.spec = context.spec();
    this.life = life;
    this.writes = writes;
    this.resources = resources;
    this.effects = effects;
  }

  private List<Children> children() {
    return spec.children().stream().map(kind -> new Children(spec, kind, life, writes)).toList();
  }

  private List<FactKey<byte[]>> ownedFacts() {
    String name = life.key().name();
    return spec.ownedKinds(name).stream()
        .map(kind -> Keys.raw(kind + "/" + name))
        .filter(key -> writes.get(key).isPresent())
        .toList();
  }

  /** Begins a cleanup if a key without a record has left facts, and was really deleted. */
  void findLeftovers() throws InterruptedException {
    List<FactKey<byte[]>> owned = ownedFacts();
    if (children().stream().anyMatch(Children::isMarked)
        || (!owned.isEmpty() && life.wasDeleted(0))) {
      life.openForLeftovers();
    } else if (!owned.isEmpty()) {
      throw new ParkedException(
          "the key owns %s, but has no record, and the history shows no delete. Create %s. To clean"
                  .formatted(owned.getFirst(), life.key().fact())
              + " up, then delete it again; otherwise delete "
              + owned.getFirst());
    }
  }

  /**
   * Deletes the resources that a live key no longer wants. Call it only once the reconciler has
   * returned: until then, others may still depend on them. Returns {@code next}, or sooner.
   */
  Next ofLiveKey(Next next) throws Exception {
    Next then = sooner(next, resources.createAgainIn().map(Cleanup::atLeast));
    if (!resources.hasUnwanted()) {
      return then;
    }
    try {
      Optional<Duration> delay = release().map(Wait::delay);
      life.save();
      return sooner(then, delay);
    } catch (Exception e) {
      life.saveAfter(e);
      throw e;
    }
  }

  private static Next sooner(Next next, Optional<Duration> delay) {
    return new Next(
        Stream.concat(delay.stream(), next.in().stream()).min(Duration::compareTo), next.stuck());
  }

  /** The queue subtracts up to a fifth as jitter. */
  private static Duration atLeast(Duration delay) {
    return delay.plus(delay.dividedBy(4));
  }

  /** Calls the reconciler for a key that has no life, and then deletes its owned facts. */
  Next ofUnknownKey(Callable<Next> reconciler) throws Exception {
    Next next = reconciler.call();
    if (next.equals(Next.done())) {
      life.close(ownedFacts().stream().map(Write::delete).toList());
    }
    return next;
  }

  /** Continues the cleanup of a life that has ended. Returns done once the record is deleted. */
  Next ofEndedLife(Callable<Next> reconciler) throws Exception {
    try {
      return advance(reconciler);
    } catch (Exception e) {
      life.record()
          .setWaits(
              ApplicationCode.text(
                  e instanceof ParkedException ? e.getMessage() : "a retry after " + e));
      life.saveAfter(e);
      throw e;
    }
  }

  private Next advance(Callable<Next> reconciler) throws Exception {
    life.checkImported();
    if (life.record().phase() == Phase.CLEANING) {
      Next next = reconciler.call();
      if (!next.equals(Next.done())) {
        return waiting(next, next.stuck().orElse("the reconciler, which has returned Next.after"));
      }

      resources.adoptEffects();
      boolean hasChildren = children().stream().anyMatch(Children::isMarked);
      if (hasChildren || !life.record().resources().isEmpty()) {
        life.record().setPhase(Phase.RELEASING);
        life.record().setWaits(hasChildren ? CHILDREN : "the deletion of its resources");
        resources.dropAll();
        life.saveWith(
            List.of(), children().stream().flatMap(kind -> kind.lastDeletes().stream()).toList());
      }
    }
    for (Children kind : children()) {
      kind.deleteAll();
    }
    Optional<Wait> wait = release();
    if (wait.isPresent()) {
      Wait on = wait.get();
      Optional<String> stuck =
          Optional.of(on.reason()).filter(_ -> on.stuck()).map("waits for "::concat);
      return waiting(new Next(Optional.of(on.delay()), stuck), on.reason());
    }
    List<Write> last =
        Stream.concat(
                ownedFacts().stream().map(Write::delete),
                children().stream().flatMap(Children::unmark))
            .toList();
    List<Entry> unsettled = effects.unsettled();
    if (unsettled.isEmpty()) {
      life.close(last);
    } else if (!life.passOn(unsettled, last)) {
      // Only the record has to wait for the operator.
      life.record().unmarkAll();
      life.saveWith(last);
      throw Effects.unknown(unsettled.getFirst());
    }
    return Next.done();
  }

  private Next waiting(Next next, String reason) throws InterruptedException {
    life.record().setWaits(ApplicationCode.text(reason));
    life.save();
    return next;
  }

  /** Deletes the marked resources, once no deleted child can need them. */
  private Optional<Wait> release() throws Exception {
    // Only a cache that has the deletes is sure to have the records of those children.
    if (writes.hasDeleted(spec.children())) {
      return Optional.of(new Wait(CHILDREN, Duration.ZERO, false));
    }
    Optional<LifeKey> child = children().stream().flatMap(Children::cleanups).findFirst();
    if (child.isPresent()) {
      return Optional.of(waitFor(child.get()));
    }
    return resources
        .deleteUnwanted()
        .map(wait ->
            new Wait(
                "a second deletion of the resource "
                    + wait.name()
                    + ", because a failed call to create it may still arrive",
                atLeast(wait.delay()),
                false));
  }

  private Wait waitFor(LifeKey child) throws InterruptedException {
    String reason =
        "%s under %s/%s/ by the controller %s"
            .formatted(CHILDREN, child.kind(), life.key().name(), child.controller());
    boolean stopped = life.record().waits().startsWith(reason) && hasStopped(child);
    return new Wait(stopped ? reason + ", which is not running" : reason, CHILD_POLL, stopped);
  }

  private boolean hasStopped(LifeKey child) throws InterruptedException {
    LifeRecord record = LifeRecord.parse(writes.get(child.record()).orElseThrow());
    try {
      return !context.isRunning(record.leader(child.controller()));
    } catch (ForbiddenException _) {
      // The wait is the same; only its description is less exact.
      return false;
    }
  }
}
