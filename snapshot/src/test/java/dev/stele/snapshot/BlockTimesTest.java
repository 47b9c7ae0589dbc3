// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.snapshot.FactBlock.FactReader;
import dev.stele.snapshot.Frame.FrameReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class BlockTimesTest {
  private static List<SnapshotFact> timed(List<SnapshotFact> facts) {
    Random random = new Random(1);
    return facts.stream()
        .map(fact ->
            new SnapshotFact(
                fact.key(),
                fact.body(),
                fact.createRevision(),
                fact.modRevision(),
                fact.version(),
                fact.lease(),
                fact.by(),
                random.nextInt(5) == 0 ? 0 : 1_800_000_000_000L + random.nextInt()))
        .toList();
  }

  private static Frame firstBlock(List<SnapshotFact> facts) throws IOException {
    FrameReader in =
        new FrameReader(
            new ByteArrayInputStream(SampleSnapshots.bytes(SampleSnapshots.header(9_000), facts)),
            0);
    assertThat(in.readPreface()).isEqualTo(1);
    in.next();
    return in.next();
  }

  @Test
  void timesSurviveInEveryBlock() throws IOException {
    List<SnapshotFact> facts = timed(SampleSnapshots.facts(9_000, 100));
    byte[] file = SampleSnapshots.bytes(SampleSnapshots.namedHeader(9_000), facts);
    List<Long> times = new ArrayList<>();
    try (SnapshotReader reader = new SnapshotReader(new ByteArrayInputStream(file))) {
      for (Optional<SnapshotFact> fact = reader.next(); fact.isPresent(); fact = reader.next()) {
        times.add(fact.get().timeMillis());
      }
      assertThat(reader.summary().orElseThrow().blocks()).isGreaterThan(2);
    }
    assertThat(times).isEqualTo(facts.stream().map(SnapshotFact::timeMillis).toList());
  }

  /** Earlier releases decompress a block with this call, and know nothing else about it. */
  @Test
  void aBlockWithTimesDecompressesLikeOneWithout() throws IOException {
    List<SnapshotFact> facts = SampleSnapshots.facts(50, 10);
    Frame without = firstBlock(facts);
    Frame with = firstBlock(timed(facts));
    assertThat(with.payload())
        .startsWith(without.payload())
        .hasSizeGreaterThan(without.payload().length);
    assertThat(FrameReader.plain(with)).isEqualTo(FrameReader.plain(without));
    assertThat(BlockTimes.read(without)).isEmpty();
  }

  @Test
  void timesThatDoNotMatchTheFactsAreDamage() throws IOException {
    Frame block = firstBlock(timed(SampleSnapshots.facts(3, 10)));
    for (int count : new int[] {2, 4}) {
      FactReader facts =
          new FactReader(
              FrameReader.plain(block),
              Arrays.copyOf(BlockTimes.read(block), count),
              false,
              new byte[0],
              0);
      assertThatThrownBy(
              () -> {
                while (facts.hasNext()) {
                  facts.next();
                }
              })
          .isInstanceOf(SnapshotException.class)
          .hasMessageContaining("times do not match");
    }
  }
}
