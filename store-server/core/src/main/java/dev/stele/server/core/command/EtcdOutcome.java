// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import java.util.ArrayList;
import java.util.List;

/**
 * What an {@link EtcdTxn}, or one of its steps, did. It holds no keys or values. An {@code
 * EtcdReader} before {@link #start} returns them: the keys of a range step, and the previous values
 * of a put or delete.
 *
 * @param start the step saw exactly the changes before this position
 * @param changes that the step made, so for a delete the number of deleted keys
 * @param succeeded whether a transaction's compares held; true for other steps
 * @param steps of a transaction: one for each step of the branch that ran
 */
public record EtcdOutcome(Position start, int changes, boolean succeeded, List<EtcdOutcome> steps)
    implements Result {
  public EtcdOutcome {
    steps = List.copyOf(steps);
  }

  /** The store's revision after this step, for the header of its response. */
  public long revision() {
    return start.index() + changes > 0 ? start.revision() : start.revision() - 1;
  }

  /** The form in which the leader returns the outcome to a node that forwarded the request. */
  public Bytes encode() {
    BinaryWriter out = new BinaryWriter(32);
    out.putVarint(start.revision());
    write(out);
    return Bytes.wrap(out.finish());
  }

  private void write(BinaryWriter out) {
    out.putVarint(start.index());
    out.putVarint(changes);
    out.putByte(succeeded ? 1 : 0);
    out.putVarint(steps.size());
    for (int i = 0; i < steps.size(); i++) {
      steps.get(i).write(out);
    }
  }

  /** Decodes what {@link #encode} wrote. */
  public static EtcdOutcome decode(Bytes encoded) throws MalformedException {
    BinaryReader in = new BinaryReader(encoded.unsafeArray());
    EtcdOutcome outcome = read(in, in.readVarint(), 0);
    in.requireEnd();
    return outcome;
  }

  private static EtcdOutcome read(BinaryReader in, long revision, int depth)
      throws MalformedException {
    if (depth > Limits.ETCD_TXN_MAX_DEPTH) {
      throw new MalformedException("it nests more than " + Limits.ETCD_TXN_MAX_DEPTH + " levels");
    }
    Position start = new Position(revision, in.readSize());
    int changes = in.readSize();
    boolean succeeded = in.readByte() != 0;
    int count = in.readSize();
    List<EtcdOutcome> steps = count == 0 ? List.of() : new ArrayList<>(1);
    for (int left = count; left > 0; left--) {
      steps.add(read(in, revision, depth + 1));
    }
    return new EtcdOutcome(start, changes, succeeded, steps);
  }
}
