// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.ElectionTimeouts;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Builds the requests to one follower, on the event loop. Ratis adds every node's address and
 * commit index to each request, which costs more than a small entry. They are left out in between,
 * unless the follower needs them to see that it lags.
 */
final class AppendRequests {
  /** The minimum interval at which a follower gets every node's commit index. */
  private static final long COMMIT_INFOS_NANOS = 100_000_000;

  /** How long an idle leader repeats a header. */
  private static final long REPEAT_NANOS = 2_000_000_000;

  private static final long UNSETTLED = Long.MIN_VALUE;

  private final LogAppender appender;
  private final TransportSettings settings;

  /** The addresses and the term of the last header that Ratis built, and when it did. */
  private ByteString shortHeader = ByteString.EMPTY;

  private ByteString fullHeader = ByteString.EMPTY;
  private long headerNanos;

  /** The commit index of every node in that header, if all have the same. */
  private long settledIndex = UNSETTLED;

  private long term = AppendRequest.NO_TERM;

  /** The last entry that was sent, which usually precedes the next request. */
  private long lastTerm = AppendRequest.NO_TERM;

  private long lastIndex = Long.MIN_VALUE;

  AppendRequests(LogAppender appender, TransportSettings settings) {
    this.appender = appender;
    this.settings = settings;
  }

  /** The term of this leadership. It is known from the first request on. */
  long term() {
    return term;
  }

  /** The term of the entry before {@code next}; {@link AppendRequest#NO_TERM} if it is unknown. */
  long termBefore(long next) {
    if (next - 1 == lastIndex) {
      return lastTerm;
    }
    @Nullable TermIndex previous = appender.getPrevious(next);
    return previous == null ? AppendRequest.NO_TERM : previous.getTerm();
  }

  /**
   * @param entries from {@code next} on
   * @throws IllegalStateException if this node is in a later term
   */
  AppendRequest of(long previousTerm, long next, List<LogEntryProto> entries) {
    long committed = appender.getRaftLog().getLastCommittedIndex();
    // The follower may commit only what this request proves to match.
    long matched = (previousTerm == AppendRequest.NO_TERM ? -1 : next - 1) + entries.size();
    long ageNanos = settings.ticker().nanos() - headerNanos;
    boolean isFull = ageNanos >= COMMIT_INFOS_NANOS;
    ByteString header = isFull ? fullHeader : shortHeader;
    if ((isFull && !(entries.isEmpty() && isUnchanged(committed, ageNanos)))
        || previousTerm == AppendRequest.NO_TERM
        || committed > matched
        || appender.getLeaderState().isFollowerBootstrapping(appender.getFollower())
        // Last, so that everything above was read in this leader's term.
        || appender.getServer().getInfo().getCurrentTerm() != term) {
      header = buildHeaders();
    }
    if (!entries.isEmpty()) {
      lastTerm = entries.get(entries.size() - 1).getTerm();
      lastIndex = next + entries.size() - 1;
    }
    return new AppendRequest(header, previousTerm, next - 1, entries, Math.min(committed, matched));
  }

  /** Whether Ratis would build the last header again. */
  private boolean isUnchanged(long committed, long ageNanos) {
    return committed == settledIndex
        && ageNanos < REPEAT_NANOS
        && !ElectionTimeouts.isOverloaded(appender.getServer());
  }

  /** Returns the full header. Ratis checks here that the term is still this leader's. */
  private ByteString buildHeaders() {
    AppendEntriesRequestProto built =
        ElectionTimeouts.sending(
            appender.getServer(),
            appender
                .getLeaderState()
                .newAppendEntriesRequestProto(
                    appender.getFollower(), List.of(), null, appender.getCallId()));
    AppendEntriesRequestProto.Builder header =
        built.toBuilder()
            .setServerRequest(settings.history().stamp(built.getServerRequest()))
            .clearLeaderCommit();
    fullHeader = header.build().toByteString();
    shortHeader = header.clearCommitInfos().clearInitializing().build().toByteString();
    headerNanos = settings.ticker().nanos();
    term = built.getLeaderTerm();
    settledIndex = settledIndex(built);
    return fullHeader;
  }

  private static long settledIndex(AppendEntriesRequestProto header) {
    if (header.getCommitInfosCount() == 0
        || header.getInitializing()
        || header.getServerRequest().getTimeoutMs() != 0) {
      return UNSETTLED;
    }
    long index = header.getCommitInfos(0).getCommitIndex();
    for (int i = 1; i < header.getCommitInfosCount(); i++) {
      if (header.getCommitInfos(i).getCommitIndex() != index) {
        return UNSETTLED;
      }
    }
    return index;
  }
}
