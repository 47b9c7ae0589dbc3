// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;

/** Takes single steps of Ratis's elections, as a thread does that wakes from a stall. */
public final class ElectionSteps {
  /** Holding its lock keeps the node from changing its role by itself. */
  public final RaftServer.Division division;

  public ElectionSteps(RatisNode node) throws IOException {
    RaftServer server = node.server();
    division = server.getDivision(server.getGroupIds().iterator().next());
  }

  /** As after a message from a node in {@code term}. */
  public void follow(long term) {
    call(division, "changeToFollowerAndPersistMetadata", term, false, "a test");
  }

  /** As after an election timeout, before the new election's thread has run. */
  public void becomeCandidate() {
    Object role = call(division, "getRole");
    call(role, "setLeaderElectionPause", true);
    call(division, "changeToCandidate", false);
    call(role, "setLeaderElectionPause", false);
  }

  /** The step after a successful pre-vote. */
  public void incrementTerm() {
    Object state = call(division, "getState");
    Object[] phases = method(state, "initElection").getParameterTypes()[0].getEnumConstants();
    call(state, "initElection", phases[1]);
  }

  /** The step after a successful vote. */
  public void changeToLeader() {
    call(division, "changeToLeader");
  }

  private static Object call(Object target, String name, Object... arguments) {
    try {
      return method(target, name).invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw new IllegalStateException(name + " failed", e.getCause());
    } catch (IllegalAccessException e) {
      throw new LinkageError(name + " was made accessible", e);
    }
  }

  private static Method method(Object target, String name) {
    Method method =
        Stream.of(target.getClass().getDeclaredMethods())
            .filter(declared -> declared.getName().equals(name))
            .findFirst()
            .orElseThrow();
    method.setAccessible(true);
    return method;
  }
}
