// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.watch.EventBuffer.RingRevision;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class EventBufferTest {
  private static List<Change> revision(long revision, int changes, int bodyBytes) {
    return IntStream.range(0, changes)
        .<Change>mapToObj(i ->
            new Change.Put(
                new Fact(
                    Key.of("desired/k" + i),
                    Bytes.wrap(new byte[bodyBytes]),
                    revision,
                    new Position(revision, i),
                    1,
                    Optional.empty()),
                Position.NONE))
        .toList();
  }

  @Test
  void revisionIsEvictedOnceAllSlotsAreReused() {
    EventBuffer buffer = new EventBuffer(8, 1 << 20);
    for (long revision = 1; revision <= 8; revision++) {
      buffer.add(revision, revision(revision, 2, 10));
    }
    assertThat(buffer.get(1)).isNotNull();
    assertThat(buffer.get(9)).isNull();
    buffer.add(9, revision(9, 1, 10));
    assertThat(buffer.get(1)).isNull();
    assertThat(buffer.get(2).events()).hasSize(2);
    assertThat(buffer.get(9).events()).hasSize(1);
  }

  @Test
  void theOldestRevisionsMakeRoomForTheBytesOfANewOne() {
    EventBuffer buffer = new EventBuffer(64, 10_000);
    for (long revision = 1; revision <= 50; revision++) {
      buffer.add(revision, revision(revision, 1, 700));
      assertThat(buffer.bytes()).isLessThanOrEqualTo(10_000);
    }
    assertThat(buffer.get(50)).isNotNull();
    assertThat(buffer.get(42)).isNotNull();
    assertThat(buffer.get(41)).isNull();
  }

  @Test
  void deliveredRevisionsAreEvictedEarly() {
    EventBuffer buffer = new EventBuffer(1 << 12, 4 << 20);
    for (long revision = 1; revision <= 1_000; revision++) {
      buffer.add(revision, revision(revision, 1, 1_000));
      buffer.trim(Math.min(revision, 500));
    }
    assertThat(buffer.get(500)).isNull();
    assertThat(buffer.get(501)).isNotNull();

    buffer.trim(1_000);
    assertThat(buffer.bytes()).isLessThanOrEqualTo(EventBuffer.DELIVERED_BYTES);
    assertThat(buffer.get(1_000)).isNotNull();
  }

  @Test
  void deliveredRevisionsStayForAWhileAfterAWatchHasLagged() {
    EventBuffer buffer = new EventBuffer(1 << 12, 1 << 20);
    buffer.missed();
    for (long revision = 1; revision <= 2_000; revision++) {
      buffer.add(revision, revision(revision, 1, 1_000));
      buffer.trim(revision);
      if (revision == 700) {
        assertThat(buffer.get(1)).isNotNull();
      }
    }
    assertThat(buffer.bytes()).isLessThanOrEqualTo(EventBuffer.DELIVERED_BYTES);
  }

  @Test
  void oversizedRevisionIsSkippedAndNextIsBuffered() {
    EventBuffer buffer = new EventBuffer(64, 10_000);
    buffer.add(1, revision(1, 20, 700));
    assertThat(buffer.get(1)).isNull();
    assertThat(buffer.bytes()).isZero();
    buffer.add(2, revision(2, 1, 700));
    assertThat(buffer.get(2)).isNotNull();
  }

  @Test
  void encodedBytesCountUntilRevisionIsEvicted() {
    EventBuffer buffer = new EventBuffer(2, 1 << 20);
    buffer.add(1, revision(1, 1, 100));
    long before = buffer.bytes();
    RingRevision held = buffer.get(1);
    Bytes encoded = held.events().get(0).alone(new SimEncoderOfLength(500));
    assertThat(buffer.bytes()).isEqualTo(before + encoded.length());
    buffer.add(2, revision(2, 1, 100));
    buffer.add(3, revision(3, 1, 100));
    // A reader may still use the revision, but it is no longer counted.
    held.events().get(0).withPrevious(new SimEncoderOfLength(500), change -> Optional.empty());
    assertThat(buffer.bytes()).isEqualTo(2 * before);
  }

  @Test
  void largePreviousValuesDropTheirRevisionInsteadOfGrowingTheBuffer() {
    EventBuffer buffer = new EventBuffer(64, 100_000);
    for (long revision = 1; revision <= 50; revision++) {
      buffer.add(revision, revision(revision, 1, 1));
    }
    for (long revision = 1; revision <= 50; revision++) {
      buffer
          .get(revision)
          .events()
          .get(0)
          .withPrevious(new SimEncoderOfLength(50_000), change -> Optional.empty());
      assertThat(buffer.bytes()).isLessThanOrEqualTo(200_000);
    }
    assertThat(buffer.get(50)).isNull();
  }

  @Test
  void gapDiscardsEarlierRevisions() {
    EventBuffer buffer = new EventBuffer(8, 1 << 20);
    buffer.add(1, revision(1, 1, 10));
    buffer.add(100, revision(100, 1, 10));
    assertThat(buffer.get(1)).isNull();
    assertThat(buffer.get(100)).isNotNull();
  }

  @Tag("integration")
  @Test
  void readersSeeWholeRevisionsDuringWrites() {
    EventBuffer buffer = new EventBuffer(16, 1 << 20);
    int last = 200_000;
    CompletableFuture<Integer> reader =
        CompletableFuture.supplyAsync(() -> {
          int found = 0;
          for (long revision = 1; revision < last; ) {
            RingRevision seen = buffer.get(revision);
            if (seen != null) {
              assertThat(seen.revision()).isEqualTo(revision);
              assertThat(seen.events()).hasSize(1 + (int) (revision % 3));
              found++;
              revision++;
            } else {
              revision = buffer.get(last) != null ? last : revision + 1;
            }
          }
          return found;
        });
    for (long revision = 1; revision <= last; revision++) {
      buffer.add(revision, revision(revision, 1 + (int) (revision % 3), 1));
    }
    assertThat(reader.join()).isNotNegative();
    assertThat(buffer.get(last)).isNotNull();
  }

  private record SimEncoderOfLength(int length) implements EventEncoder {
    @Override
    public Bytes event(Change change) {
      return Bytes.wrap(new byte[length]);
    }

    @Override
    public Bytes event(Change change, Optional<Fact> previous) {
      return Bytes.wrap(new byte[length]);
    }
  }
}
