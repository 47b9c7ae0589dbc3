// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.util.Locale;
import java.util.stream.Stream;

/**
 * Why a node must not serve its data.
 *
 * @param cause for the operator. After a rollback it must still have a phrase of {@link
 *     ReleasedPhrases}, unless the kind is {@link Kind#CORRUPT}
 */
public record Damage(Kind kind, String cause) {
  private static final String CODE = "\ncode: ";
  private static final String KEEP =
      "Keep the data directory, which may have the only copy of acknowledged writes. Save them with 'stele snapshot recover'.";

  /** In the order of increasing caution. The names are saved, and never change. */
  public enum Kind {
    /** The state or its files are wrong. The node's votes and its log still count. */
    CORRUPT("Keep the data directory, and replace the node with 'stele cluster replace'."),
    /** The node has rejoined with another data directory since. */
    OBSOLETE(
        "Check that the right volume is mounted, or run 'stele cluster rejoin' on the directory."),
    /** The node has a cluster of its own, beside another one that lists it. */
    SECOND_CLUSTER(
        "Keep the data directories of both clusters, and choose the cluster that continues."),
    /** The node has committed entries that its leader lacks. */
    AHEAD(KEEP),
    /** The record is unreadable, or from a newer release. */
    UNKNOWN(KEEP);

    private final String nextStep;

    Kind(String nextStep) {
      this.nextStep = nextStep;
    }

    public String code() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public static Kind of(String code) {
      return Stream.of(values()).filter(it -> it.code().equals(code)).findAny().orElse(UNKNOWN);
    }

    /** The doctor's advice. */
    public String nextStep() {
      return nextStep;
    }

    /** Whether the data may have acknowledged writes that no other node has. */
    public boolean mayBeOnlyCopy() {
      return this != CORRUPT && this != OBSOLETE;
    }
  }

  private static final String CHOICE =
      "Nothing was deleted. To keep the other cluster's data, stop this node, move its data"
          + " directory away, and start it with cluster.join: true. To keep this node's data, stop"
          + " the other cluster's nodes and move their data away, delete the file CORRUPT in this"
          + " node's directory, and restart it"
          + " (docs/operations/change-the-cluster.md#two-clusters-list-one-node)";

  static final Damage OBSOLETE =
      new Damage(
          Kind.OBSOLETE,
          "this data is obsolete: the node has rejoined with another data directory since. Check that the right"
              + " volume is mounted, or run `stele cluster rejoin` on this directory. If the node"
              + " now runs at another address, stop this process");

  static final Damage COPY =
      new Damage(
          Kind.OBSOLETE,
          "this data is obsolete: it is a copy, and the same node runs at the address that the"
              + " cluster has for it. Stop this process. To move a node, stop it before you copy its"
              + " directory (docs/operations/change-the-cluster.md#cloned-and-reverted-nodes)");

  /** This node has led beside the cluster of {@code peer}, at least up to entry {@code index}. */
  static Damage rival(String peer, long index) {
    return new Damage(
        Kind.AHEAD,
        "this node has committed entry "
            + index
            + " as a second leader, beside the cluster of "
            + peer
            + ": a node was started from an earlier copy of its data. Keep this node's directory,"
            + " which may have acknowledged writes that the cluster lacks"
            + " (docs/operations/change-the-cluster.md#cloned-and-reverted-nodes)");
  }

  static Damage secondCluster(String caller) {
    return new Damage(
        Kind.SECOND_CLUSTER,
        "this node has formed a new cluster, but an older one lists it as a member, as "
            + caller
            + " reports. "
            + CHOICE);
  }

  /** This node is its cluster's only member, and cannot tell which of the two is older. */
  public static Damage claimed(String leader) {
    return new Damage(
        Kind.SECOND_CLUSTER,
        leader
            + " leads another cluster that lists this node as a member. Either "
            + "this node has formed a new cluster"
            + " by itself, or the others have formed one without it: their cluster.nodes differed"
            + " at the first start or restore. "
            + CHOICE);
  }

  /**
   * @param own the index and term of the entry that this node has committed
   * @param conflict what the leader has instead
   */
  public static Damage ahead(String own, String conflict) {
    return new Damage(
        Kind.AHEAD,
        "this node has committed entry "
            + own
            + ", but "
            + conflict
            + ": another node lost data, or the cluster was restored without this one. Keep this"
            + " node's directory, which may have acknowledged writes that the cluster lacks"
            + " (docs/operations/disaster-recovery.md)");
  }

  public static Damage corrupt(String cause) {
    return new Damage(Kind.CORRUPT, cause);
  }

  /** The content of a file that records this. Earlier releases take all of it for the cause. */
  public String saved() {
    return cause + CODE + kind.code() + "\n";
  }

  /** Reads {@link #saved}, or the text alone, as releases up to 1.0.0 saved it. */
  public static Damage read(String saved) {
    int code = saved.lastIndexOf(CODE);
    return code < 0
        ? new Damage(ReleasedPhrases.kind(saved), saved.strip())
        : new Damage(
            Kind.of(saved.substring(code + CODE.length()).strip()), saved.substring(0, code));
  }
}
