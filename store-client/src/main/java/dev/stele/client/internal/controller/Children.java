// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.kind.FactKind;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The children of one key and kind, during one reconciliation. They are the facts {@code
 * KIND/OWNER/ID}, where the id has no slash, so that each has exactly one possible owner.
 *
 * <p>The owner record {@code control/children/OWNER/KIND} names the controller that manages them.
 * It is written before the first child, again with each new one, and deleted after the last.
 * Without it, the facts of another controller or of a person would look like the orphans of a
 * deleted owner.
 */
final class Children<C> {
  /** The prefix of owner records within {@link ControlKind}. */
  static final String RECORDS = "children/";

  private final FactKind<C> kind;
  private final FactKey<?> ownerKey;
  private final String owner;
  private final boolean ownerExists;
  private final PassWrites writes;
  private final FactKey<String> record;
  private final String ourRecord;

  Children(
      String controller,
      FactKind<C> kind,
      FactKey<?> ownerKey,
      boolean ownerExists,
      PassWrites writes) {
    this.kind = kind;
    this.ownerKey = ownerKey;
    this.owner = ownerKey.name();
    this.ownerExists = ownerExists;
    this.writes = writes;
    this.record = record(ownerKey, kind);
    this.ourRecord = recordOf(controller);
  }

  static FactKey<String> record(FactKey<?> owner, FactKind<?> kind) {
    return FactKey.of(ControlKind.KIND, RECORDS + owner.name() + "/" + kind.name());
  }

  static boolean isRecord(FactKey<?> key) {
    return key.text().startsWith(ControlKind.KIND.name() + "/" + RECORDS);
  }

  static String recordOf(String controller) {
    return "{\"controller\":\"" + controller.replace("\\", "\\\\").replace("\"", "\\\"") + "\"}";
  }

  /** The name without its last segment: the owner of a child. */
  static String ownerOf(String name) {
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  private Optional<String> recorded() {
    return writes.get(record).map(fact -> new String(fact.body(), StandardCharsets.UTF_8));
  }

  /**
   * An existing owner adopts the children that no controller manages. Those of another controller
   * are left even if their owner is deleted, since its cleanup may still need them.
   */
  private boolean areOurs() {
    return recorded().map(ourRecord::equals).orElse(ownerExists);
  }

  private SortedMap<String, Fact<byte[]>> stored() {
    SortedMap<String, Fact<byte[]>> facts = writes.list(kind.name(), owner + "/");
    facts.keySet().removeIf(id -> id.contains("/"));
    return facts;
  }

  /** The bodies by id. */
  Map<String, C> bodies() {
    Map<String, C> bodies = new TreeMap<>();
    if (areOurs()) {
      stored().forEach((id, raw) -> bodies.put(id, UnreadableException.decode(raw, kind).body()));
    }
    return Collections.unmodifiableMap(bodies);
  }

  /** Deletes, creates and updates children until they are {@code wanted}. */
  void set(Map<String, ? extends C> wanted) throws InterruptedException {
    SortedMap<String, byte[]> bodies = new TreeMap<>();
    wanted.forEach((id, body) -> bodies.put(checkId(id), Bodies.encode(kind, body)));
    if (!ownerExists) {
      return;
    }
    if (!areOurs()) {
      if (bodies.isEmpty()) {
        return;
      }
      throw new ParkedException(
          "another controller manages the children "
              + key("*")
              + ": "
              + recorded().orElse("")
              + ". Use another kind, or if that controller no longer exists, delete "
              + record);
    }
    SortedMap<String, Fact<byte[]>> stored = stored();
    if (!bodies.isEmpty() || !stored.isEmpty()) {
      writes.put(record, ourRecord);
    }
    // Deletes come first, so that a full kind or quota does not block a replacement.
    for (String id : stored.keySet()) {
      if (!bodies.containsKey(id)) {
        writes.delete(key(id));
      }
    }
    for (Map.Entry<String, byte[]> child : bodies.entrySet()) {
      if (stored.containsKey(child.getKey())) {
        writes.putBytes(key(child.getKey()), child.getValue());
      } else {
        // A create that arrives after the owner's cleanup would leave an orphan.
        writes.createChild(key(child.getKey()), child.getValue(), ownerKey, record);
      }
    }
  }

  /** Deletes the children of a deleted owner, and then the record. */
  void removeOrphans() throws InterruptedException {
    if (ownerExists || !areOurs()) {
      return;
    }
    for (String id : stored().keySet()) {
      writes.delete(key(id));
    }
    writes.delete(record);
  }

  private FactKey<C> key(String id) {
    return FactKey.of(kind, owner + "/" + id);
  }

  private String checkId(String id) {
    if (Objects.requireNonNull(id, "the id of a child").isEmpty() || id.contains("/")) {
      throw new IllegalArgumentException(
          "the id of a child must not be empty or contain '/', but is '"
              + id
              + "': pass only the last segment, such as '0' for "
              + key("0"));
    }
    return id;
  }
}
