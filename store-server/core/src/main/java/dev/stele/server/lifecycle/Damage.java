// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

/**
 * Why a node must not serve its data. Only the text is saved, so a phrase in it determines the
 * kind, also for the files and alarms of earlier releases.
 */
public record Damage(String cause) {
  /** In the order of increasing caution. */
  public enum Kind {
    /** The state or its files are wrong. The node's votes and its log still count. */
    CORRUPT("", "Keep the data directory, and replace the node with 'stele cluster replace'."),

    /** The node has rejoined with another data directory since. */
    OBSOLETE(
        "this data is obsolete",
        "Check that the right volume is mounted, or run 'stele cluster rejoin' on the directory."),

    /** The node has a cluster of its own, beside another one that lists it. */
    SECOND_CLUSTER(
        "this node has formed a new cluster",
        "Keep the data directories of both clusters, and choose the cluster that continues."),

    /** The node has committed entries that its leader lacks. */
    AHEAD(
        "this node has committed entry",
        "Keep the data directory, which may have the only copy of acknowledged writes. Save them with 'stele snapshot recover'.");

    private final String phrase;
    private final String nextStep;

    Kind(String phrase, String nextStep) {
      this.phrase = phrase;
      this.nextStep = nextStep;
    }

    /** The doctor's advice. */
    public String nextStep() {
      return nextStep;
    }

    /** Whether the data may have acknowledged writes that no other node has. */
    public boolean mayBeOnlyCopy() {
      return this == SECOND_CLUSTER || this == AHEAD;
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
          Kind.OBSOLETE.phrase
              + ": the node has rejoined with another data directory since. Check that the right"
              + " volume is mounted, or run `stele cluster rejoin` on this directory");

  static Damage secondCluster(String caller) {
    return new Damage(
        Kind.SECOND_CLUSTER.phrase
            + ", but an older one lists it as a member, as "
            + caller
            + " reports. "
            + CHOICE);
  }

  /** This node is its cluster's only member, and cannot tell which of the two is older. */
  public static Damage claimed(String leader) {
    return new Damage(
        leader
            + " leads another cluster that lists this node as a member. Either "
            + Kind.SECOND_CLUSTER.phrase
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
        Kind.AHEAD.phrase
            + " "
            + own
            + ", but "
            + conflict
            + ": another node lost data, or the cluster was restored without this one. Keep this"
            + " node's directory, which may have acknowledged writes that the cluster lacks"
            + " (docs/operations/disaster-recovery.md)");
  }

  public Kind kind() {
    Kind found = Kind.CORRUPT;
    for (Kind kind : Kind.values()) {
      found = cause.contains(kind.phrase) ? kind : found;
    }
    return found;
  }
}
