// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.ratis.LogFiles.Written;
import dev.stele.server.consensus.ratis.RaftLogSegment.LogTail;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RaftLogCheckerTest {
  private static final String GROUP = RaftDirectory.groupId("test");

  @TempDir private Path raft;
  private LogFiles files;

  @BeforeEach
  void format() throws IOException {
    files = new LogFiles(raft.resolve(GROUP));
    files.saveConfiguration();
  }

  @Test
  void intactLogIsUnchanged() throws IOException {
    files.closed(0, 10, 300, 40_000);
    files.closed(3, 1);
    Written open = files.open(4, 5, 900, 3000);
    byte[] before = open.bytes();
    check(6);
    assertThat(open.bytes()).isEqualTo(before);
  }

  /** The machine may hold it as written although the disk never got it. */
  @Test
  void openSegmentIsRewrittenUnchanged() throws IOException {
    Written closed = files.closed(0, 10);
    Written open = files.open(1, 900_000, 900_000, 300);
    byte[] before = open.bytes();
    FileTime longAgo = FileTime.fromMillis(0);
    Files.setLastModifiedTime(closed.file(), longAgo);
    Files.setLastModifiedTime(open.file(), longAgo);
    check(0);
    assertThat(open.bytes()).isEqualTo(before);
    assertThat(Files.getLastModifiedTime(open.file())).isGreaterThan(longAgo);
    assertThat(Files.getLastModifiedTime(closed.file())).isEqualTo(longAgo);
  }

  @Test
  void aNewNodeHasNothingToCheck() throws IOException {
    Path missing = raft.resolve("not-yet");

    new RaftLogChecker("n1", missing, GROUP, LogPosition.NONE).run();

    assertThat(missing).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 300, 700})
  void tornRecordBeforeZerosIsTruncated(int entryBytes) throws IOException {
    Written log = files.open(0, 100, 700, entryBytes);
    byte[] whole = log.bytes();
    for (int cut : positions(log.offset(2) + 1, log.end(), 16)) {
      byte[] torn = whole.clone();
      Arrays.fill(torn, cut, torn.length, (byte) 0);
      assertCutOff(log, torn, whole);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 300, 700})
  void tornRecordAtEndOfFileIsTruncated(int entryBytes) throws IOException {
    Written log = files.open(0, 100, 700, entryBytes);
    byte[] whole = log.bytes();
    for (int cut : positions(log.offset(2) + 1, log.end(), 16)) {
      assertCutOff(log, Arrays.copyOf(whole, cut), whole);
    }
  }

  @Test
  void recordWithMissingSectorsIsTruncated() throws IOException {
    Written log = files.open(0, 100, 700, 2000);
    byte[] whole = log.bytes();
    int firstSector = log.offset(2) / LogTail.SECTOR_BYTES;
    int sectors = (log.end() - 1) / LogTail.SECTOR_BYTES - firstSector + 1;
    for (int missing = 1; missing < (1 << sectors) - 1; missing++) {
      byte[] torn = whole.clone();
      for (int sector = 0; sector < sectors; sector++) {
        if ((missing >> sector & 1) == 1) {
          int start = (firstSector + sector) * LogTail.SECTOR_BYTES;
          Arrays.fill(
              torn,
              Math.max(log.offset(2), start),
              Math.min(log.end(), start + LogTail.SECTOR_BYTES),
              (byte) 0);
        }
      }
      assertCutOff(log, torn, whole);
    }
  }

  @Test
  void theFirstRecordOfAFileMayBeTheTornOne() throws IOException {
    Written log = files.open(0, 600);
    Files.write(log.file(), Arrays.copyOf(log.bytes(), 200));
    check(-1);
    assertThat(log.bytes()).hasSize(RaftLogSegment.HEADER_BYTES);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3, 8, 4096})
  void aFileWhoseHeaderWasNotWrittenYetIsNoDamage(int size) throws IOException {
    files.closed(0, 10);
    byte[] header = Arrays.copyOf("RaftL".getBytes(StandardCharsets.US_ASCII), size);
    Files.write(files.current().resolve("log_inprogress_1"), header);
    check(0);
  }

  @Test
  void anyBitThatChangedInTheLastRecordIsRefused() throws IOException {
    Written log = files.open(0, 100, 700, 120);
    byte[] padded = log.bytes();
    byte[] exact = Arrays.copyOf(padded, log.end());
    for (int bit : positions(log.offset(2) * 8, log.end() * 8, 40)) {
      for (byte[] whole : new byte[][] {padded, exact}) {
        byte[] damaged = whole.clone();
        damaged[bit / 8] ^= (byte) (1 << bit % 8);
        // A checksum that loses its last bits looks as if its last byte had not been written.
        if (whole.length == exact.length || damaged[log.end() - 1] != 0) {
          Files.write(log.file(), damaged);
          refused(-1).hasMessageContaining(log.file() + " at offset " + log.offset(2));
          assertThat(log.bytes()).isEqualTo(damaged);
        }
      }
    }
  }

  @Test
  void aBitThatChangedIsRefusedAlsoWhereTheChecksumEndsWithAZero() throws IOException {
    Written log = files.open(0, IntStream.range(0, 2000).map(entry -> 20).toArray());
    byte[] all = log.bytes();
    int last = 0;
    while (all[log.offset(last + 1) - 1] != 0) {
      last++;
    }
    byte[] whole = Arrays.copyOf(Arrays.copyOf(all, log.offset(last + 1)), all.length);
    Files.write(log.file(), whole);
    check(-1);
    assertThat(log.bytes()).isEqualTo(whole);
    for (int at = log.offset(last); at < log.offset(last + 1) - 1; at++) {
      byte[] damaged = whole.clone();
      damaged[at] ^= 4;
      Files.write(log.file(), damaged);
      refused(-1).hasMessageContaining(log.file() + " at offset " + log.offset(last));
    }
  }

  @Test
  void anyByteThatChangedBeforeAWholeRecordIsRefused() throws IOException {
    Written log = files.open(0, 100, 300, 120);
    byte[] whole = log.bytes();
    for (int at : positions(log.offset(1), log.offset(2), 8)) {
      for (int value : new int[] {whole[at] ^ 0x10, ~whole[at], 0}) {
        byte[] damaged = whole.clone();
        damaged[at] = (byte) value;
        if (damaged[at] != whole[at]) {
          Files.write(log.file(), damaged);
          refused(-1)
              .hasMessageContaining(log.file() + " at offset " + log.offset(1))
              .hasMessageContaining("entry 1 is invalid")
              .hasMessageContaining("a valid record follows at offset " + log.offset(2))
              .hasMessageContaining("add the node with a new node.id");
          assertThat(log.bytes()).isEqualTo(damaged);
        }
      }
    }
  }

  @Test
  void aLostSectorBeforeAWholeRecordIsRefused() throws IOException {
    Written log = files.open(0, 100, 3000, 300);
    byte[] damaged = log.bytes();
    Arrays.fill(damaged, 1024, 1536, (byte) 0);
    Files.write(log.file(), damaged);
    refused(-1).hasMessageContaining("a valid record follows at offset " + log.offset(2));
  }

  /** Ratis by itself takes this for a record that was cut by the end of the file. */
  @Test
  void lengthPastEndOfFileIsNotTreatedAsTornTail() throws IOException {
    Written log = files.open(0, 100, 700, 300);
    byte[] damaged = log.bytes();
    damaged[log.offset(1) + 1] = 0x7f;
    Files.write(log.file(), Arrays.copyOf(damaged, log.end()));
    assertThat(LogFiles.readByRatis(log.file())).isEqualTo(1);
    refused(-1).hasMessageContaining("a valid record follows at offset " + log.offset(2));
  }

  @Test
  void aTornRecordThatTheStoreHasAppliedIsRefused() throws IOException {
    Written log = files.open(0, 100, 700, 300);
    Files.write(log.file(), Arrays.copyOf(log.bytes(), log.end() - 20));
    refused(2).hasMessageContaining("entry 2 is incomplete, but the store has applied it");
    check(1);
  }

  @Test
  void aRecordThatMaskedAsAnotherEntryIsRefused() throws IOException {
    Written log = files.open(5, 10, 20);
    Files.move(log.file(), files.current().resolve("log_inprogress_4"));
    refused(-1).hasMessageContaining("expected entry 4, but found entry 5");
  }

  @Test
  void damageInAClosedFileIsRefused() throws IOException {
    Written log = files.closed(0, 100, 300, 120);
    files.open(3, 10);
    byte[] whole = log.bytes();
    for (int at = 0; at < log.end(); at++) {
      byte[] damaged = whole.clone();
      damaged[at] ^= 0x20;
      Files.write(log.file(), damaged);
      refused(-1).hasMessageContaining(log.file() + " at offset ");
    }
  }

  /** Ratis alone reads this as a closed file with fewer entries, and continues. */
  @Test
  void aClosedFileThatLacksItsLastEntryIsRefused() throws IOException {
    Written log = files.closed(0, 100, 700, 300);
    byte[] whole = log.bytes();
    byte[] zeroed = whole.clone();
    Arrays.fill(zeroed, log.offset(2), log.end(), (byte) 0);
    for (byte[] damaged : new byte[][] {zeroed, Arrays.copyOf(whole, log.end() - 1)}) {
      Files.write(log.file(), damaged);
      assertThat(LogFiles.readByRatis(log.file())).isEqualTo(2);
      refused(-1)
          .hasMessageContaining(log.file() + " at offset " + log.offset(2))
          .hasMessageContaining("entry 2 is incomplete in a closed segment");
    }
  }

  /** Ratis by itself removes such a file. */
  @Test
  void anOpenFileWhoseHeaderIsLostIsRefused() throws IOException {
    Written log = files.open(0, 100);
    byte[] damaged = log.bytes();
    Arrays.fill(damaged, 0, RaftLogSegment.HEADER_BYTES, (byte) 0);
    Files.write(log.file(), damaged);
    assertThat(LogFiles.readByRatis(log.file())).isZero();
    refused(-1).hasMessageContaining(log.file() + " at offset 0");
  }

  @Test
  void aMissingFileIsRefused() throws IOException {
    files.closed(0, 10, 10);
    files.open(4, 10);
    refused(1).hasMessageContaining("entry 1 is followed by entry 4 in log_inprogress_4");
  }

  @Test
  void filesThatOverlapAreRefused() throws IOException {
    files.closed(0, 10, 10);
    files.open(1, 10);
    refused(1).hasMessageContaining("entry 1 is followed by entry 1");
  }

  /** The first copy saw any part of the segment, and the store has applied more since. */
  @Test
  void aSegmentUnderItsEarlierNameIsDeleted() throws IOException {
    Written closed = files.closed(0, 10, 10, 10);
    Written open = files.open(3, 10);
    Path stale = files.current().resolve("log_inprogress_0");
    for (int durable = -1; durable <= 3; durable++) {
      for (int seen :
          new int[] {0, closed.offset(0), closed.offset(1), closed.end() - 1, closed.end()}) {
        Files.write(stale, Arrays.copyOf(closed.bytes(), seen));
        int entries = (int) closed.offsets().stream().skip(1).filter(end -> end <= seen).count();
        if (durable < entries) {
          refused(durable).as("the vote may be as old as the store").hasMessageContaining("copy");
          assertThat(stale).exists();
          continue;
        }
        check(durable);
        assertThat(RaftLogChecker.segments(files.current()))
            .extracting(RaftLogChecker.Segment::path)
            .containsExactly(closed.file(), open.file());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 9})
  void purgedSegmentsOfAnEarlierCopyAreDeleted(int first) throws IOException {
    files.closed(0, 10, 10);
    files.open(2, 10, 10);
    Written open = files.open(first, 10);
    refused(first - 2);
    check(first);
    assertThat(RaftLogChecker.segments(files.current()))
        .extracting(RaftLogChecker.Segment::path)
        .containsExactly(open.file());
  }

  @Test
  void aSecondCopyThatEndsWithinARecordIsNoTornWrite() throws IOException {
    files.open(0, 10);
    files.closed(0, 10, 10);
    Written open = files.open(2, 10, 10, 10);
    for (int copied = open.offset(1) + 1; copied < open.offset(2); copied++) {
      Files.write(open.file(), Arrays.copyOf(files.open(2, 10, 10, 10).bytes(), copied));
      refused(2).hasMessageContaining("copy");
    }
  }

  @Test
  void mixedCopiesThatMayLackAnEntryOrAVoteAreRefused() throws IOException {
    Written stale = files.open(0, 10);
    files.closed(0, 10, 10);
    refused(0).as("the second copy lacks its open segment").hasMessageContaining("is followed by");

    files.open(2, 10);
    files.open(0, 10, 10, 10, 10);
    refused(0).as("only the first copy has entry 3").hasMessageContaining("is followed by");

    files.open(0, 10);
    keep(1, "n1");
    replace(files.current().resolve("raft-meta"), "term=0\nvotedFor=\n");
    refused(0).hasMessageContaining("older than its log");
    assertThat(stale.file()).exists();
  }

  /** Ratis by itself does not start with the gap that it leaves. */
  @Test
  void aPurgeThatWasInterruptedIsFinished() throws IOException {
    Written first = files.closed(0, 10, 10);
    Written second = files.closed(2, 10);
    Written kept = files.closed(5, 10);
    Written open = files.open(6, 10);
    check(4);
    assertThat(first.file()).doesNotExist();
    assertThat(second.file()).doesNotExist();
    assertThat(kept.file()).exists();
    assertThat(open.file()).exists();
  }

  @Test
  void rejectsALogThatBeginsAfterTheAppliedIndex() throws IOException {
    files.open(5, 10);
    check(4);
    refused(3).hasMessageContaining("it starts at entry 5");
  }

  @Test
  void rejectsALogThatEndsBeforeTheAppliedIndex() throws IOException {
    files.open(0, 10, 10);
    check(1);
    refused(2).hasMessageContaining("it ends at entry 1, but the store has applied entry 2");
  }

  @Test
  void aStoreWithoutALogIsRefused() throws IOException {
    check(-1);
    refused(0).hasMessageContaining("it is empty, but the store has applied entry 0");
  }

  @Test
  void missingVoteFileIsRejected() throws IOException {
    Files.delete(files.current().resolve("raft-meta"));
    refused(0).hasMessageContaining("the file with this node's term and vote is missing");
    files.open(0, 10);
    refused(-1).hasMessageContaining("the file with this node's term and vote is missing");
  }

  /** Ratis leaves an empty file when the disk is full, and the node could not start any more. */
  @Test
  void lastSentVoteIsRestoredWhenVoteFileIsEmpty() throws IOException {
    Path votes = files.current().resolve("raft-meta");
    keep(7, "n2");
    replace(votes, "");
    check(-1);
    assertThat(Files.readAllLines(votes)).contains("term=7", "votedFor=n2");
    replace(votes, "term=8\nvotedFor=n2\n");
    check(-1);
    assertThat(votes).hasContent("term=8\nvotedFor=n2\n");
  }

  @Test
  void lastSentVoteIsRestoredOverAnyEarlierState() throws IOException {
    Path votes = files.current().resolve("raft-meta");
    keep(7, "n1");
    keep(7, "n2");
    keep(6, "n1");
    for (String late : List.of("6\nvotedFor=n1", "7\nvotedFor=", "7\nvotedFor=n3")) {
      replace(votes, "term=" + late + "\n");
      check(-1);
      assertThat(Files.readAllLines(votes)).contains("term=7", "votedFor=n2");
    }
  }

  @Test
  void hardLinksOfEarlierReleasesAreReplacedWithoutChangingTheVoteFile() throws IOException {
    Path votes = files.current().resolve("raft-meta");
    String before = Files.readString(votes);
    Files.createLink(votes.resolveSibling("raft-meta.told"), votes);
    Files.createLink(votes.resolveSibling("raft-meta.told.tmp"), votes);
    keep(7, "n2");
    assertThat(votes).hasContent(before);
  }

  @Test
  void emptyVoteFileIsRejectedIfLastVoteIsUnknown() throws IOException {
    Path votes = files.current().resolve("raft-meta");
    files.open(0, 10);
    replace(votes, "");
    refused(-1).hasMessageContaining("the file with this node's term and vote is empty");
    Files.writeString(votes.resolveSibling("raft-meta.told"), "term=1\n");
    refused(-1).hasMessageContaining("the file with this node's term and vote is empty");
    // An earlier release has gone on to another term since then.
    keep(1, "n1");
    assertThatThrownBy(() -> VoteFile.restoreIfEmpty("n1", files.current(), new LogPosition(2, 0)))
        .isInstanceOf(DamagedLogException.class);
  }

  /** Ratis interrupts the threads that ask for votes. */
  @Test
  void interruptDoesNotStopTheCopyOfAVote() throws IOException {
    keep(6, "n1");
    Thread.currentThread().interrupt();
    try {
      keep(7, "n1");
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
    assertThat(Files.readAllLines(files.current().resolve("raft-meta.told"))).contains("term=7");
  }

  private void keep(long term, String votedFor) throws IOException {
    VoteFile.keep(
        DurableFiles.REAL,
        files.current(),
        RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(votedFor)));
  }

  /** As Ratis does: under a new name first. */
  private static void replace(Path votes, String content) throws IOException {
    Path next = Files.writeString(votes.resolveSibling("raft-meta.tmp"), content);
    Files.move(next, votes, StandardCopyOption.REPLACE_EXISTING);
  }

  @Test
  void theLogOfAnotherClusterIsRefused() throws IOException {
    files.open(0, 10);
    Path other = Files.createDirectory(raft.resolve(RaftDirectory.groupId("other")));
    refused(-1).hasMessageContaining(other + " is the Raft log of another cluster");
  }

  /**
   * Each check syncs the file. So the short run takes only a record's edges, which hold its length
   * and checksum, and every 29th position between them.
   */
  private static int[] positions(int from, int to, int edge) {
    int step = Integer.getInteger("simulations", 1) > 1 ? 1 : 29;
    return IntStream.range(from, to)
        .filter(at -> at < from + edge || at >= to - edge || at % step == 0)
        .toArray();
  }

  private void assertCutOff(Written log, byte[] torn, byte[] whole) throws IOException {
    if (Arrays.equals(torn, whole)) {
      return;
    }
    Files.write(log.file(), torn);
    check(-1);
    assertThat(log.bytes()).isEqualTo(Arrays.copyOf(whole, log.offset(2)));
    assertThat(LogFiles.readByRatis(log.file())).isEqualTo(2);
  }

  private AbstractThrowableAssert<?, ? extends Throwable> refused(long durable) {
    return assertThatThrownBy(() -> check(durable)).isInstanceOf(DamagedLogException.class);
  }

  private void check(long durable) throws IOException {
    LogPosition position = durable < 0 ? LogPosition.NONE : new LogPosition(1, durable);
    new RaftLogChecker("n1", raft, GROUP, position).run();
  }
}
