// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.port.StateStore;
import dev.stele.server.transport.call.ChunkedResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive elements of a repeated {@code KeyValue} field: at most {@link
 * ChunkedResponse#USUAL_BYTES}, or one larger value. Unless they were preloaded while they were
 * selected, they are read when needed.
 */
final class KeyChunk implements Encoding.Part {
  private static final int OBJECT_BYTES = 96;

  private final Shape shape;

  /** The first and last key of a scan, or every key if they are not in key order. */
  private final List<Key> keys;

  private final int sizeBytes;

  private @Nullable Bytes preloaded;

  /**
   * What the chunks of one field share.
   *
   * @param field its number in the response
   * @param position the keys are read as they were just before it
   * @param filter selects keys from a scan; empty if it takes all
   * @param isScan whether the keys are in ascending order
   */
  record Shape(
      int field,
      Position position,
      boolean withValues,
      Optional<Predicate<EtcdHead>> filter,
      boolean isScan) {}

  private KeyChunk(Shape shape, List<Key> keys, int sizeBytes) {
    this.shape = shape;
    this.keys = List.copyOf(keys);
    this.sizeBytes = sizeBytes;
  }

  /** A reader of the state just before {@code position}. */
  static EtcdReader reader(StateStore.Snapshot snapshot, Position position) {
    return snapshot.etcdBefore(position).orElseThrow(EtcdError.COMPACTED::exception);
  }

  @Override
  public int sizeBytes() {
    return sizeBytes;
  }

  @Override
  public long retainedBytes() {
    return OBJECT_BYTES + keys.stream().mapToLong(KeyChunk::retainedBytes).sum();
  }

  static long retainedBytes(Key key) {
    return OBJECT_BYTES + (long) key.bytes().length();
  }

  @Override
  public @Nullable Bytes preloaded() {
    return preloaded;
  }

  /** Frees the preloaded bytes, which are then read again when needed. */
  void unload() {
    preloaded = null;
  }

  @Override
  public Bytes read(StateStore.Snapshot snapshot) {
    if (preloaded != null) {
      return preloaded;
    }
    EtcdReader reader = reader(snapshot, shape.position());
    BinaryWriter out = new BinaryWriter(sizeBytes);
    if (!shape.isScan()) {
      keys.forEach(key -> write(out, reader.fact(key).orElseThrow()));
    } else if (shape.withValues() && shape.filter().isEmpty()) {
      reader.facts(range(), fact -> write(out, fact));
    } else {
      reader.heads(range(), head -> write(out, reader, head));
    }
    if (out.length() != sizeBytes) {
      throw new IllegalStateException("the keys before " + shape.position() + " have changed");
    }
    return Bytes.wrap(out.finish());
  }

  private KeyRange range() {
    Key last = keys.get(keys.size() - 1);
    return new KeyRange(keys.get(0).bytes(), Optional.of(last.bytes().next()));
  }

  private boolean write(BinaryWriter out, EtcdReader reader, EtcdHead head) {
    if (shape.filter().isPresent() && !shape.filter().get().test(head)) {
      return true;
    }
    return shape.withValues()
        ? write(out, reader.fact(head.key()).orElseThrow())
        : write(out, head, Bytes.EMPTY);
  }

  private boolean write(BinaryWriter out, Fact fact) {
    return write(out, EtcdHead.of(fact), shape.withValues() ? fact.body() : Bytes.EMPTY);
  }

  /** Returns whether more keys follow. */
  private boolean write(BinaryWriter out, EtcdHead head, Bytes value) {
    KeyValues.write(shape.field(), head, value, out);
    return out.length() < sizeBytes;
  }

  /** Divides the keys of a field into chunks. */
  static final class Builder {
    private final Shape shape;
    private final List<KeyChunk> chunks = new ArrayList<>();
    private final List<Key> keys = new ArrayList<>();
    private int sizeBytes;

    /** The keys of the chunk if it is preloaded, and otherwise none. */
    private final List<EtcdHead> heads = new ArrayList<>();

    private final List<Bytes> values = new ArrayList<>();
    private long roomBytes;

    /**
     * @param preloadBytes how much of the field may be encoded at once
     */
    Builder(Shape shape, long preloadBytes) {
      this.shape = shape;
      roomBytes = preloadBytes;
    }

    /** Whether the next key should come with its value. */
    boolean preloads() {
      return roomBytes > 0;
    }

    /** Adds a key, whose value is read when needed. */
    void add(EtcdHead head) {
      add(head, shape.withValues() ? null : Bytes.EMPTY);
    }

    /**
     * @param value null if it has not been read
     */
    void add(EtcdHead head, @Nullable Bytes value) {
      int size = Encoding.fieldBytes(shape.field(), KeyValues.sizeBytes(head, shape.withValues()));
      roomBytes = value == null ? -1 : roomBytes - size;
      boolean isPreloaded = value != null && roomBytes >= 0;
      if (sizeBytes + size > ChunkedResponse.USUAL_BYTES || (!isPreloaded && !heads.isEmpty())) {
        endChunk();
      }
      if (shape.isScan() && keys.size() == 2) {
        keys.set(1, head.key());
      } else {
        keys.add(head.key());
      }
      if (isPreloaded) {
        heads.add(head);
        values.add(value);
      }
      sizeBytes += size;
    }

    private void endChunk() {
      if (keys.isEmpty()) {
        return;
      }
      KeyChunk chunk = new KeyChunk(shape, keys, sizeBytes);
      if (!heads.isEmpty()) {
        BinaryWriter out = new BinaryWriter(sizeBytes);
        for (int i = 0; i < heads.size(); i++) {
          KeyValues.write(shape.field(), heads.get(i), values.get(i), out);
        }
        chunk.preloaded = Bytes.wrap(out.finish());
      }
      chunks.add(chunk);
      keys.clear();
      heads.clear();
      values.clear();
      sizeBytes = 0;
    }

    List<KeyChunk> build() {
      endChunk();
      return chunks;
    }
  }
}
