// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.lang.invoke.MethodHandles;
import java.time.Duration;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLogOutputStream;
import org.apache.ratis.thirdparty.com.google.common.cache.CacheBuilder;
import org.apache.ratis.util.VersionInfo;

/** Ratis's one-time initialization. */
public final class RatisSetup {
  private RatisSetup() {}

  /** Loads what every server needs, including Ratis's own copies of Protobuf and Guava. */
  public static void load() {
    Object unusedVersion = VersionInfo.load(RaftServer.class);
    Object unusedEntry = LogEntryProto.newBuilder().setTerm(1).build().toByteArray();
    CacheBuilder.newBuilder()
        .expireAfterWrite(Duration.ZERO)
        .build()
        .put(ClientId.randomId(), TermIndex.INITIAL_VALUE);
    try { // It fills a megabyte, one byte at a time.
      MethodHandles.lookup().ensureInitialized(SegmentedRaftLogOutputStream.class);
    } catch (IllegalAccessException e) {
      throw new LinkageError("the class is public", e);
    }
  }
}
