// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.MetaCodec.ReclaimedCodec;
import dev.stele.server.storage.codec.RowCodec;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.codec.RowCodec.TombstoneCodec;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Consumer;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

/** The encoding of rows. If an expected value has to change, old data can't be read any more. */
final class CodecTest {
  private static final Key KEY = Key.of("desired/web");
  private static final Fact PLAIN =
      new Fact(KEY, Bytes.utf8("three"), 5, new Position(300, 2), 7, Optional.empty());
  private static final Fact BOUND =
      new Fact(
          KEY, Bytes.EMPTY, 1, new Position(1L << 40, 0), 1, Optional.of(new LeaseRef("c/s", 129)));
  private static final Tombstone TOMBSTONE = new Tombstone(KEY, new Position(300, 0));

  @Test
  void rowsHaveTheirGoldenBytes() throws MalformedException {
    String plain = "01" + "01" + "ac02" + "02" + "05" + "07" + "00" + hex("three");
    String bound = "01" + "01" + "808080808020" + "00" + "01" + "01" + "03" + hex("c/s") + "8101";
    String tombstone = "01" + "02" + "ac02" + "00";
    assertThat(hex(out -> RowCodec.write(PLAIN, out))).isEqualTo(plain);
    assertThat(hex(out -> RowCodec.write(BOUND, out))).isEqualTo(bound);
    assertThat(hex(out -> RowCodec.write(TOMBSTONE, out))).isEqualTo(tombstone);
    assertThat(RowCodec.read(KEY, bytes(plain))).isEqualTo(PLAIN);
    assertThat(RowCodec.read(KEY, bytes(bound))).isEqualTo(BOUND);
    assertThat(RowCodec.read(KEY, bytes(tombstone))).isEqualTo(TOMBSTONE);
  }

  @Test
  void changesHaveTheirGoldenBytes() throws MalformedException {
    Change put = new Change.Put(PLAIN, new Position(128, 1));
    Change deleted = new Change.Deleted(TOMBSTONE, new Position(299, 0));
    String key = "0b" + hex("desired/web");
    String putHex = "02" + "01" + key + "8001" + "01" + "05" + "07" + "00" + hex("three");
    String deletedHex = "02" + "02" + key + "ab02" + "00";
    assertThat(hex(out -> ChangeCodec.writeKey(put.at(), out)))
        .isEqualTo("000000000000012c" + "00000002");
    assertThat(hex(out -> ChangeCodec.write(put, Optional.empty(), out))).isEqualTo(putHex);
    assertThat(hex(out -> ChangeCodec.write(deleted, Optional.empty(), out))).isEqualTo(deletedHex);
    assertThat(ChangeCodec.read(put.at(), bytes(putHex))).isEqualTo(put);
    assertThat(ChangeCodec.read(deleted.at(), bytes(deletedHex))).isEqualTo(deleted);
  }

  @Test
  void changesWithPreviousValueHaveGoldenBytes() throws MalformedException {
    Position at = new Position(1L << 41, 0);
    Fact after = new Fact(KEY, Bytes.utf8("new"), 5, at, 8, Optional.empty());
    Change overFact = new Change.Put(after, PLAIN.modified());
    Change overTombstone = new Change.Put(after, TOMBSTONE.modified());
    Change deleted = new Change.Deleted(new Tombstone(KEY, at), BOUND.modified());
    String key = "0b" + hex("desired/web");
    String plain = "08" + "05" + "07" + "00" + hex("three");
    String bound = "08" + "01" + "01" + "03" + hex("c/s") + "8101";
    String put = "05" + "08" + "00" + hex("new");
    String overFactHex = "02" + "05" + key + "ac02" + "02" + plain + put;
    String overTombstoneHex = "02" + "09" + key + "ac02" + "00" + put;
    String deletedHex = "02" + "06" + key + "808080808020" + "00" + bound;
    assertThat(hex(out -> ChangeCodec.write(overFact, Optional.of(PLAIN), out)))
        .isEqualTo(overFactHex);
    assertThat(hex(out -> ChangeCodec.write(overTombstone, Optional.of(TOMBSTONE), out)))
        .isEqualTo(overTombstoneHex);
    assertThat(hex(out -> ChangeCodec.write(deleted, Optional.of(BOUND), out)))
        .isEqualTo(deletedHex);
    assertThat(ChangeCodec.read(at, bytes(overFactHex))).isEqualTo(overFact);
    assertThat(ChangeCodec.read(at, bytes(overTombstoneHex))).isEqualTo(overTombstone);
    assertThat(ChangeCodec.read(at, bytes(deletedHex))).isEqualTo(deleted);
    assertThat(ChangeCodec.readBefore(bytes(overFactHex))).contains(PLAIN);
    assertThat(ChangeCodec.readBefore(bytes(overTombstoneHex))).contains(TOMBSTONE);
    assertThat(ChangeCodec.readBefore(bytes(deletedHex))).contains(BOUND);
    assertThatThrownBy(() -> ChangeCodec.read(at, bytes("020d" + key + "0100")))
        .hasMessage("its previous value has the unknown tag 12");
    assertThatThrownBy(() -> ChangeCodec.read(at, bytes("0203" + key + "0100")))
        .hasMessage("unknown tag 3");
  }

  @Test
  void rowsAndChangesByCallersHaveTheirGoldenBytes() throws MalformedException {
    Position at = new Position(1L << 41, 0);
    Fact old = named(PLAIN, "bob");
    Fact fact = new Fact(KEY, Bytes.utf8("new"), 5, at, 8, Optional.empty(), "alice", 0);
    Change put = new Change.Put(fact, old.modified());
    Change deleted = new Change.Deleted(new Tombstone(KEY, at), BOUND.modified(), "alice", 0);
    String alice = "05" + hex("alice");
    String key = "0b" + hex("desired/web");
    String rest = "05" + "08" + "00" + hex("new");
    String row = "02" + "01" + "808080808040" + "00" + alice + rest;
    String before = "0c" + "03" + hex("bob") + "05" + "07" + "00" + hex("three");
    String putHex = "03" + "05" + key + "ac02" + "02" + alice + before + rest;
    String deletedHex = "03" + "02" + key + "808080808020" + "00" + alice;
    assertThat(hex(out -> RowCodec.write(fact, out))).isEqualTo(row);
    assertThat(RowCodec.read(KEY, bytes(row))).isEqualTo(fact);
    assertThat(hex(out -> ChangeCodec.write(put, Optional.of(old), out))).isEqualTo(putHex);
    assertThat(ChangeCodec.read(at, bytes(putHex))).isEqualTo(put);
    assertThat(ChangeCodec.readBefore(bytes(putHex))).contains(old);
    assertThat(hex(out -> ChangeCodec.write(deleted, Optional.empty(), out))).isEqualTo(deletedHex);
    assertThat(ChangeCodec.read(at, bytes(deletedHex))).isEqualTo(deleted);
    Change unnamed = new Change.Deleted(new Tombstone(KEY, at), old.modified());
    String unnamedHex = "03" + "06" + key + "ac02" + "02" + "00" + before;
    assertThat(hex(out -> ChangeCodec.write(unnamed, Optional.of(old), out))).isEqualTo(unnamedHex);
    assertThat(ChangeCodec.read(at, bytes(unnamedHex))).isEqualTo(unnamed);
    assertThat(ChangeCodec.readBefore(bytes(unnamedHex))).contains(old);
  }

  @Test
  void rowsAndChangesWithTimesHaveTheirGoldenBytes() throws MalformedException {
    Position at = new Position(302, 0);
    long millis = 0x01a2b3c4d5e6L;
    Fact fact = new Fact(KEY, Bytes.utf8("new"), 300, at, 8, Optional.empty(), "", millis);
    String rest = "02" + "08" + "00" + hex("new");
    String row = "03" + "01" + "01a2b3c4d5e6" + "ae02" + "00" + rest;
    assertThat(hex(out -> RowCodec.write(fact, out))).isEqualTo(row);
    assertThat(RowCodec.read(KEY, bytes(row))).isEqualTo(fact);

    String head = "0b" + hex("desired/web") + "ac02" + "02" + "01a2b3c4d5e6";
    Change put = new Change.Put(fact, PLAIN.modified());
    assertThat(hex(out -> ChangeCodec.write(put, Optional.empty(), out)))
        .isEqualTo("0401" + head + rest);
    assertThat(ChangeCodec.read(at, bytes("0401" + head + rest))).isEqualTo(put);

    Change deleted = new Change.Deleted(new Tombstone(KEY, at), PLAIN.modified(), "al", millis);
    String untimed = "000000000000" + "00" + "a702" + "07" + "00" + hex("three");
    String deletedHex = "0506" + head + "02" + hex("al") + "10" + untimed;
    assertThat(hex(out -> ChangeCodec.write(deleted, Optional.of(PLAIN), out)))
        .isEqualTo(deletedHex);
    assertThat(ChangeCodec.read(at, bytes(deletedHex))).isEqualTo(deleted);
    assertThat(ChangeCodec.readBefore(bytes(deletedHex))).contains(PLAIN);

    LogPosition first = new LogPosition(0, 0);
    StoreMeta meta = StoreMeta.EMPTY.withFeatureLevel(6).at(new Stamp(1, 0, 300));
    String metaHex = "0a" + "0000" + "06" + "00".repeat(17) + "000000" + "ac02";
    assertThat(MetaCodec.read(bytes(metaHex))).isEqualTo(new MetaCodec.Standing(10, first, meta));

    StoreMeta since = meta.withFeatureLevel(7).at(new Stamp(1, 0, 0)).at(new Stamp(1, 0, 301));
    String sinceHex = "0b" + "0000" + "07" + "00".repeat(17) + "000000" + "ad02" + "ac02";
    assertThat(hex(out -> MetaCodec.write(first, since, out))).isEqualTo(sinceHex);
    assertThat(MetaCodec.read(bytes(sinceHex)).meta()).isEqualTo(since);
  }

  private static Fact named(Fact fact, String by) {
    return new Fact(
        fact.key(),
        fact.body(),
        fact.createRevision(),
        fact.modified(),
        fact.version(),
        fact.lease(),
        by,
        0);
  }

  @Test
  void tombstoneRecordsHaveGoldenBytes() throws MalformedException {
    String at = "000000000000012c" + "00000000";
    assertThat(hex(out -> TombstoneCodec.writeKey(TOMBSTONE.modified(), out))).isEqualTo(at);
    assertThat(hex(out -> TombstoneCodec.write(TOMBSTONE, out)))
        .isEqualTo("01" + hex("desired/web"));
    assertThat(TombstoneCodec.read(bytes(at), bytes("01" + hex("desired/web"))))
        .isEqualTo(TOMBSTONE);
  }

  @Test
  void metaHasItsGoldenBytes() throws MalformedException {
    Usage usage = new Usage(new TreeMap<>(Map.of("desired", 3L, "claim", 200L)), 1000);
    StoreMeta formed =
        new StoreMeta(
            Optional.of(new ClusterIdentity("c1", 1)),
            3,
            300,
            4,
            60_000,
            usage,
            129,
            new SessionUsage(5, 700),
            0x0123456789abcdefL);
    String formedHex =
        "04"
            + "02"
            + "0a"
            + "03"
            + "ac02"
            + "04"
            + "e0d403"
            + "01"
            + "02"
            + hex("c1")
            + "01"
            + "e807"
            + "02"
            + ("05" + hex("claim") + "c801")
            + ("07" + hex("desired") + "03")
            + "8101"
            + ("05" + "bc05")
            + "0123456789abcdef";
    String emptyHex = "04" + "00".repeat(9) + "00".repeat(3) + "00".repeat(8);
    LogPosition applied = new LogPosition(2, 10);
    LogPosition first = new LogPosition(0, 0);
    assertThat(MetaCodec.read(bytes(formedHex)))
        .isEqualTo(new MetaCodec.Standing(4, applied, formed));
    assertThat(MetaCodec.read(bytes(emptyHex)))
        .isEqualTo(new MetaCodec.Standing(4, first, StoreMeta.EMPTY));
    String apartHex = "05" + emptyHex.substring(2);
    assertThat(MetaCodec.read(bytes(apartHex)))
        .isEqualTo(new MetaCodec.Standing(5, first, StoreMeta.EMPTY));
    StoreMeta named = StoreMeta.EMPTY.withAuthRevision(300);
    String namedHex = "06" + emptyHex.substring(2) + "ac02";
    assertThat(MetaCodec.read(bytes(namedHex))).isEqualTo(new MetaCodec.Standing(6, first, named));
  }

  @Test
  void leaseMetadataHasGoldenBytes() throws MalformedException {
    LeaseState bound = new LeaseState(300, OptionalLong.empty());
    LeaseState running = new LeaseState(0, OptionalLong.of(60_000));
    assertThat(hex(out -> LeaseRows.write(bound, out))).isEqualTo("01" + "ac02" + "00");
    assertThat(hex(out -> LeaseRows.write(running, out))).isEqualTo("01" + "00" + "01" + "e0d403");
    assertThat(LeaseRows.read(bytes("01ac0200"))).isEqualTo(bound);
    assertThat(LeaseRows.read(bytes("010001e0d403"))).isEqualTo(running);
    assertThat(hex(out -> LeaseRows.writeKey("é", out))).isEqualTo("c3a9");
    assertThat(hex(out -> out.putBytes(LeaseRows.binding("é", Key.of("a/b")).unsafeArray())))
        .isEqualTo("c3a9" + "00" + "612f62");
    assertThat(LeaseRows.boundKey(bytes("c3a900612f62"), LeaseRows.bindings("é")))
        .isEqualTo(Key.of("a/b"));
  }

  @Test
  void reclaimPositionHasGoldenBytes() throws MalformedException {
    Position through = new Position(300, 2);
    assertThat(hex(out -> ReclaimedCodec.write(through, out))).isEqualTo("01" + "ac02" + "02");
    assertThat(ReclaimedCodec.read(bytes("01ac0202"))).isEqualTo(through);
  }

  @Test
  void sessionsHaveTheirGoldenBytes() throws MalformedException {
    SessionId id = new SessionId(0x0102030405060708L, -1);
    StoredReply one = StoredReply.of(7, 0x1122334455667788L, Bytes.utf8("a"));
    StoredReply two = StoredReply.of(300, -2, Bytes.EMPTY);
    Session session = new Session(id, 5, 60_000, List.of(one, two));
    String key = "0102030405060708" + "ffffffffffffffff";
    String value =
        "01"
            + "05"
            + "e0d403"
            + "02"
            + ("07" + "1122334455667788" + "01" + hex("a"))
            + ("a502" + "fffffffffffffffe" + "00");
    assertThat(hex(out -> SessionCodec.writeKey(id, out))).isEqualTo(key);
    assertThat(hex(out -> SessionCodec.write(session, out))).isEqualTo(value);
    assertThat(SessionCodec.readKey(bytes(key))).isEqualTo(id);
    assertThat(SessionCodec.read(id, bytes(value))).isEqualTo(session);

    Session owned = new Session(id, 5, 60_000, List.of(one, two), "al");
    assertThat(hex(out -> SessionCodec.write(owned, out))).isEqualTo("03" + "02616c" + value);
    assertThat(SessionCodec.read(id, bytes("03" + "02616c" + value))).isEqualTo(owned);
    assertThat(SessionCodec.readWhole(bytes("03" + "02616c" + value))).containsExactly(one, two);
  }

  @Test
  void separatelyStoredRepliesHaveGoldenBytes() throws MalformedException {
    SessionId id = new SessionId(0x0102030405060708L, -1);
    StoredReply small = StoredReply.of(7, 0x1122334455667788L, Bytes.utf8("a"));
    StoredReply large = StoredReply.of(300, -2, Bytes.wrap(new byte[16 << 10]));
    Session session = new Session(id, 5, 60_000, List.of(small, large));
    String value =
        "02"
            + "05"
            + "e0d403"
            + "02"
            + ("07" + "1122334455667788" + "02" + hex("a"))
            + ("a502" + "fffffffffffffffe" + "818002" + HexFormat.of().toHexDigits(large.hash()));
    assertThat(hex(out -> SessionCodec.write(session, out))).isEqualTo(value);
    Session read = SessionCodec.read(id, bytes(value));
    assertThat(read).isEqualTo(session);
    assertThat(read.reply(7).orElseThrow().reply()).contains(Bytes.utf8("a"));
    assertThat(read.reply(300).orElseThrow().reply()).isEmpty();
    assertThat(SessionCodec.readWhole(bytes(value))).isEmpty();
    assertThat(hex(SessionCodec.replyKey(id, 300)))
        .isEqualTo("0102030405060708" + "ffffffffffffffff" + "000000000000012c");
    assertThat(hex(out -> SessionCodec.writeReply(Bytes.utf8("a"), out))).isEqualTo("01" + "61");
    assertThat(SessionCodec.readReply(bytes("0161"))).isEqualTo(Bytes.utf8("a"));
  }

  /** The encoding of the first release, whose rows contain all replies. */
  @Test
  void aRowOfFormat4IsReadWithoutItsLongReplies() throws MalformedException {
    SessionId id = new SessionId(1, 2);
    String reply = "8020" + "07".repeat(4 << 10);
    StringBuilder value = new StringBuilder("01" + "05" + "e0d403" + "06");
    for (int i = 0; i < 6; i++) {
      value.append("07").append("1122334455667788").append(reply);
    }
    Session session = SessionCodec.read(id, bytes(value.toString()));
    List<StoredReply> whole = SessionCodec.readWhole(bytes(value.toString()));
    assertThat(session.replies()).isEqualTo(whole).hasSize(6);
    assertThat(whole).allSatisfy(one -> assertThat(one.reply()).isPresent());
    assertThat(session.replies().stream().filter(one -> one.reply().isPresent())).hasSize(4);
    long each = 24 + (4 << 10);
    assertThat(session.sizeBytes()).isEqualTo(64 + 6 * each);
    assertThat(session.heapBytes()).isLessThan(5 * each);
    assertThat(Long.toHexString(session.hash())).isEqualTo("b918bb24ad32caf7");
  }

  @Test
  void historySortsByRevisionThenIndex() {
    List<Position> ordered =
        List.of(
            new Position(1, 0),
            new Position(1, 255),
            new Position(1, 256),
            new Position(255, 0),
            new Position(256, 0),
            new Position(1L << 40, 0),
            new Position(Long.MAX_VALUE, Integer.MAX_VALUE));
    for (int i = 1; i < ordered.size(); i++) {
      assertThat(Arrays.compareUnsigned(historyKey(ordered.get(i - 1)), historyKey(ordered.get(i))))
          .isNegative();
    }
  }

  @Test
  void truncatedOrOverlongInputIsMalformed() {
    byte[] tombstone = bytes("0102ac0200");
    for (int length = 0; length < tombstone.length; length++) {
      byte[] cut = Arrays.copyOf(tombstone, length);
      assertThatThrownBy(() -> RowCodec.read(KEY, cut)).isInstanceOf(MalformedException.class);
    }
    assertThatThrownBy(() -> RowCodec.read(KEY, bytes("0102ac020000")))
        .isInstanceOf(MalformedException.class)
        .hasMessage("1 bytes too many");
    assertThatThrownBy(() -> RowCodec.read(KEY, bytes("0103ac0200"))).hasMessage("unknown tag 3");
    assertThatThrownBy(() -> RowCodec.read(KEY, bytes("05")))
        .hasMessage("its version is 5, but only 1 to 4 are supported");
    assertThatThrownBy(() -> RowCodec.read(KEY, bytes("0102" + "ff".repeat(11))))
        .hasMessage("a number does not end");
  }

  @Property
  void arbitraryBytesDecodeOrAreMalformed(@ForAll @Size(max = 40) byte[] bytes) {
    byte[] versioned = bytes.clone();
    if (versioned.length > 1) {
      versioned[0] = 1;
      versioned[1] &= 3;
    }
    assertReadsOrRefuses(() -> RowCodec.read(KEY, versioned));
    assertReadsOrRefuses(() -> LeaseRows.read(versioned));
    byte[] change = bytes.clone();
    if (change.length > 1) {
      change[0] = ChangeCodec.VERSION;
      change[1] &= 15;
    }
    assertReadsOrRefuses(() -> ChangeCodec.read(new Position(1, 0), change));
    assertReadsOrRefuses(() -> MetaCodec.read(versioned));
    assertReadsOrRefuses(() -> SessionCodec.read(new SessionId(1, 2), versioned));
  }

  @Property
  void everyNumberRoundTrips(@ForAll long number) throws MalformedException {
    BinaryWriter out = new BinaryWriter(1);
    out.putVarint(number);
    BinaryReader in = new BinaryReader(out.toBytes());
    assertThat(in.readVarint()).isEqualTo(number);
    in.requireEnd();
  }

  private interface Read {
    Object read() throws MalformedException;
  }

  private static void assertReadsOrRefuses(Read read) {
    try {
      assertThat(read.read()).isNotNull();
    } catch (MalformedException e) {
      assertThat(e).hasMessageMatching(".+");
    }
  }

  private static byte[] historyKey(Position position) {
    BinaryWriter out = new BinaryWriter(12);
    ChangeCodec.writeKey(position, out);
    return out.toBytes();
  }

  private static String hex(Consumer<BinaryWriter> write) {
    BinaryWriter out = new BinaryWriter(1);
    write.accept(out);
    return HexFormat.of().formatHex(out.toBytes());
  }

  private static String hex(Bytes bytes) {
    return HexFormat.of().formatHex(bytes.unsafeArray());
  }

  private static String hex(String text) {
    return HexFormat.of().formatHex(Bytes.utf8(text).unsafeArray());
  }

  private static byte[] bytes(String hex) {
    return HexFormat.of().parseHex(hex);
  }
}
