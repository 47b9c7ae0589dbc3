// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;

/** Gives tests the threads that send a leader's log to its followers, to make them fail. */
public final class RatisSenders {
  private RatisSenders() {}

  /** One for each follower; none at a node that does not lead. */
  public static List<LogAppender> of(RatisNode node)
      throws IOException, ReflectiveOperationException {
    RaftServer server = node.server();
    RaftServer.Division division = server.getDivision(server.getGroupIds().iterator().next());
    Object role = call(division, "getRole");
    Optional<?> leader = (Optional<?>) call(role, "getLeaderState");
    return leader.isEmpty()
        ? List.of()
        : ((Stream<?>) call(leader.get(), "getLogAppenders")).map(LogAppender.class::cast).toList();
  }

  /** Makes {@code sender} fail. */
  public static void fail(LogAppender sender, Exception why) throws ReflectiveOperationException {
    field(sender, "broken").set(sender, why);
    ((Semaphore) field(sender, "work").get(sender)).release();
  }

  /** Whether the sender has handled the failure of {@link #fail}. */
  public static boolean wentOn(LogAppender sender) throws ReflectiveOperationException {
    return field(sender, "broken").get(sender) == null;
  }

  /** Has the thread of {@code sender} handle an answer of a follower that knows a later term. */
  public static void reportTerm(LogAppender sender, long term) throws ReflectiveOperationException {
    field(sender, "laterTerm").set(sender, term);
    ((Semaphore) field(sender, "work").get(sender)).release();
  }

  /** Whether the thread of {@code sender} has begun to handle what {@link #reportTerm} told. */
  public static boolean hasHeard(LogAppender sender) throws ReflectiveOperationException {
    return field(sender, "laterTerm").getLong(sender) < 0;
  }

  /** Gives {@code sender} the response of a follower that needs no snapshot up to {@code index}. */
  public static void reportInstalled(LogAppender sender, long index)
      throws ReflectiveOperationException {
    Object notifier = field(sender, "notifier").get(sender);
    Method method =
        notifier.getClass().getDeclaredMethod("installed", FollowerInfo.class, long.class);
    method.setAccessible(true);
    method.invoke(notifier, sender.getFollower(), index);
  }

  /** Gives {@code sender} the response to a heartbeat that named no previous entry. */
  public static void reportCommitted(LogAppender sender, long index)
      throws ReflectiveOperationException {
    Method method = sender.getClass().getMethod("taken", AppendEntriesReplyProto.class, long.class);
    method.setAccessible(true);
    method.invoke(
        sender, AppendEntriesReplyProto.newBuilder().setFollowerCommit(index).build(), -1L);
  }

  /** The commit index of the heartbeat that {@code sender} would send now. */
  public static long heartbeatCommit(LogAppender sender) throws ReflectiveOperationException {
    return (long) call(call(sender, "heartbeat"), "commit");
  }

  private static Object call(Object target, String name) throws ReflectiveOperationException {
    Method method = target.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return method.invoke(target);
  }

  private static Field field(Object target, String name) throws ReflectiveOperationException {
    Field field = target.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }
}
