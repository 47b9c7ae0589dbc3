// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.server.api.etcd.snapshot.EtcdSnapshotWriter.Lease;
import dev.stele.snapshot.SnapshotException;
import dev.stele.testsupport.Seeds;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Writes snapshots, reads them back, and damages them. EtcdSnapshotTest has real etcd's verdict.
 */
final class EtcdSnapshotFileTest {
  private static final long SEED = Seeds.of("snapshot.seed");
  private static final int MUTATIONS = Integer.getInteger("snapshot.mutations", 600);

  private static final EtcdSnapshotReader.Progress SILENT =
      new EtcdSnapshotReader.Progress() {
        @Override
        public void checked(long bytes, long totalBytes) {}

        @Override
        public void indexed(long changes) {}
      };

  @TempDir private Path folder;

  /** Keys in key order. Three share each revision, and later keys have earlier ones. */
  private static List<KeyValue> keys(int count, IntUnaryOperator valueBytes) {
    return IntStream.range(0, count)
        .mapToObj(i ->
            KeyValue.newBuilder()
                .setKey(ByteString.copyFromUtf8("/k" + (1_000_000 + i)))
                .setValue(ByteString.copyFromUtf8("v".repeat(valueBytes.applyAsInt(i))))
                .setCreateRevision(2)
                .setModRevision(2 + (count - i) / 3)
                .setVersion(1 + i % 4)
                .setLease(i % 5 == 0 ? -2 : 0)
                .build())
        .toList();
  }

  private byte[] write(List<KeyValue> keys) throws IOException {
    try (KeySorter sorter = new KeySorter(folder, 4_096, EtcdSnapshotWriter.ORDER)) {
      for (int i = 0; i < keys.size(); i++) {
        sorter.add(
            new KeyEntry(
                keys.get(i).toBuilder().clearValue().build(), i, keys.get(i).getValue().size()));
      }
      EtcdSnapshotWriter writer =
          new EtcdSnapshotWriter(
              new EtcdSnapshotWriter.Source() {
                @Override
                public long revision() {
                  return 1L << 41;
                }

                @Override
                public List<Lease> leases() {
                  return List.of(new Lease(7, 60), new Lease(-2, 3_600));
                }

                @Override
                public KeyEntry.Cursor keys() throws IOException {
                  return sorter.read();
                }

                @Override
                public ByteString value(KeyEntry key) {
                  return keys.get((int) key.valueOffset()).getValue();
                }
              });
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      byte[] checksum = writer.writeDatabase(out);
      assertThat(out.size()).isEqualTo(writer.databaseBytes());
      out.write(checksum);
      return out.toByteArray();
    }
  }

  private record Contents(long revision, Map<Long, Long> leases, List<KeyValue> keys) {}

  private Contents read(byte[] bytes) throws IOException {
    try (FileChannel file = FileChannel.open(Files.write(folder.resolve("db"), bytes));
        EtcdSnapshotReader reader = EtcdSnapshotReader.open(file, folder, SILENT)) {
      List<KeyValue> keys = new ArrayList<>();
      KeyEntry.Cursor cursor = reader.keys();
      for (KeyEntry key = cursor.next(); key != null; key = cursor.next()) {
        keys.add(reader.load(key));
      }
      return new Contents(reader.revision(), reader.leases(), keys);
    }
  }

  /** Each key fills a leaf, so these counts are the edges of one and two levels of branches. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 100, 101, 102, 103, 201, 202})
  void keysRoundTripAndNoBranchPageHasOneChild(int count) throws IOException {
    List<KeyValue> keys = keys(count, i -> 17_000);
    byte[] file = write(keys);

    assertThat(read(file)).isEqualTo(new Contents(1L << 41, Map.of(7L, 60L, -2L, 3_600L), keys));
    ByteBuffer pages = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    for (int at = 0; at < file.length - 32; at += 4_096 * (1 + pages.getInt(at + 12))) {
      if (pages.getShort(at + 8) == Bolt.BRANCH) {
        assertThat(pages.getShort(at + 10)).isGreaterThan((short) 1);
      }
    }
  }

  @Test
  void everyTruncationAndEveryChangedByteIsRefused() throws IOException {
    byte[] file = write(keys(20, i -> i));
    for (int at = 0; at < file.length; at += at < 40 ? 1 : 504) {
      byte[] shorter = Arrays.copyOf(file, at);
      byte[] changed = file.clone();
      changed[at] ^= 1;
      assertThatThrownBy(() -> read(shorter)).isInstanceOf(SnapshotException.class);
      assertThatThrownBy(() -> read(changed)).isInstanceOf(SnapshotException.class);
    }
  }

  @Test
  void aCycleOfPagesIsRefused() throws IOException {
    ByteBuffer file = ByteBuffer.wrap(write(keys(3, i -> 17_000))).order(ByteOrder.LITTLE_ENDIAN);
    int branch =
        nodes(file).stream()
            .filter(at -> file.getShort(at + 8) == Bolt.BRANCH)
            .findFirst()
            .orElseThrow();
    file.putLong(branch + Bolt.HEADER_BYTES + 8, branch / 4_096);

    assertThatThrownBy(() -> read(sealed(file))).hasMessageContaining("is used twice");
  }

  /** The checksums are repaired after each mutation, so that it reaches the parser. */
  @Test
  void aMutatedFileIsRefusedOrYieldsKeysThatAStoreAccepts() throws IOException {
    byte[] original = write(keys(60, i -> i % 30 == 1 ? 17_000 : i));
    List<Integer> nodes = nodes(ByteBuffer.wrap(original).order(ByteOrder.LITTLE_ENDIAN));
    Random random = new Random(SEED);
    Set<String> errors = new HashSet<>();
    for (int round = 0; round < MUTATIONS; round++) {
      ByteBuffer file = ByteBuffer.wrap(original.clone()).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = random.nextInt(3); i >= 0; i--) {
        int at =
            nodes.get(random.nextInt(nodes.size())) + random.nextInt(1 << (4 + random.nextInt(8)));
        switch (random.nextInt(4)) {
          case 0 -> file.put(at, (byte) random.nextInt());
          case 1 -> file.put(at, (byte) (file.get(at) ^ (1 << random.nextInt(8))));
          case 2 -> file.putInt(at & ~3, random.nextInt(32) - 2);
          default ->
              file.putInt(at & ~3, random.nextBoolean() ? Integer.MAX_VALUE : Integer.MIN_VALUE);
        }
      }
      try {
        Contents read = read(sealed(file));
        assertThat(read.keys())
            .as("round %d of -Dsnapshot.seed=%d", round, SEED)
            .allMatch(key -> key.getCreateRevision() > 0 && key.getModRevision() <= read.revision())
            .extracting(KeyValue::getKey)
            .doesNotHaveDuplicates()
            .isSortedAccordingTo(ByteString.unsignedLexicographicalComparator());
      } catch (SnapshotException refused) {
        errors.add(refused.getMessage().replaceAll("-?[0-9]+", "N"));
      }
    }
    assertThat(errors).as("the checks that were reached").hasSizeGreaterThan(10);
    try (Stream<Path> left = Files.list(folder)) {
      assertThat(left).containsExactly(folder.resolve("db"));
    }
  }

  private static List<Integer> nodes(ByteBuffer file) {
    List<Integer> offsets = new ArrayList<>();
    for (int at = 0; at < file.limit() - 32; at += 4_096 * (1 + file.getInt(at + 12))) {
      offsets.add(at);
    }
    return offsets;
  }

  private static byte[] sealed(ByteBuffer file) {
    for (int meta : List.of(0, 4_096)) {
      ByteBuffer page = file.slice(meta, 4_096).order(ByteOrder.LITTLE_ENDIAN);
      page.putLong(Bolt.HEADER_BYTES + Bolt.META_BYTES, Bolt.checksum(page));
    }
    MessageDigest checksum = EtcdSchema.checksum();
    checksum.update(file.slice(0, file.limit() - 32));
    byte[] bytes = new byte[file.limit()];
    file.put(bytes.length - 32, checksum.digest()).get(0, bytes);
    return bytes;
  }
}
