// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/** The simulated superclass of {@link PipelinedLogAppender}. Ticks replace its thread. */
abstract class SimAppenderBase implements LogAppender {
  private static final int TICK_MILLIS = SimNode.TIMEOUT_MILLIS / 8;
  private static final int STALLED_TICKS = 32;

  private final SimNode node;
  private final SimLeader leader;
  private final SimProgress follower;
  private long tickedNanos;

  SimAppenderBase(RaftServer.Division node, LeaderState leader, FollowerInfo follower) {
    this.node = (SimNode) node;
    this.leader = (SimLeader) leader;
    this.follower = (SimProgress) follower;
  }

  @Override
  public void start() {
    node.after(0, this::connect);
  }

  /** With {@link #tick}, does what the appender's {@code converse} does between its waits. */
  private void connect() throws ReflectiveOperationException {
    Field field = PipelinedLogAppender.class.getDeclaredField("conversation");
    Method work = PipelinedLogAppender.class.getDeclaredMethod("doWhatMayBlock");
    field.setAccessible(true);
    work.setAccessible(true);
    SimConnection connection = node.transport.connection(getFollowerId());
    Object conversation = SimLoader.create(field.getType(), this, connection);
    field.set(this, conversation);
    connection.watch((OutboundConnection.Watcher) conversation);
    Field pipeline = field.getType().getDeclaredField("pipeline");
    pipeline.setAccessible(true);
    tick(work, (AppendPipeline) pipeline.get(conversation));
  }

  private void tick(Method work, AppendPipeline pipeline) throws ReflectiveOperationException {
    // In a later term every request fails, until the node stops leading.
    if (isRunning() && node.term == leader.term) {
      tickedNanos = node.time.nanos();
      work.invoke(this);
      notifyLogAppender();
      leader.appenders.get(getFollowerId()).schedulePump();
      node.after(TICK_MILLIS, () -> tick(work, pipeline));
    } else {
      resumeStalledNotice(pipeline, STALLED_TICKS);
    }
  }

  /** The event loop can stall after it has checked the role, and read the log in a later term. */
  private void resumeStalledNotice(AppendPipeline pipeline, int ticks) {
    if (node.term > leader.term && pipeline.announces()) {
      var _ = pipeline.sendNotice(tickedNanos);
    }
    if (ticks > 0 && pipeline.announces()) {
      node.after(TICK_MILLIS, () -> resumeStalledNotice(pipeline, ticks - 1));
    }
  }

  @Override
  public boolean isRunning() {
    LogAppender current = leader.appenders.get(getFollowerId());
    return node.leading == leader && current == this;
  }

  @Override
  public long getHeartbeatWaitTimeMs() {
    return follower.heartbeatWaitMillis();
  }

  void resetHeartbeatTrigger() {}

  @Override
  public RaftServer.Division getServer() {
    return node;
  }

  @Override
  public LeaderState getLeaderState() {
    return leader;
  }

  @Override
  public FollowerInfo getFollower() {
    return follower;
  }
}
