// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.PageOptions;
import dev.stele.client.error.RefusedException;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.controller.ControlKind;
import dev.stele.client.internal.life.LifeRecord.Entry;
import dev.stele.client.internal.life.LifeRecord.Phase;
import dev.stele.client.internal.life.LifeRecord.State;
import dev.stele.client.internal.life.PassWrites.Write;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The record of one key's life, as one reconciliation reads and writes it. */
final class Life {
  /** In Base64, the rest of a body of 256 KiB just fits into one fact. */
  private static final int INLINE_BYTES = 66 * 1024;

  private static final int HISTORY_CHANGES = 100;

  private final LifeContext context;
  private final LifeKey key;
  private final InformerView view;
  private final PassWrites writes;
  private final boolean matches;

  /** From the cache, or from the store if the controller's filter excludes it. */
  private Optional<Fact<byte[]>> fact;

  /** The revision at which the controller has found the life to be free; 0 if it had the life. */
  private long claimed;

  /** What must hold for the first write of a claimed record. */
  private List<Compare> claimConditions = List.of();

  /** Null while the key has no life. */
  private @Nullable LifeRecord record;

  /** Null while the controller has no record under its name. */
  private byte @Nullable [] stored;

  /** What the next save writes beside the record. */
  private final List<Write> extra = new ArrayList<>();

  Life(LifeContext context, FactKey<?> key, InformerView view, PassWrites writes) {
    this.context = context;
    this.key = new LifeKey(key.kind().name(), key.name(), context.spec().controller());
    this.view = view;
    this.writes = writes;
    this.fact = writes.get(key);
    this.matches = fact.isPresent();
  }

  /** Whether the cache has the key's fact. */
  boolean matches() {
    return matches;
  }

  /** Notes what the store has for a key that the filtered cache lacks. */
  void outsideFilter(Optional<Fact<byte[]>> inStore) {
    fact = inStore;
  }

  /** Whether the key's fact exists, but does not match the controller's filter. */
  boolean hasLeft() {
    return !matches && fact.isPresent();
  }

  /** Prepares to hold a life that the controller's filter has not held so far. */
  void claim(long revision, List<Compare> conditions) {
    // A cache that lags could take the key from the filter that has already followed this one.
    Compare current =
        Compare.modRevision(
            key.fact(), Compare.Relation.EQUAL, fact.map(Fact::modRevision).orElse(0L));
    claimed = revision;
    claimConditions = Stream.concat(Stream.of(current), conditions.stream()).toList();
  }

  /** Marks the record, if there is one, as that of the controller's filter. */
  void hold() {
    if (record != null) {
      record.hold(context.spec());
      if (claimed > 0) {
        record.setHeldSince(claimed);
      }
    }
  }

  /** The term's token can be lower than that of another filter, which had the key before. */
  long token() {
    return context.token() == 0 || record == null
        ? context.token()
        : Math.max(context.token(), heldSince());
  }

  /** An imported record can have a revision that this cluster has not reached. */
  private long heldSince() {
    long recorded = record().heldSince();
    return isNative(record()) ? recorded : Math.min(recorded, Math.max(claimed, view.revision()));
  }

  /** Holds unless a process leads under this name. */
  static Compare notRunning(String leader) {
    return Compare.absent(Keys.raw("lease/controllers/" + leader));
  }

  LifeKey key() {
    return key;
  }

  boolean exists() {
    return record != null;
  }

  boolean mayBeRestored() {
    return view.epoch() > 1;
  }

  boolean isLive() {
    return record != null && record.phase() == Phase.LIVE;
  }

  /** The record, whose changes take effect with {@link #save}. */
  LifeRecord record() {
    if (record == null) {
      throw new IllegalStateException(
          context.spec().recorded()
              ? key.fact() + " does not exist, so it can have no effects or resources"
              : "the controller keeps no records, so it can have no effects or resources");
    }
    return record;
  }

  /**
   * Opens the record if that needs no call to the store: for a new key, or a life that continues or
   * has just ended.
   *
   * @throws IllegalArgumentException if a record is unreadable
   */
  boolean openAtOnce() {
    if (record != null) {
      return true;
    }
    if (fact.isPresent() && !key.fits()) {
      throw new IllegalArgumentException(
          "the name is too long for the key's record, "
              + key.record()
              + ": use a shorter name for the key or the controller");
    }
    Optional<Fact<byte[]>> own = writes.get(key.record());
    if (own.isPresent()) {
      LifeRecord found = LifeRecord.parse(own.get());
      if (found.phase() == Phase.LIVE
          && isNative(found)
          && found.filterId().equals(context.spec().filterId())) {
        stored = found.bytes(0);
        record = found;
        if (fact.isEmpty() || isNewerThan(own.get().modRevision())) {
          end();
        } else {
          refresh(fact.get());
        }
      }
    } else if (fact.isPresent()
        && context.spec().formerly().isEmpty()
        && legacy().isEmpty()
        && !isTakenOver()) {
      record = fresh();
      refresh(fact.get());
    }
    return record != null;
  }

  /** Finds the key's life, if it has one, and decides whether that life has ended. */
  void open() throws InterruptedException {
    if (openAtOnce()) {
      return;
    }
    Optional<Fact<byte[]>> own = writes.get(key.record());
    if (own.isPresent()) {
      LifeRecord found = LifeRecord.parse(own.get());
      stored = found.bytes(0);
      resume(found, own.get().modRevision());
      return;
    }
    if (isTakenOver()) {
      throw new ParkedException(
          "another controller has taken this key over with formerly(\""
              + key.controller()
              + "\"): stop this controller, or call formerly with that controller's name");
    }
    for (String former : context.spec().formerLeaders()) {
      if (context.isRunning(former)) {
        throw new ParkedException(
            "the controller still runs under its former name " + former + ": stop it", true);
      }
    }
    if (!takeOver() && !migrate() && fact.isPresent()) {
      record = fresh();
      refresh(fact.get());
    }
  }

  /** Begins the cleanup of a deleted key that has left facts, but no record. */
  void openForLeftovers() {
    record = fresh();
    end();
  }

  private LifeRecord fresh() {
    // A restore keeps the cluster's id and the create revision, so an id is the same afterwards.
    String created = Long.toString(fact.map(Fact::createRevision).orElse(0L));
    // A restore can also lose a record that was written before a rename.
    String controller = context.spec().formerly().stream().findFirst().orElse(key.controller());
    return LifeRecord.of(LifeRecord.hash(view.clusterId(), controller, key.fact().text(), created));
  }

  private boolean takeOver() throws InterruptedException {
    for (String former : context.spec().formerly()) {
      LifeKey old = new LifeKey(key.kind(), key.name(), former);
      Optional<Fact<byte[]>> found = writes.get(old.record());
      if (found.isPresent()) {
        extra.add(Write.delete(old.record()));
        extra.add(Write.delete(old.overflow()));
        extra.add(new Write(key.overflow(), writes.get(old.overflow()).map(Fact::body)));
        extra.addAll(Children.renamedMarkers(context.spec(), key.name(), writes));
        resume(LifeRecord.parse(found.get()), found.get().modRevision());
        noteFormerNames();
        return true;
      }
    }
    return false;
  }

  private Optional<LegacyEffects> legacy() {
    return context.spec().names().stream()
        .filter(_ -> context.spec().effects())
        .map(controller -> LegacyEffects.of(writes, controller, key.name()))
        .filter(found -> !found.facts().isEmpty())
        .findFirst();
  }

  private boolean migrate() throws InterruptedException {
    LegacyEffects old = legacy().orElse(null);
    if (old == null) {
      return false;
    }
    long revision = old.facts().stream().mapToLong(Fact::modRevision).max().orElseThrow();
    // The id must differ from that of a fact that was created again.
    LifeRecord migrated = LifeRecord.of(LifeRecord.hash(fresh().id(), "migrated"));
    long since = 0;
    if (old.areOf(view, key.fact())) {
      migrated.bind(view.clusterId(), view.epoch());
      revision = old.lastRevision();
      since = isNewerThan(revision) ? 0 : fact.map(Fact::createRevision).orElse(0L);
    }
    old.since(since).forEach(migrated::setEffect);
    old.facts().forEach(it -> extra.add(Write.delete(it.key())));
    resume(migrated, revision);
    return true;
  }

  /** {@code revision} is that of the record's last write. */
  private void resume(LifeRecord found, long revision) throws InterruptedException {
    if (found.phase() != Phase.LIVE) {
      record = found;
    } else if (isNative(found) ? fact.isEmpty() || isNewerThan(revision) : wasDeleted(revision)) {
      record = found;
      end();
    } else if (fact.isPresent()) {
      record = found;
      if (!isNative(found)) {
        found.setAdopted();
      }
      refresh(fact.get());
    } else {
      throw new ParkedException(
          "the key has an imported record, but was neither created nor deleted in this cluster:"
              + " import its fact, or run 'stele cleanup abandon "
              + key.fact()
              + "'");
    }
  }

  private boolean isNative(LifeRecord found) {
    return found.cluster().equals(view.clusterId());
  }

  /** Whether another key's life is known to have ended, or has lost its fact. */
  boolean hasEnded(Fact<byte[]> ofOther, Optional<Fact<byte[]>> otherFact) {
    if (otherFact.isEmpty()) {
      return true;
    }
    LifeRecord other = LifeRecord.parse(ofOther);
    return other.phase() != Phase.LIVE
        || (isNative(other) && otherFact.get().createRevision() > ofOther.modRevision());
  }

  /**
   * Stops a cleanup until an import has written the facts that belong to the record. It writes the
   * markers last, so until then children and their records may be missing too.
   */
  void checkImported() {
    Stream.concat(
            Stream.of(key.overflow()).filter(_ -> record().overflows()),
            record().marked().stream()
                .filter(context.spec().children()::contains)
                .map(kind -> Children.marker(key.name(), kind)))
        .filter(it -> writes.get(it).isEmpty())
        .findFirst()
        .ifPresent(missing -> {
          throw new ParkedException(
              "the fact %s is missing: finish the import, or run 'stele cleanup abandon %s'"
                  .formatted(missing, key.fact()),
              true);
        });
  }

  private boolean isNewerThan(long revision) {
    return fact.isPresent() && fact.get().createRevision() > revision;
  }

  /** Whether the history proves that the key was deleted after this revision. */
  boolean wasDeleted(long revision) throws InterruptedException {
    if (fact.isPresent() && !isNewerThan(revision)) {
      return false;
    }
    PageOptions options = PageOptions.defaults().limit(HISTORY_CHANGES);
    return context
        .threads()
        .await(context.facts().raw().historyPage(key.fact(), options))
        .changes()
        .stream()
        .anyMatch(change -> change.fact().isEmpty() && change.revision() > revision);
  }

  private void end() {
    record().end();
    record().setWaits("the reconciler");
    describe();
  }

  private void describe() {
    if (!isNative(record()) && record().heldSince() > 0) {
      // Another cluster's revision would exceed every token of this cluster.
      record().setHeldSince(view.revision());
    }
    record().bind(view.clusterId(), view.epoch());
    record().setKinds(context.spec().ownedKinds(key.name()), context.spec().children());
    noteFormerNames();
  }

  private void noteFormerNames() {
    record()
        .setFormerly(
            Stream.concat(record().formerly().stream(), context.spec().formerly().stream())
                .filter(name -> !name.equals(key.controller()))
                .distinct()
                .toList());
  }

  private void refresh(Fact<byte[]> current) {
    if (!matches) {
      // The next holder reconciles this body.
      return;
    }
    LifeRecord live = record();
    if (!isNative(live) || live.epoch() != view.epoch()) {
      // The resources may have been deleted after the backup or export, so they are created again.
      live.setResources(
          live.resources().stream()
              .map(it -> it.state() == State.DONE ? it.as(State.NOT_DONE) : it)
              .toList());
    }
    describe();
    byte[] body = current.body();
    int inline = Math.min(body.length, INLINE_BYTES);
    live.setBody(
        Base64.getEncoder().encodeToString(Arrays.copyOf(body, inline)), inline < body.length);
    extra.removeIf(write -> write.key().equals(key.overflow()));
    if (inline < body.length) {
      String rest =
          Base64.getEncoder().encodeToString(Arrays.copyOfRange(body, inline, body.length));
      extra.add(Write.put(key.overflow(), LifeRecord.overflow(rest)));
    } else if (writes.get(key.overflow()).isPresent()) {
      extra.add(Write.delete(key.overflow()));
    }
  }

  /** The body with which the key was last reconciled; empty if that is unknown. */
  Optional<byte[]> lastBody() {
    if (record == null) {
      return Optional.empty();
    }
    String rest = writes.get(key.overflow()).map(LifeRecord::parseOverflow).orElse("");
    // The first part has no padding, because its length is a multiple of three.
    return record.body().map(start -> Base64.getDecoder().decode(start + rest));
  }

  /** The records that other controllers have of this key. */
  private Stream<Fact<byte[]>> others() {
    return writes
        .below(ControlKind.KIND.name(), LifeKey.prefix(key.kind(), key.name() + "/"))
        .values()
        .stream()
        .filter(it -> LifeKey.parse(it.key().text()).filter(of -> !of.equals(key)).isPresent());
  }

  private boolean isTakenOver() {
    return others()
        .filter(it -> !context.spec().formerly().contains(controllerOf(it)))
        .anyMatch(it -> LifeRecord.parse(it).formerly().contains(key.controller()));
  }

  private static String controllerOf(Fact<byte[]> record) {
    return LifeKey.parse(record.key().text()).orElseThrow().controller();
  }

  /**
   * Call it before a first attempt. A controller that has stopped, and that has used the same name
   * for this key, is probably this controller before a rename.
   */
  void checkNoNamesake(Set<String> names, Function<LifeRecord, List<Entry>> entries)
      throws InterruptedException {
    for (Fact<byte[]> other : others().filter(it -> !isNewerThan(it.modRevision())).toList()) {
      LifeRecord theirs = LifeRecord.parse(other);
      Optional<Entry> same =
          entries.apply(theirs).stream().filter(entry -> names.contains(entry.name())).findFirst();
      String controller = controllerOf(other);
      if (same.isPresent() && !context.isRunning(theirs.leader(controller))) {
        throw new ParkedException(
            "the controller %s, which is not running, already has '%s' for this key. If that is"
                    .formatted(controller, same.get().name())
                + " this controller's former name, call ControllerBuilder.formerly. Otherwise start"
                + " that controller, or choose another name than '"
                + same.get().name()
                + "'",
            true);
      }
    }
  }

  /** What holds as long as the record is unchanged, and a live key is not deleted. */
  List<Compare> conditions() {
    Compare sameRecord = writes.unchanged(key.record());
    return isLive() ? List.of(sameRecord, sameFact()) : List.of(sameRecord);
  }

  private Compare sameFact() {
    return Compare.createRevision(
        key.fact(), Compare.Relation.EQUAL, fact.orElseThrow().createRevision());
  }

  /** The write of an opened record, if it needs one that can share a transaction. */
  Optional<RecordBatches.Put> sharedSave() {
    return extra.isEmpty() && isChanged()
        ? Optional.of(
            new RecordBatches.Put(conditions(), key.record(), record().bytes(context.token())))
        : Optional.empty();
  }

  private boolean isChanged() {
    return !Arrays.equals(stored, record().bytes(0));
  }

  /** Writes the record, unless it is unchanged. */
  void save() throws InterruptedException {
    save(List.of());
  }

  private void save(List<Write> riders) throws InterruptedException {
    extra.removeIf(writes::isRedundant);
    if (isChanged() || !extra.isEmpty()) {
      List<Write> all = new ArrayList<>(riders);
      all.addAll(extra);
      all.add(Write.put(key.record(), record().bytes(context.token())));
      List<Compare> conditions = new ArrayList<>(stored == null ? noFormerSelf() : List.of());
      if (isLive()) {
        conditions.add(sameFact());
      }
      conditions.addAll(claimConditions);
      writes.commit(all, conditions);
      claimConditions = List.of();
      extra.clear();
      stored = record().bytes(0);
    }
  }

  /** The same, in one transaction with other writes. */
  void saveWith(List<Write> others) throws InterruptedException {
    saveWith(others, List.of());
  }

  /**
   * The same before the caller makes the writes {@code next}. If those are few, they share the
   * transaction, and so become redundant.
   */
  void saveWith(List<Write> others, List<Write> next) throws InterruptedException {
    extra.addAll(others);
    if (!next.isEmpty() && PassWrites.areFew(next)) {
      try {
        save(next);
      } catch (RefusedException _) {
        // The record must not depend on them. The caller's own attempt reports the cause.
      }
    }
    save();
  }

  /**
   * In a rolling deployment, a process can lead under a former name again at any time. Its term
   * either prevents the first write of the record, or begins later and sees the record.
   */
  private List<Compare> noFormerSelf() {
    return Stream.concat(
            context.spec().formerLeaders().stream().map(Life::notRunning),
            context.spec().formerly().stream()
                .map(former ->
                    writes.unchanged(new LifeKey(key.kind(), key.name(), former).record())))
        .toList();
  }

  /** Tries to write the record on the way out of a failure, which stays the one that counts. */
  void saveAfter(Exception failure) {
    if (failure instanceof InterruptedException || writes.hasFailed()) {
      return;
    }
    try {
      save();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RuntimeException e) {
      failure.addSuppressed(e);
    }
  }

  /**
   * Begins the next life at once, if there is one. Only its reconciler has the code that can look
   * these effects up.
   */
  boolean passOn(List<Entry> unsettled, List<Write> last) throws InterruptedException {
    if (!matches) {
      return false;
    }
    claimed = heldSince();
    record = fresh();
    unsettled.forEach(it -> record().setEffect(new Entry(it.name(), it.id(), it.state(), true)));
    refresh(fact.get());
    hold();
    extra.addAll(last);
    save();
    return true;
  }

  /** Deletes the record, in one transaction with the key's last facts. */
  void close(List<Write> last) throws InterruptedException {
    List<Write> all = new ArrayList<>(last);
    if (record != null) {
      all.add(Write.delete(key.overflow()));
      all.add(Write.delete(key.record()));
    }
    writes.commit(all, record == null ? List.of(Compare.absent(key.fact())) : List.of());
  }
}
