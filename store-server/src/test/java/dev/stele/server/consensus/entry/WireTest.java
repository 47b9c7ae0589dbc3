// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.stele.proto.log.v1.Entry;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Compares the codecs that use {@link Wire} with Protobuf's generated classes. */
final class WireTest {
  private static final Stamp STAMP = new Stamp(5, 1_000, 1_700_000_000_000L);

  @Provide
  Arbitrary<List<EtcdTxn>> transactions() {
    return EveryCommand.etcdTxns(3).list().ofMaxSize(3);
  }

  @Property(seed = "1")
  void bytesAreThoseOfTheGeneratedClasses(
      @ForAll("transactions") List<EtcdTxn> txns, @ForAll long term, @ForAll long wall)
      throws InvalidProtocolBufferException {
    byte[] encoded = EntryCodec.encode(new Stamp(term, 0, wall), List.copyOf(txns));

    Entry parsed = Entry.parseFrom(encoded);

    assertThat(hasUnknownFields(parsed)).isFalse();
    assertThat(parsed.toByteArray()).isEqualTo(encoded);
  }

  @Test
  void eachChangedByteAndEachTruncationIsJudgedAsByTheGeneratedParser() {
    List<Command> commands = List.of(EveryCommand.etcdTxn(), EveryCommand.put());
    byte[] whole = EntryCodec.encode(STAMP, commands);
    for (int at = 0; at < whole.length; at++) {
      compare(Arrays.copyOf(whole, at));
      for (int bit = 0; bit < Byte.SIZE; bit++) {
        byte[] changed = whole.clone();
        changed[at] ^= (byte) (1 << bit);
        compare(changed);
      }
    }
  }

  private static void compare(byte[] bytes) {
    String hex = HexFormat.of().formatHex(bytes);
    Entry parsed;
    try {
      parsed = Entry.parseFrom(bytes);
    } catch (InvalidProtocolBufferException malformed) {
      assertThatThrownBy(() -> BareEntryCodec.read(bytes, 0, bytes.length), hex)
          .isInstanceOf(CorruptEntryException.class);
      return;
    }
    DecodedEntry decoded = decodeOrNull(bytes);
    if (hasUnknownFields(parsed)) {
      assertThat(decoded).as(hex).isNull();
    } else {
      assertThat(decoded).as(hex).isEqualTo(decodeOrNull(parsed.toByteArray()));
    }
  }

  private static @Nullable DecodedEntry decodeOrNull(byte[] bytes) {
    try {
      return BareEntryCodec.read(bytes, 0, bytes.length);
    } catch (CorruptEntryException | NewerEntryException | IllegalArgumentException refused) {
      return null;
    }
  }

  private static boolean hasUnknownFields(Object value) {
    if (value instanceof Message message) {
      return !message.getUnknownFields().isEmpty()
          || message.getAllFields().values().stream().anyMatch(WireTest::hasUnknownFields);
    }
    return value instanceof List<?> list && list.stream().anyMatch(WireTest::hasUnknownFields);
  }

  @Test
  void deepestTransactionCanBeReadAndADeeperOneIsNotWritten() throws Exception {
    EtcdTxn txn = EtcdTxn.ADVANCE;
    for (int depth = 1; depth < Limits.ETCD_TXN_MAX_DEPTH; depth++) {
      txn = new EtcdTxn(List.of(), List.of(), List.of(txn));
    }
    List<Command> deeper = List.of(EtcdTxn.of(txn));

    byte[] encoded = EntryCodec.encode(STAMP, List.of(txn));

    assertThat(Entry.parseFrom(encoded).getCommandsCount()).isOne();
    assertThat(EntryCodec.decode(encoded).commands()).containsExactly(txn);
    assertThatThrownBy(() -> EntryCodec.encode(STAMP, deeper)).hasMessageContaining("nests");
  }
}
