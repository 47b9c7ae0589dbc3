// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.internal.controller.ControlKind;
import dev.stele.client.internal.life.PassWrites.Write;
import dev.stele.client.kind.FactKind;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The children of one key and kind, during one reconciliation. They are the facts {@code
 * KIND/OWNER/ID}, where the id has no slash, so that each has exactly one possible owner.
 *
 * <p>The marker {@code control/children/OWNER/KIND} reserves those names for one controller. A
 * life's record cannot do that, because owners of different kinds can have the same name.
 */
public final class Children {
  /** The prefix of the markers within the kind {@code control}. */
  public static final String MARKERS = "children/";

  /** The marker of the children that an abandoned cleanup has left. */
  static final byte[] ABANDONED = "{\"abandoned\":true}".getBytes(StandardCharsets.UTF_8);

  private final LifeSpec spec;
  private final String kind;
  private final String owner;
  private final Life life;
  private final PassWrites writes;
  private final FactKey<byte[]> marker;

  Children(LifeSpec spec, String kind, Life life, PassWrites writes) {
    this.spec = spec;
    this.kind = kind;
    this.owner = life.key().name();
    this.life = life;
    this.writes = writes;
    this.marker = marker(owner, kind);
  }

  /** The key of a marker. */
  public static FactKey<byte[]> marker(String owner, String kind) {
    return Keys.raw(ControlKind.KIND.name() + "/" + MARKERS + owner + "/" + kind);
  }

  /** The body of a controller's markers. */
  public static byte[] markerOf(String controller) {
    return ("{\"controller\":\"" + controller.replace("\\", "\\\\").replace("\"", "\\\"") + "\"}")
        .getBytes(StandardCharsets.UTF_8);
  }

  /** The name without its last segment: the owner of a child. */
  public static String ownerOf(String name) {
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  private static boolean isOf(LifeSpec spec, Optional<Fact<byte[]>> marker) {
    return marker.isPresent()
        && spec.names().stream().anyMatch(it -> Arrays.equals(markerOf(it), marker.get().body()));
  }

  /** Gives the markers of a controller's former names its current name. */
  static List<Write> renamedMarkers(LifeSpec spec, String owner, PassWrites writes) {
    return spec.children().stream()
        .map(kind -> marker(owner, kind))
        .filter(marker -> isOf(spec, writes.get(marker)))
        .map(marker -> Write.put(marker, markerOf(spec.controller())))
        .toList();
  }

  boolean isMarked() {
    return isOf(spec, writes.get(marker));
  }

  /** A live owner adopts the children that no controller manages. */
  private boolean areOurs() {
    return isMarked()
        || (life.isLive()
            && (writes.get(marker).isEmpty()
                || (isAbandoned() && (spec.retained().contains(kind) || stored().isEmpty()))));
  }

  private boolean isAbandoned() {
    return writes.get(marker).filter(it -> Arrays.equals(it.body(), ABANDONED)).isPresent();
  }

  private SortedMap<String, Fact<byte[]>> stored() {
    return writes.below(kind, owner + "/");
  }

  /** The bodies by id. */
  <C> Map<String, C> bodies(FactKind<C> type) {
    Map<String, C> bodies = new TreeMap<>();
    if (areOurs()) {
      stored().forEach((id, raw) -> bodies.put(id, UnreadableException.decode(raw, type).body()));
    }
    return Collections.unmodifiableMap(bodies);
  }

  /** Deletes, creates and updates children until they are {@code wanted}. */
  <C> void set(FactKind<C> type, Map<String, ? extends C> wanted) throws InterruptedException {
    SortedMap<String, Write> puts = new TreeMap<>();
    wanted.forEach(
        (id, body) -> puts.put(id, writes.child(FactKey.of(type, owner + "/" + check(id)), body)));
    if (!life.isLive() || (puts.isEmpty() && !areOurs())) {
      return;
    }
    if (!areOurs() && isAbandoned()) {
      throw new ParkedException(
          "an abandoned cleanup has left children under %s/%s/: delete them, or delete %s to adopt them"
              .formatted(kind, owner, marker));
    }
    if (!areOurs()) {
      throw new ParkedException(
          "another controller manages the children %s/%s/*: %s. Use another kind. If that is this"
                  .formatted(
                      kind,
                      owner,
                      new String(writes.get(marker).orElseThrow().body(), StandardCharsets.UTF_8))
              + " controller's former name, call ControllerBuilder.formerly. If that controller no"
              + " longer exists, delete "
              + marker);
    }
    SortedMap<String, Fact<byte[]>> stored = stored();
    if (!puts.isEmpty() || !stored.isEmpty() || isMarked()) {
      life.record().mark(kind);
      life.saveWith(
          List.of(Write.put(marker, markerOf(spec.controller()))),
          stored.isEmpty() ? List.copyOf(puts.values()) : List.of());
    }
    // A write that arrived after the owner's cleanup would leave an orphan.
    List<Compare> alive = life.conditions();
    // Deletes come first, so that a full kind or quota does not block a replacement.
    stored.keySet().removeAll(puts.keySet());
    writes.commitInBatches(deletes(stored), alive);
    writes.commitInBatches(List.copyOf(puts.values()), alive);
  }

  private static List<Write> deletes(Map<String, Fact<byte[]>> children) {
    return children.values().stream().map(child -> Write.delete(child.key())).toList();
  }

  /** Deletes the children of a deleted owner, unless they are retained. */
  void deleteAll() throws InterruptedException {
    writes.commitInBatches(lastDeletes(), List.of(writes.unchanged(life.key().record())));
  }

  /** The writes of {@link #deleteAll}. */
  List<Write> lastDeletes() {
    return isMarked() && !spec.retained().contains(kind) ? deletes(stored()) : List.of();
  }

  /** The records of the deleted children, whose own cleanups have not finished. */
  Stream<LifeKey> cleanups() {
    // An import may not have written the marker yet.
    if (!isMarked() && !life.record().marked().contains(kind)) {
      return Stream.empty();
    }
    return writes.list(ControlKind.KIND.name(), LifeKey.prefix(kind, owner + "/")).values().stream()
        .flatMap(record ->
            LifeKey.parse(record.key().text())
                .filter(child -> ownerOf(child.name()).equals(owner))
                .filter(child -> life.hasEnded(record, writes.get(child.fact())))
                .stream());
  }

  /** The delete of the marker, if the marker is this controller's. */
  Stream<Write> unmark() {
    return isMarked() ? Stream.of(Write.delete(marker)) : Stream.empty();
  }

  private String check(String id) {
    if (Objects.requireNonNull(id, "the id of a child").isEmpty() || id.contains("/")) {
      throw new IllegalArgumentException(
          "the id of a child must not be empty or contain '/', but is '%s': pass only the last"
                  .formatted(id)
              + " segment, such as '0' for %s/%s/0".formatted(kind, owner));
    }
    return id;
  }
}
