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

/**
 * Consecutive elements of a repeated {@code KeyValue} field: at most {@link
 * ChunkedResponse#USUAL_BYTES}, or one larger value. The keys were selected and measured by their
 * heads, and are read when needed.
 */
final class KeyChunk implements Encoding.Part {
  private static final int OBJECT_BYTES = 96;

  private final Shape shape;

  /** The first and last key of a scan, or every key if they are not in key order. */
  private final List<Key> keys;

  private final int sizeBytes;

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
  public Bytes read(StateStore.Snapshot snapshot) {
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

    Builder(Shape shape) {
      this.shape = shape;
    }

    void add(EtcdHead head) {
      int size = Encoding.fieldBytes(shape.field(), KeyValues.sizeBytes(head, shape.withValues()));
      if (sizeBytes + size > ChunkedResponse.USUAL_BYTES) {
        endChunk();
      }
      if (shape.isScan() && keys.size() == 2) {
        keys.set(1, head.key());
      } else {
        keys.add(head.key());
      }
      sizeBytes += size;
    }

    private void endChunk() {
      if (!keys.isEmpty()) {
        chunks.add(new KeyChunk(shape, keys, sizeBytes));
        keys.clear();
        sizeBytes = 0;
      }
    }

    List<KeyChunk> build() {
      endChunk();
      return chunks;
    }
  }
}
