// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import dev.stele.server.api.etcd.member.PeerUrl;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The members that {@code etcdutl snapshot restore} has named.
 *
 * @param ids etcd's, in hexadecimal and sorted
 * @param peerUrls sorted
 */
record RestoredMembers(List<String> ids, List<String> peerUrls) {
  private static final String FIRST_SEGMENT = "wal/0000000000000000-0000000000000000.wal";

  /** A restore writes one entry for each member, at the start of a preallocated file. */
  private static final int HEAD_BYTES = 64 << 10;

  private static final Pattern MEMBER =
      Pattern.compile("\\{\"id\":([0-9]{1,20}),\"peerURLs\":\\[\"([^\"]+)");
  private static final Pattern SNAPSHOT_ID = Pattern.compile("/0/members/([0-9a-f]+)");
  private static final Pattern SNAPSHOT_URL =
      Pattern.compile("\\\\\"peerURLs\\\\\":\\[\\\\\"([^\\\\]+)");
  private static final int RECORD_TYPE = 1;
  private static final int RECORD_DATA = 3;
  private static final long TYPE_ENTRY = 2;
  private static final int METADATA_NODE_ID = 1;

  RestoredMembers {
    ids = ids.stream().distinct().sorted().toList();
    peerUrls = peerUrls.stream().distinct().sorted().toList();
  }

  /**
   * The start of etcd's log.
   *
   * @param members its first entries, as matches of {@link #MEMBER}
   * @param hasMore whether other entries follow
   */
  private record Log(String ownId, List<MatchResult> members, boolean hasMore) {}

  /**
   * Refuses a directory on which etcd has run.
   *
   * @param consistentIndex the last entry that the database includes
   */
  static RestoredMembers read(Path memberDirectory, long consistentIndex) throws IOException {
    Optional<Log> log = log(memberDirectory);
    RestoredMembers members =
        log.isPresent() ? ofLog(log.get()) : ofRaftSnapshot(memberDirectory, consistentIndex);
    if (log.filter(Log::hasMore).isPresent()
        || members.peerUrls.isEmpty()
        || members.peerUrls.size() != consistentIndex) {
      throw EtcdFlags.invalid(
          "data-dir",
          "has data on which etcd has run, and Stele cannot read its log: run 'etcdctl snapshot"
              + " save', then 'etcdutl snapshot restore' into a new directory, without --wal-dir");
    }
    return members;
  }

  /** The peer URLs, with this member's first. Empty if the directory has no such log. */
  static List<PeerUrl> ownFirst(Path memberDirectory) throws IOException {
    return log(memberDirectory).stream()
        .flatMap(log ->
            log.members().stream()
                .sorted(Comparator.comparing(member -> !member.group(1).equals(log.ownId()))))
        .flatMap(member -> PeerUrl.parse(member.group(2)).stream())
        .toList();
  }

  private static RestoredMembers ofLog(Log log) {
    return new RestoredMembers(
        log.members().stream().map(it -> new BigInteger(it.group(1)).toString(16)).toList(),
        log.members().stream().map(it -> it.group(2)).toList());
  }

  /** For a restore with {@code --wal-dir}. etcdutl writes this file only up to version 3.7. */
  private static RestoredMembers ofRaftSnapshot(Path memberDirectory, long index)
      throws IOException {
    Path file =
        memberDirectory.resolve(String.format(Locale.ROOT, "snap/%016x-%016x.snap", 1, index));
    String text = Files.exists(file) ? new String(head(file), StandardCharsets.ISO_8859_1) : "";
    return new RestoredMembers(
        SNAPSHOT_ID.matcher(text).results().map(it -> it.group(1)).toList(),
        SNAPSHOT_URL.matcher(text).results().map(it -> it.group(1)).toList());
  }

  private static byte[] head(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return in.readNBytes(HEAD_BYTES);
    }
  }

  private static Optional<Log> log(Path memberDirectory) throws IOException {
    Path segment = memberDirectory.resolve(FIRST_SEGMENT);
    if (!Files.isDirectory(memberDirectory.resolve("snap")) || !Files.isRegularFile(segment)) {
      return Optional.empty();
    }
    try {
      return Optional.of(parse(ByteBuffer.wrap(head(segment)).order(ByteOrder.LITTLE_ENDIAN)));
    } catch (InvalidProtocolBufferException
        | IndexOutOfBoundsException
        | IllegalArgumentException e) {
      throw EtcdFlags.invalid(
          "data-dir", "has a damaged " + FIRST_SEGMENT + ": restore the snapshot again");
    }
  }

  /** The first record is a checksum, and the second has the ids of the member and the cluster. */
  private static Log parse(ByteBuffer log) throws InvalidProtocolBufferException {
    nextRecord(log);
    UnknownFieldSet metadata = UnknownFieldSet.parseFrom(data(nextRecord(log)));
    String own = Long.toUnsignedString(metadata.getField(METADATA_NODE_ID).getVarintList().get(0));
    List<MatchResult> members = new ArrayList<>();
    while (log.hasRemaining() && log.getInt(log.position()) != 0) {
      if (log.limit() == HEAD_BYTES
          && log.getInt(log.position()) >= log.remaining() - 2 * Long.BYTES) {
        return new Log(own, members, true);
      }
      UnknownFieldSet record = nextRecord(log);
      if (record.getField(RECORD_TYPE).getVarintList().contains(TYPE_ENTRY)) {
        Matcher member = MEMBER.matcher(data(record).toString(StandardCharsets.ISO_8859_1));
        if (!member.find()) {
          return new Log(own, members, true);
        }
        members.add(member.toMatchResult());
      }
    }
    return new Log(own, members, false);
  }

  private static ByteString data(UnknownFieldSet record) {
    return record.getField(RECORD_DATA).getLengthDelimitedList().get(0);
  }

  /** A record has eight bytes with its length, and is padded to a multiple of eight. */
  private static UnknownFieldSet nextRecord(ByteBuffer log) throws InvalidProtocolBufferException {
    int start = log.position() + Long.BYTES;
    int length = log.getInt(log.position());
    log.position(start + ((length + Long.BYTES - 1) & -Long.BYTES));
    return UnknownFieldSet.parseFrom(ByteString.copyFrom(log.slice(start, length)));
  }
}
