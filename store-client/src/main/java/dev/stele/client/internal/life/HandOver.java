// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.FactList;
import dev.stele.client.Got;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.controller.Next;
import dev.stele.client.internal.life.LifeRecord.State;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Moves a life between controllers that have the same name and different filters, during one
 * reconciliation.
 *
 * <p>A record names the filter that holds it, and a filtered controller caches only its own
 * records. The holder releases a key that has left, but stays responsible for its cleanup. Another
 * filter takes the record once it is released, or the holder has had time to restart and has no
 * lease.
 *
 * <p>In a filtered cache, an absent fact or record proves nothing. So each is read from the store.
 */
public final class HandOver {
  /** No event announces the delete or the repair of a key that is outside the filter. */
  public static final Duration POLL = Duration.ofSeconds(30);

  private static final Duration SHORTEST_WAIT = Duration.ofMillis(50);
  private static final Duration LONGEST_WAIT = Duration.ofSeconds(5);

  private final LifeContext context;
  private final LifeSpec spec;
  private final Life life;
  private final PassWrites writes;
  private boolean waits;

  HandOver(LifeContext context, Life life, PassWrites writes) {
    this.context = context;
    this.spec = context.spec();
    this.life = life;
    this.writes = writes;
  }

  /** Whether the key is still unreconciled, because another filter holds it. */
  boolean waits() {
    return waits;
  }

  /**
   * Finds out whose key this is. Returns the result of the reconciliation if it is another's.
   *
   * @param asked whether the application has named the key
   */
  Optional<Next> begin(boolean asked) throws Exception {
    // The wait outlasts a failed read, and the key's delete, of which a stopped holder may never
    // learn.
    waits = context.waits().has(life.key().name());
    Optional<Next> ofAnother = decide(asked || waits);
    waits = ofAnother.flatMap(Next::in).isPresent();
    return ofAnother;
  }

  private Optional<Next> decide(boolean isWanted) throws Exception {
    if (life.exists()) {
      // Only a record of this filter is open so early.
      return Optional.empty();
    }
    if (spec.isFiltered()) {
      if (!life.matches() && !isWanted && recorded().isEmpty()) {
        return Optional.of(Next.done());
      }
      load();
    }
    LifeKey key = recorded().orElse(null);
    if (key == null) {
      return life.hasLeft() ? notOurs() : Optional.empty();
    }
    LifeRecord record = LifeRecord.parse(writes.get(key.record()).orElseThrow());
    if (record.filterId().equals(spec.filterId())) {
      return Optional.empty();
    }
    // A deleted key matches no filter, and its holder may have been replaced or retired.
    boolean ofAnother =
        spec.isFiltered()
            && !life.matches()
            && (life.hasLeft() || (!waits && context.isRunning(record.leader(key.controller()))));
    return ofAnother ? notOurs() : take(key, record);
  }

  /** The key's record, under the controller's name or a former name. */
  private Optional<LifeKey> recorded() {
    return spec.names().stream()
        .map(controller -> new LifeKey(life.key().kind(), life.key().name(), controller))
        .filter(key -> writes.get(key.record()).isPresent())
        .findFirst();
  }

  /** Reads what the filters may have kept out of the cache. */
  private void load() throws InterruptedException {
    LifeKey key = life.key();
    Optional<Fact<byte[]>> own = writes.get(key.record());
    if (own.isEmpty()) {
      Selector records = Selector.prefix(key.folder());
      ListOptions options = ListOptions.defaults().mode(ReadMode.linearizable());
      FactList<byte[]> found =
          context.threads().await(context.facts().raw().list(records, options));
      found.facts().forEach(fact -> writes.loaded(fact.key(), Optional.of(fact)));
      life.claim(found.revision(), List.of());
    } else if (LifeRecord.parse(own.get()).overflows()) {
      writes.loaded(key.overflow(), read(key.overflow()).fact());
    }
    if (!life.matches()) {
      life.outsideFilter(read(key.fact()).fact());
    }
    for (String kind : spec.ownedKinds(key.name())) {
      FactKey<byte[]> owned = Keys.raw(kind + "/" + key.name());
      if (spec.filteredKinds().contains(kind) && !writes.isCached(owned)) {
        writes.loaded(owned, read(owned).fact());
      }
    }
  }

  private Got<byte[]> read(FactKey<byte[]> key) throws InterruptedException {
    return context.threads().await(context.facts().raw().get(key, ReadMode.linearizable()));
  }

  private Optional<Next> notOurs() throws Exception {
    spec.onHandOver().run(life.key().name());
    return Optional.of(Next.done());
  }

  private Optional<Next> take(LifeKey key, LifeRecord record) throws InterruptedException {
    String holder = record.leader(key.controller());
    if (!record.isReleased()) {
      Duration waited = context.waits().sinceFirst(life.key().name());
      boolean runs = context.isRunning(holder);
      // A holder that restarts gives up its lease, but what it has started keeps running.
      if (runs || waited.compareTo(spec.ttl()) < 0) {
        return Optional.of(runs ? waitFor(record, waited) : Next.after(untilGone(waited)));
      }
    }
    List<Compare> stopped = record.isReleased() ? List.of() : List.of(Life.notRunning(holder));
    life.claim(read(key.fact()).info().revision(), stopped);
    // The holder's calls can be more recent than this term.
    record.resources().stream()
        .filter(it -> it.late() || it.state() == State.OPEN)
        .forEach(it -> context.lateCalls().failed(it.id()));
    return Optional.empty();
  }

  private static Duration backoff(Duration waited) {
    return SHORTEST_WAIT.plus(waited.dividedBy(2));
  }

  private Duration untilGone(Duration waited) {
    Duration rest = SHORTEST_WAIT.plus(spec.ttl().minus(waited));
    return Collections.min(List.of(backoff(waited), LONGEST_WAIT, rest));
  }

  private Next waitFor(LifeRecord held, Duration waited) {
    if (waited.compareTo(LONGEST_WAIT) < 0) {
      return Next.after(backoff(waited));
    }
    String problem =
        life.matches()
            ? "has not handed this key over: check its status, and that no fact matches both filters"
            : "still holds this key, and may be cleaning it up: see 'stele cleanup list'";
    String why = "the controller that selects " + held.where() + " " + problem;
    return new Next(Optional.of(LONGEST_WAIT), Optional.of(why));
  }

  /** Lets another filter take a live key that has left this one. The caller saves the record. */
  void release(boolean asked) throws Exception {
    if (asked || !life.record().isReleased()) {
      spec.onHandOver().run(life.key().name());
    }
    life.record().release();
  }
}
