// SPDX-License-Identifier: Apache-2.0
package example.machines;

import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;

/** A machine as a user wants it. */
public record Machine(String image, int cpus) {
  static final FactKind<Machine> KIND = Kinds.json("machine", Machine.class);

  /**
   * What the controller has made of it.
   *
   * @param observedRevision the revision of the machine that was reconciled
   */
  public record Status(String image, int cpus, long observedRevision) {
    static final FactKind<Status> KIND = Kinds.json("machine-status", Status.class);
  }
}
