// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

/**
 * One atomic step of the model.
 *
 * @param crashAfter if not negative, a node crashes after so many of the step's durable effects
 */
record Step(Kind kind, int node, int other, int crashAfter) {
  enum Kind {
    START("starts"),
    TICK("asks its peers"),
    ELECT("is elected"),
    REPLICATE("replicates"),
    CALL("calls"),
    CHANGE("changes the configuration for"),
    HEAL("is reachable again"),
    MOUNT("gets its volume back"),
    PUBLISH("is listed at its new address in all settings"),
    REMEDY("gets the manual's remedy"),

    CRASH("crashes"),
    PARTITION("is cut off"),
    WIPE("loses its disk"),
    LATE_MOUNT("stops, and its volume is missing for a while"),

    ROLL_BACK("is put back to an earlier disk image"),
    DAMAGE("finds its store damaged"),
    ADD("is to be added"),
    REMOVE("is to be removed"),
    RETURN("is to be added again, on an empty disk; its old one may come back"),
    RESTORE_OTHERS("is left out of a restore"),
    FORCE("is forced to be a new cluster, and the others restart empty"),

    // These are left out of the deepest exploration.
    REOPEN("reopens to install a snapshot"),
    MOVE("restarts at another address"),
    RESCHEDULE("restarts on an empty disk at another address, which no other settings get"),
    DUPLICATE("keeps running, and its id starts on an empty disk at another address"),
    FAIL_TO_OPEN("restarts, and finds its log damaged"),
    REQUEST("is told to rejoin"),
    REQUEST_WHILE_DOWN("restarts, and has been told to rejoin");

    private final String text;

    Kind(String text) {
      this.text = text;
    }
  }

  static Step of(Kind kind, int node) {
    return new Step(kind, node, Config.NONE, -1);
  }

  @Override
  public String toString() {
    return Config.id(node)
        + " "
        + kind.text
        + (other == Config.NONE ? "" : " " + Config.id(other))
        + (crashAfter < 0 ? "" : ", with a crash after " + crashAfter + " durable effects");
  }
}
