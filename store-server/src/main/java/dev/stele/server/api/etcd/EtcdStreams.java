// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Source;
import dev.stele.server.watch.WatchError;
import io.grpc.Status.Code;

/** What etcd's streaming calls have in common. */
public final class EtcdStreams {
  public static final Failure STOPPING = retry("this node is stopping");

  static final Failure EXPIRED = retry("the credential of this stream has expired");

  private EtcdStreams() {}

  /** Ends a stream with UNAVAILABLE: after most other codes Go's client does not reopen it. */
  public static Failure retry(String why) {
    return EtcdErrors.verbatim(Reason.NO_QUORUM, Code.UNAVAILABLE, "stele: " + why);
  }

  /** The failure of a call whose watch was refused or ended. */
  public static Failure failure(WatchError why) {
    if (why.equals(WatchError.NO_LEADER)) {
      return EtcdError.NO_LEADER.failure();
    }
    return why.reason() == Reason.FORBIDDEN || why.reason() == Reason.LIMIT_REACHED
        ? Failure.of(why.reason(), why.message())
        : retry(why.message());
  }

  /** A call for one step of a stream, which has no deadline of its own. */
  public static Call step(Source source, Ticker ticker) {
    return new Call(
        source, EtcdLeader.UNFORWARDED, ticker.nanos() + EtcdLeader.TIMEOUT.toNanos(), ticker);
  }
}
