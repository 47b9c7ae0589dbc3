// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import dev.stele.proto.etcd.KeyValue;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Writes a file that {@code etcdutl snapshot restore} accepts. It has no history. */
public final class EtcdSnapshotWriter {
  /** The order in which the keys must come. */
  public static final Comparator<KeyEntry> ORDER =
      Comparator.comparingLong(entry -> entry.head().getModRevision());

  private final Source source;
  private final BoltWriter.Layout layout;

  /** The state at one revision. The keys are read twice, and each value once. */
  public interface Source {
    long revision();

    /** In the order of their unsigned ids. */
    List<Lease> leases();

    KeyEntry.Cursor keys() throws IOException;

    ByteString value(KeyEntry key) throws IOException;

    default Optional<SteleOrigin> origin() {
      return Optional.empty();
    }
  }

  public record Lease(long id, long ttlSeconds) {}

  /** Lays the file out, without reading values. */
  public EtcdSnapshotWriter(Source source) throws IOException {
    this.source = source;
    layout = BoltWriter.measure(this::addBuckets);
  }

  /** The size of the database, without its checksum. */
  public long databaseBytes() {
    return layout.bytes();
  }

  /** Writes the database, and returns the checksum that must follow it. */
  public byte[] writeDatabase(OutputStream out) throws IOException {
    MessageDigest checksum = EtcdSchema.checksum();
    BoltWriter.write(this::addBuckets, layout, new DigestOutputStream(out, checksum));
    return checksum.digest();
  }

  private void addBuckets(BoltWriter bolt) throws IOException {
    addKeys(bolt);
    bolt.endBucket(EtcdSchema.KEYS);
    for (Lease lease : source.leases()) {
      ByteString.Output record = ByteString.newOutput(32);
      CodedOutputStream fields = CodedOutputStream.newInstance(record, 32);
      fields.writeInt64(EtcdSchema.LEASE_ID_FIELD, lease.id());
      fields.writeInt64(EtcdSchema.LEASE_TTL_FIELD, lease.ttlSeconds());
      fields.flush();
      byte[] id = ByteBuffer.allocate(Long.BYTES).putLong(lease.id()).array();
      bolt.put(ByteString.copyFrom(id), record.toByteString());
    }
    bolt.endBucket(EtcdSchema.LEASES);
    for (ByteString key : EtcdSchema.COMPACTION_KEYS) {
      bolt.put(key, EtcdSchema.revisionKey(source.revision(), 0));
    }
    bolt.endBucket(EtcdSchema.META);
    if (source.origin().isPresent()) {
      source.origin().get().addTo(bolt);
    }
  }

  private void addKeys(BoltWriter bolt) throws IOException {
    KeyEntry.Cursor keys = source.keys();
    long revision = 0;
    long index = 0;
    for (KeyEntry next = keys.next(); next != null; next = keys.next()) {
      KeyEntry key = next;
      index = key.head().getModRevision() == revision ? index + 1 : 0;
      revision = key.head().getModRevision();
      bolt.put(EtcdSchema.revisionKey(revision, index), messageBytes(key), out -> write(key, out));
    }
  }

  private static int messageBytes(KeyEntry key) {
    int value = key.valueBytes();
    int field = CodedOutputStream.computeUInt32Size(KeyValue.VALUE_FIELD_NUMBER, value) + value;
    return key.head().getSerializedSize() + (value == 0 ? 0 : field);
  }

  private void write(KeyEntry key, OutputStream out) throws IOException {
    ByteString value = key.valueBytes() == 0 ? ByteString.EMPTY : source.value(key);
    if (value.size() != key.valueBytes()) {
      throw new IllegalStateException("a value changed after it was measured");
    }
    key.head().toBuilder().setValue(value).build().writeTo(out);
  }
}
