// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.FactKind;
import java.util.Map;
import java.util.Optional;

/**
 * One reconciliation: the state that a {@link Reconciler} reads, and its access for writing. All
 * reads are at one revision, which is at least that of the triggering change, of this key's last
 * write by the reconciler, and of the start of this process's term.
 *
 * <p>Use it only on the reconciler's thread. After the reconciler returns, every method throws an
 * {@link IllegalStateException}.
 *
 * @param <T> the type of the body
 */
public interface Pass<T> {
  /** The key to reconcile. */
  FactKey<T> key();

  /** The fact; empty if it was deleted, or if only facts that it owns remain. */
  Optional<Fact<T>> fact();

  /** All facts that the controller selects. */
  InformerView view();

  /**
   * The fencing token of this term, which increases with each term. Pass it to other systems, so
   * that they can reject older ones. 0 if the controller runs {@link ControllerBuilder#everywhere}.
   *
   * <p>With {@link ControllerBuilder#shards}, it increases for each key, but differs between keys.
   * So the other system must remember the highest token for each key.
   */
  long token();

  /** 1 plus the number of consecutive failures before this reconciliation. */
  int attempt();

  /**
   * Writes a fact, if it is unchanged since this reconciliation read or wrote it, and this process
   * still leads. An unchanged body is not sent. A fact that is bound to a lease stays bound. Blocks
   * until the write completes.
   *
   * @throws dev.stele.client.error.CompareFailedException if another writer has changed the fact.
   *     Let it propagate: the next reconciliation sees the change
   * @throws dev.stele.client.error.AlreadyExistsException if another writer has created the fact.
   *     Let it propagate too
   * @throws dev.stele.client.error.FencedException if another process leads
   * @throws IllegalArgumentException if the controller does not select the key
   * @throws InterruptedException if the reconciliation must stop; the write may have happened
   */
  <B> void put(FactKey<B> key, B body) throws InterruptedException;

  /**
   * Deletes a fact, under the same conditions as {@link #put}. Nothing is sent if it does not
   * exist.
   */
  void delete(FactKey<?> key) throws InterruptedException;

  /**
   * This key's children of a kind, by id. They remain readable while the reconciler handles a
   * deleted owner.
   *
   * @throws IllegalArgumentException if the kind was not passed to {@link
   *     ControllerBuilder#children}, or a child cannot be decoded
   */
  <C> Map<String, C> children(FactKind<C> kind);

  /**
   * States all children of a kind that this key should have: the facts {@code KIND/NAME/ID}, where
   * {@code NAME} is the key's name. Deletes the others, and creates or updates these, one write at
   * a time under the conditions of {@link #put}. Does nothing if {@link #fact} is empty. If another
   * controller manages these children, the key is stuck.
   *
   * @param bodies the whole body of each child, by an id that has no slash
   * @throws IllegalArgumentException if an id is invalid, or the kind was not passed to {@link
   *     ControllerBuilder#children}
   */
  <C> void setChildren(FactKind<C> kind, Map<String, ? extends C> bodies)
      throws InterruptedException;

  /**
   * Runs an external effect once in the life of {@link #fact}, which must exist. Only deleting the
   * fact and creating it again repeats the effect. If the reconciler has not seen that delete, this
   * method ends the reconciliation, and one with an empty {@link #fact} comes first.
   *
   * <p>The effect is recorded first, so that after a crash the next reconciliation determines its
   * outcome with {@link Effect#look} and completes it. If the outcome is unknown, the key waits for
   * {@link Controller#settle}, and the status shows that.
   *
   * @param action distinguishes a key's effects: 1 to 100 letters, digits, {@code -}, {@code _} and
   *     {@code .}
   * @return the id that the effect received, now or earlier
   * @throws IllegalStateException if the fact does not exist, or {@link ControllerBuilder#effects}
   *     is not enabled
   */
  String oncePerFact(String action, Effect effect) throws Exception;

  /**
   * Like {@link #oncePerFact}, but runs the effect again, with a new id, whenever {@code value}
   * differs from that of its last attempt. So a return to an earlier value runs it too.
   *
   * @param value the same in every process, such as an image name or a digest of a spec
   * @throws IllegalStateException if this reconciliation has passed another value for the action
   */
  String oncePerValue(String action, String value, Effect effect) throws Exception;

  /**
   * Like {@link #oncePerFact}, but runs the effect again after every put of the fact, even one of
   * an equal body or by the reconciler itself. Most programs need {@link #oncePerFact} or {@link
   * #oncePerValue} instead.
   */
  void once(String action, Effect effect) throws Exception;

  /**
   * Fenced access to facts, for reads and for writes with your own conditions. Writes are rejected
   * once another process leads. The key's next reconciliation sees every write that completed
   * before this one returned.
   */
  Facts facts();
}
