// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Effect.Seen;
import dev.stele.client.internal.call.ClientFuture;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The effects of a controller, each a fact {@code control/effects/CONTROLLER/NAME/ACTION}. A record
 * is OPEN from before its effect is begun until it is known to have happened, unless the effect is
 * repeatable.
 */
final class EffectLog {
  private static final Pattern ACTION = Pattern.compile("[A-Za-z0-9._-]{1,100}");
  private static final Pattern BODY =
      Pattern.compile(
          "\\{\"state\":\"(OPEN|DONE|NOT_DONE)\",\"revision\":(\\d{1,19}),\"id\":\"([^\"]*)\"\\}");

  /** Each worker leaves at most one effect unrecorded when the store becomes unavailable. */
  static final int MAX_UNRECORDED = 10 * ControllerBuilder.MAX_WORKERS;

  private final String prefix;

  /** The ids of effects that returned in this process, and whose records may still be OPEN. */
  private final Set<String> unrecorded = new LinkedHashSet<>();

  EffectLog(String controller) {
    this.prefix = "effects/" + controller + "/";
  }

  /** The state of an effect record. */
  enum State {
    OPEN,
    DONE,
    /** The effect is repeatable, or an operator or a check has confirmed that it did not happen. */
    NOT_DONE
  }

  /**
   * One effect record.
   *
   * @param revision of the fact that required the effect
   */
  record Entry(State state, long revision, String id) {
    static Entry parse(String body) {
      Matcher parts = BODY.matcher(body);
      if (!parts.matches()) {
        throw new IllegalArgumentException("invalid effect record: " + body);
      }
      return new Entry(
          State.valueOf(parts.group(1)), Long.parseLong(parts.group(2)), parts.group(3));
    }

    Entry as(State other) {
      return new Entry(other, revision, id);
    }

    String body() {
      return "{\"state\":\"" + state + "\",\"revision\":" + revision + ",\"id\":\"" + id + "\"}";
    }
  }

  /** The effect has returned. That is remembered across terms, until it is {@link #recorded}. */
  synchronized void finished(Entry entry) {
    unrecorded.add(entry.id());
    if (unrecorded.size() > MAX_UNRECORDED) {
      unrecorded.remove(unrecorded.iterator().next());
    }
  }

  synchronized boolean isFinished(Entry entry) {
    return unrecorded.contains(entry.id());
  }

  synchronized void recorded(Entry entry) {
    unrecorded.remove(entry.id());
  }

  /** The prefix of this log's records within {@link ControlKind}. */
  String prefix() {
    return prefix;
  }

  /** The controller's key that a record belongs to. */
  String nameOf(Fact<String> record) {
    String rest = record.key().name().substring(prefix.length());
    return rest.substring(0, Math.max(0, rest.lastIndexOf('/')));
  }

  FactKey<String> key(String name, String action) {
    if (!ACTION.matcher(action).matches()) {
      throw new IllegalArgumentException(
          "action must be 1 to 100 letters, digits, '-', '_' and '.', but is '" + action + "'");
    }
    return FactKey.of(ControlKind.KIND, prefix + name + "/" + action);
  }

  /** Records an operator's decision on an effect with unknown outcome. */
  CompletableFuture<Boolean> settle(Facts facts, String name, String action, Seen seen) {
    FactKey<String> key = key(name, action);
    return facts
        .get(key)
        .thenCompose(got -> {
          Optional<Entry> entry = got.fact().map(fact -> Entry.parse(fact.body()));
          if (entry.filter(open -> open.state() == State.OPEN).isEmpty()) {
            return ClientFuture.completed(false);
          }
          State state = seen == Seen.DONE ? State.DONE : State.NOT_DONE;
          return facts
              .put(key, entry.get().as(state).body(), Expect.unchanged(got))
              .thenApply(written -> true);
        });
  }
}
