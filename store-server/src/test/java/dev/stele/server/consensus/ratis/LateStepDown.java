// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.io.IOException;
import java.lang.reflect.Method;
import org.apache.ratis.server.RaftServer;

/** Plays the order in which a leader steps down just after Ratis has looked for a follower. */
public final class LateStepDown {
  private LateStepDown() {}

  /** Closes Ratis at a leader, and then has it step down. */
  public static void at(RatisNode node) throws IOException, ReflectiveOperationException {
    RaftServer server = node.server();
    RaftServer.Division division = server.getDivision(server.getGroupIds().iterator().next());
    server.close();
    Method stepDown =
        division
            .getClass()
            .getDeclaredMethod(
                "changeToFollowerAndPersistMetadata", long.class, boolean.class, Object.class);
    stepDown.setAccessible(true);
    stepDown.invoke(division, division.getInfo().getCurrentTerm(), false, "planted");
  }
}
