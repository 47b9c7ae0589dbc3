// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.controller.Reconciler;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.controller.ControllerContext.Spec;
import dev.stele.client.internal.controller.PassEffects.RecreatedException;
import dev.stele.client.kind.FactKind;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** One reconciliation, as the reconciler sees it. */
final class DefaultPass<T> implements Pass<T> {
  private final Spec<T> spec;
  private final FactKey<T> key;
  private final InformerView view;
  private final Mandate mandate;
  private final int attempt;
  private final PassWrites writes;
  private final Map<String, String> values = new HashMap<>();
  private Optional<Fact<T>> fact;
  private @Nullable RecreatedException recreated;
  private boolean usedFacts;
  private volatile boolean over;

  DefaultPass(
      ControllerContext<T> context,
      FactKey<T> key,
      Optional<Fact<T>> fact,
      InformerView view,
      Mandate mandate,
      int attempt) {
    this.spec = context.spec();
    this.key = key;
    this.fact = fact;
    this.view = view;
    this.mandate = mandate;
    this.attempt = attempt;
    this.writes = new PassWrites(view, mandate, context.threads());
  }

  private void check() {
    if (over) {
      throw new IllegalStateException(
          "this reconciliation of "
              + key
              + " has ended: do not use a Pass after the reconciler returns");
    }
  }

  @Override
  public FactKey<T> key() {
    check();
    return key;
  }

  @Override
  public Optional<Fact<T>> fact() {
    check();
    return fact;
  }

  @Override
  public InformerView view() {
    check();
    return view;
  }

  @Override
  public long token() {
    check();
    return mandate.token();
  }

  @Override
  public int attempt() {
    check();
    return attempt;
  }

  @Override
  public <B> void put(FactKey<B> target, B body) throws InterruptedException {
    check();
    writes.put(target, body);
  }

  @Override
  public void delete(FactKey<?> target) throws InterruptedException {
    check();
    writes.delete(target);
  }

  @Override
  public <C> Map<String, C> children(FactKind<C> kind) {
    check();
    return childrenOf(kind).bodies();
  }

  @Override
  public <C> void setChildren(FactKind<C> kind, Map<String, ? extends C> bodies)
      throws InterruptedException {
    check();
    childrenOf(kind).set(Objects.requireNonNull(bodies, "bodies"));
  }

  private <C> Children<C> childrenOf(FactKind<C> kind) {
    if (spec.sources().childKinds().stream().noneMatch(it -> it.name().equals(kind.name()))) {
      throw new IllegalArgumentException(
          "the controller has no children of kind "
              + kind.name()
              + ": call ControllerBuilder.children");
    }
    return new Children<>(spec.name(), kind, key, fact.isPresent(), writes);
  }

  static IllegalStateException noEffects() {
    return new IllegalStateException("effects are not enabled: call ControllerBuilder.effects");
  }

  @Override
  public void once(String action, Effect effect) throws Exception {
    String unused = run(action, EffectIdentity.REVISION, effect);
  }

  @Override
  public String oncePerFact(String action, Effect effect) throws Exception {
    return run(action, EffectIdentity.FACT, effect);
  }

  @Override
  public String oncePerValue(String action, String value, Effect effect) throws Exception {
    if (!values.computeIfAbsent(action, first -> Names.text("value", value)).equals(value)) {
      throw new IllegalStateException(
          "the effect "
              + action
              + " got two values in one reconciliation, which would repeat it without end: use"
              + " oncePerFact with a separate action for each");
    }
    return run(action, new EffectIdentity.Value(value), effect);
  }

  private String run(String action, EffectIdentity identity, Effect effect) throws Exception {
    check();
    EffectLog log = spec.effects().orElseThrow(DefaultPass::noEffects);
    Fact<T> wanted =
        fact.orElseThrow(() ->
            new IllegalStateException(
                "cannot run an effect for " + key + ": the fact does not exist"));
    try {
      return new PassEffects(log, view, writes).run(wanted, action, identity, effect);
    } catch (RecreatedException e) {
      recreated = e;
      throw e;
    }
  }

  /** Calls the reconciler. For a deleted fact, then deletes its children and effect records. */
  Next run(Reconciler<T> reconciler) throws Exception {
    try {
      Next next =
          Objects.requireNonNull(reconciler.reconcile(this), "the reconciler returned null");
      if (fact.isEmpty()) {
        for (FactKind<?> kind : spec.sources().childKinds()) {
          childrenOf(kind).removeOrphans();
        }
        forgetEffects();
      }
      if (recreated == null) {
        return next;
      }
    } catch (Exception e) {
      // The reconciler may have wrapped the exception, or caught it.
      if (recreated == null) {
        throw e;
      }
    }
    // The new fact keeps the children.
    fact = Optional.empty();
    Next cleanup = reconciler.reconcile(this);
    // A reconciler may return Next.after for every key, so only a leftover shows unfinished work.
    boolean leftover =
        spec.sources().ownedBy(key.name()).anyMatch(it -> writes.get(it).isPresent());
    if (cleanup.stuck().isPresent() || (cleanup.in().isPresent() && leftover)) {
      String why =
          "the fact was created again, and waits for the cleanup of the deleted one: delete its"
              + " owned facts, or return Next.done()";
      return new Next(cleanup.in(), cleanup.stuck().or(() -> Optional.of(why)));
    }
    forgetEffects();
    throw new CompareFailedException(
        String.valueOf(recreated.getMessage()), null, writes.written());
  }

  private void forgetEffects() throws InterruptedException {
    if (spec.effects().isPresent()) {
      new PassEffects(spec.effects().get(), view, writes).forget(key.name(), recreated != null);
    }
  }

  @Override
  public Facts facts() {
    check();
    usedFacts = true;
    return mandate.facts();
  }

  /** The reconciler has returned. */
  void end() {
    over = true;
  }

  /** The last revision that the pass has written; 0 when it wrote nothing by {@link #put}. */
  long written() {
    return writes.written();
  }

  /** Whether a write has an unknown outcome, even if the reconciler ignored the failure. */
  boolean isUnknown() {
    return writes.isUnknown();
  }

  /** Whether there may be writes that only the reconciler knows of. */
  boolean hasUsedFacts() {
    return usedFacts;
  }
}
