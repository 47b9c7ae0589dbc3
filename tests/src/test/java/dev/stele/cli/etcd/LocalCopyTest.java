// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.stele.cli.CliException;
import dev.stele.proto.etcd.KeyValue;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The copy on the disk, and its comparison with etcd. */
final class LocalCopyTest {
  @TempDir private Path folder;

  @Test
  void randomChangesThatOverflowTheBufferGiveTheSameKeysAsAMap() throws Exception {
    Random random = new Random(1);
    SortedMap<ByteString, KeyValue> model =
        new TreeMap<>(ByteString.unsignedLexicographicalComparator());
    for (int i = 0; i < 100; i++) {
      KeyValue first = entry(random.nextInt(256), 1, 1);
      model.put(first.getKey(), first);
    }
    try (LocalCopy copy = new LocalCopy(folder, 2_000)) {
      copy.load(entries(model.values()));
      for (int revision = 2; revision < 1_000; revision++) {
        KeyValue change = entry(random.nextInt(256), revision, random.nextInt(3));
        copy.apply(change);
        model.compute(change.getKey(), (key, old) -> change.getVersion() == 0 ? null : change);
        if (revision % 37 == 0) {
          assertThat(list(copy.read())).isEqualTo(List.copyOf(model.values()));
        }
      }
      if (!OS.WINDOWS.isCurrentOs()) {
        assertThat(folder).as("its files have no names").isEmptyDirectory();
      }
    }
    assertThat(folder).isEmptyDirectory();
  }

  @Test
  void verificationFindsAMissingAnExtraAndAChangedKey() throws Exception {
    KeyValue key = entry('a', 5, 1);
    assertThat(EtcdImport.verified(entries(List.of(key)), entries(List.of(key)))).isEqualTo(key);
    for (List<KeyValue> other :
        List.of(
            List.<KeyValue>of(),
            List.of(key.toBuilder().setValue(EtcdClient.bytes("other")).build()),
            List.of(key.toBuilder().setLease(7).build()),
            List.of(entry('a', 6, 1)))) {
      assertThatThrownBy(() -> EtcdImport.verified(entries(List.of(key)), entries(other)))
          .isInstanceOf(CliException.class)
          .hasMessageContaining("the copy has 'a' at mod revision 5");
      assertThatThrownBy(() -> EtcdImport.verified(entries(other), entries(List.of(key))))
          .hasMessageContaining("etcd has 'a' at mod revision 5");
    }
  }

  private static KeyValue entry(int key, long revision, long version) {
    return KeyValue.newBuilder()
        .setKey(ByteString.copyFrom(new byte[] {(byte) key}))
        .setModRevision(revision)
        .setVersion(version)
        .build();
  }

  private static Entries entries(Collection<KeyValue> all) {
    Iterator<KeyValue> each = all.iterator();
    return () -> each.hasNext() ? each.next() : null;
  }

  private static List<KeyValue> list(Entries entries) throws Exception {
    List<KeyValue> all = new ArrayList<>();
    for (KeyValue entry = entries.next(); entry != null; entry = entries.next()) {
      all.add(entry);
    }
    return all;
  }
}
