// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.snapshot.Frame.FrameReader;
import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.testsupport.Seeds;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What was written is read, and nothing else is. */
final class SnapshotFileTest {
  private static final int DAMAGES = 1_000 * Integer.getInteger("simulations", 1);

  @TempDir Path directory;

  @Test
  void snapshotRoundTrips() throws IOException {
    List<SnapshotFact> facts = SampleSnapshots.facts(5_000, 300);
    for (SnapshotHeader header :
        List.of(SampleSnapshots.header(9), SampleSnapshots.namedHeader(9))) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      SnapshotSummary written = SampleSnapshots.write(out, header, facts);
      assertThat(written.blocks()).as("several blocks").isGreaterThan(3);
      try (SnapshotReader reader =
          new SnapshotReader(new ByteArrayInputStream(out.toByteArray()))) {
        assertThat(reader.header()).isEqualTo(header);
        List<SnapshotFact> read = read(reader);
        assertThat(texts(read)).isEqualTo(texts(facts));
        assertThat(read.get(4).by())
            .isEqualTo(header.format() == 2 ? "spiffe://prod/client/4" : "");
        assertThat(reader.summary()).contains(written);
      }
      Verification verified = SnapshotVerifier.verify(file(out.toByteArray()), bytes -> {});
      assertThat(verified.isSound()).as("%s", verified).isTrue();
      assertThat(verified.header()).contains(header);
    }
  }

  @Test
  void onlyFormatThreeKeepsLeases() throws IOException {
    SnapshotHeader keeping =
        new SnapshotHeader(
            "c1", 0, 9, 0, 4, Instant.EPOCH, List.of(), "test", 3, true, Optional.empty());
    byte[] bytes = SampleSnapshots.bytes(keeping, SampleSnapshots.facts(3, 10));
    assertThat(new String(bytes, StandardCharsets.ISO_8859_1)).contains("\nleases=keep\n");
    assertThat(SnapshotVerifier.verify(file(bytes), read -> {}).header()).contains(keeping);
    assertThat(SampleSnapshots.namedHeader(9).keepsLeases()).isFalse();
    assertThatThrownBy(() ->
            new SnapshotHeader(
                "c1", 0, 9, 0, 4, Instant.EPOCH, List.of(), "test", 2, true, Optional.empty()))
        .hasMessage("snapshot format 2 cannot keep leases");
  }

  @Test
  void aRecoveredFileOfAnEarlierReleaseHasNoCommittedRevision() throws IOException {
    SnapshotHeader old =
        new SnapshotHeader("c1", 0, 9, 0, 4, Instant.EPOCH, List.of(), "stele snapshot recover");
    Path file = file(SampleSnapshots.bytes(old, List.of()));
    assertThat(
            SnapshotVerifier.verify(file, read -> {})
                .header()
                .map(SnapshotHeader::committedRevision))
        .contains(0L);
  }

  /** Earlier releases read it. */
  @Test
  void formatOneOmitsCallerNames() throws IOException {
    SnapshotFact named =
        new SnapshotFact("config/a", new byte[9], 1, 1, 1, Optional.empty(), "alice", 0);
    assertThat(SampleSnapshots.bytes(SampleSnapshots.header(1), List.of(named)))
        .isEqualTo(SampleSnapshots.bytes(SampleSnapshots.header(1), List.of(fact("config/a", 9))));
  }

  @Test
  void anEmptyStoreIsASnapshotToo() throws IOException {
    Path file = file(SampleSnapshots.bytes(SampleSnapshots.header(0), List.of()));
    Verification verified = SnapshotVerifier.verify(file, bytes -> {});
    assertThat(verified.isSound()).as("%s", verified).isTrue();
    assertThat(verified.facts()).isZero();
  }

  @Test
  void aFactOfFourMebibytesIsTakenAndALargerOneIsNot() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    int most = SnapshotWriter.MAX_FACT_BYTES - SnapshotWriter.FACT_SLACK - "config/a".length();
    try (SnapshotWriter writer = new SnapshotWriter(out, SampleSnapshots.header(1))) {
      writer.write(fact("config/a", most));
      assertThatThrownBy(() -> writer.write(fact("config/b", most + 1)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("config/b");
      writer.finish();
    }
    assertThat(SnapshotVerifier.verify(file(out.toByteArray()), bytes -> {}).facts()).isEqualTo(1);
  }

  @Test
  void keysComeInTheOrderOfTheirBytes() throws IOException {
    try (SnapshotWriter writer =
        new SnapshotWriter(new ByteArrayOutputStream(), SampleSnapshots.header(1))) {
      // As Java's characters the other way round.
      writer.write(fact("config/\uFFFD", 1));
      writer.write(fact("config/\uD83D\uDE00", 1));
      assertThatThrownBy(() -> writer.write(fact("config/a", 1)))
          .isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> writer.write(fact("config/\uD83D\uDE00", 1)))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void rejectsNonSnapshotFileWithAReason() throws IOException {
    byte[] whole = SampleSnapshots.bytes(SampleSnapshots.header(3), SampleSnapshots.facts(10, 10));
    assertProblem(new byte[0], Problem.EMPTY);
    assertProblem("{\"facts\": []}".getBytes(StandardCharsets.UTF_8), Problem.FOREIGN);
    assertProblem(Arrays.copyOf(whole, 10), Problem.TRUNCATED);
    assertProblem(Arrays.copyOf(whole, whole.length - 1), Problem.TRUNCATED);
    assertProblem(Arrays.copyOf(whole, whole.length + 1), Problem.DAMAGED);
    byte[] newer = whole.clone();
    ByteBuffer.wrap(newer).putInt(SnapshotWriter.MAGIC.length, SnapshotWriter.FORMAT + 1);
    assertProblem(newer, Problem.NEWER);
  }

  @Test
  void aBlockOfAnotherSnapshotIsFound() throws IOException {
    List<SnapshotFact> facts = SampleSnapshots.facts(3_000, 300);
    byte[] one = SampleSnapshots.bytes(SampleSnapshots.header(3), facts);
    byte[] other = SampleSnapshots.bytes(SampleSnapshots.header(4), facts);
    assertThat(one).hasSameSizeAs(other);
    int middle = secondBlock(one);
    System.arraycopy(other, middle, one, middle, one.length - middle);
    assertProblem(one, Problem.MIXED);
  }

  @Test
  void aBlockThatIsMissingIsFound() throws IOException {
    byte[] whole =
        SampleSnapshots.bytes(SampleSnapshots.header(3), SampleSnapshots.facts(3_000, 300));
    int second = secondBlock(whole);
    int third = second + Frame.HEAD_BYTES + ByteBuffer.wrap(whole).getInt(second + 17);
    ByteArrayOutputStream without = new ByteArrayOutputStream();
    without.write(whole, 0, second);
    without.write(whole, third, whole.length - third);
    assertProblem(without.toByteArray(), Problem.MIXED);
  }

  @Test
  void verifierContinuesPastCorruption() throws IOException {
    byte[] bytes =
        SampleSnapshots.bytes(SampleSnapshots.header(3), SampleSnapshots.facts(6_000, 300));
    int second = secondBlock(bytes);
    // A length, so that the next block is not where this one says; and one byte of the end.
    bytes[second + 18] ^= 1;
    bytes[bytes.length - 1] ^= 1;
    Verification verified = SnapshotVerifier.verify(file(bytes), read -> {});
    assertThat(verified.damages())
        .extracting(Verification.Damage::offset)
        .first()
        .isEqualTo((long) second);
    assertThat(verified.damages()).hasSizeBetween(2, 4);
    assertThat(verified.facts()).isBetween(4_000L, 5_999L);
  }

  /** Each is found by the verifier and by the reader, and neither breaks on it. */
  @Test
  void detectsRandomCorruption() throws IOException {
    List<byte[]> snapshots =
        List.of(
            SampleSnapshots.bytes(SampleSnapshots.header(5), SampleSnapshots.facts(300, 40)),
            SampleSnapshots.bytes(SampleSnapshots.namedHeader(5), SampleSnapshots.facts(300, 40)));
    long seed = Seeds.of("damage.seed");
    System.out.println(DAMAGES + " damages from seed " + seed);
    Random random = new Random(seed);
    for (int i = 0; i < DAMAGES; i++) {
      byte[] whole = snapshots.get(i % snapshots.size());
      byte[] damaged = damage(whole, random);
      if (Arrays.equals(damaged, whole)) {
        continue;
      }
      Path file = file(damaged);
      assertThat(SnapshotVerifier.verify(file, bytes -> {}).isSound()).as("damage %d", i).isFalse();
      assertThatThrownBy(() -> readAll(damaged))
          .as("damage %d", i)
          .isInstanceOf(SnapshotException.class);
    }
  }

  private static byte[] damage(byte[] whole, Random random) {
    int at = random.nextInt(whole.length);
    return switch (random.nextInt(5)) {
      case 0 -> Arrays.copyOf(whole, at);
      case 1 -> {
        byte[] flipped = whole.clone();
        flipped[at] ^= (byte) (1 << random.nextInt(8));
        yield flipped;
      }
      case 2 -> {
        byte[] overwritten = whole.clone();
        byte[] noise = new byte[Math.min(whole.length - at, 1 + random.nextInt(600))];
        random.nextBytes(noise);
        System.arraycopy(noise, 0, overwritten, at, noise.length);
        yield overwritten;
      }
      case 3 -> {
        byte[] zeroed = whole.clone();
        Arrays.fill(zeroed, at, Math.min(whole.length, at + 512), (byte) 0);
        yield zeroed;
      }
      default -> {
        // Some bytes are missing in the middle.
        int gap = Math.min(whole.length - at, 1 + random.nextInt(100));
        byte[] shorter = Arrays.copyOf(whole, whole.length - gap);
        System.arraycopy(whole, at + gap, shorter, at, whole.length - at - gap);
        yield shorter;
      }
    };
  }

  private void assertProblem(byte[] bytes, Problem problem) throws IOException {
    assertThatThrownBy(() -> readAll(bytes))
        .isInstanceOfSatisfying(
            SnapshotException.class, e -> assertThat(e.problem()).isEqualTo(problem));
    Verification verified = SnapshotVerifier.verify(file(bytes), read -> {});
    assertThat(verified.damages())
        .extracting(Verification.Damage::problem)
        .as("%s", verified)
        .contains(problem);
  }

  private static int secondBlock(byte[] snapshot) {
    int at = FrameReader.PREFACE_BYTES;
    for (int i = 0; i < 2; i++) {
      at += Frame.HEAD_BYTES + ByteBuffer.wrap(snapshot).getInt(at + 17);
    }
    return at;
  }

  private static void readAll(byte[] bytes) throws IOException {
    try (SnapshotReader reader = new SnapshotReader(new ByteArrayInputStream(bytes))) {
      read(reader);
    }
  }

  private static List<SnapshotFact> read(SnapshotReader reader) throws IOException {
    List<SnapshotFact> facts = new ArrayList<>();
    for (Optional<SnapshotFact> fact = reader.next(); fact.isPresent(); fact = reader.next()) {
      facts.add(fact.get());
    }
    return facts;
  }

  private static List<String> texts(List<SnapshotFact> facts) {
    return facts.stream()
        .map(fact ->
            String.format(
                Locale.ROOT,
                "%s %s %d %d %d %s",
                fact.key(),
                HexFormat.of().formatHex(fact.body()),
                fact.createRevision(),
                fact.modRevision(),
                fact.version(),
                fact.lease()))
        .toList();
  }

  private static SnapshotFact fact(String key, int bytes) {
    return new SnapshotFact(key, new byte[bytes], 1, 1, 1, Optional.empty());
  }

  private Path file(byte[] bytes) throws IOException {
    return Files.write(directory.resolve("snapshot"), bytes);
  }
}
