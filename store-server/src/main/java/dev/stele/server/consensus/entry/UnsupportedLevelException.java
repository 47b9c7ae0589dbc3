// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import dev.stele.server.core.model.StoreMeta;
import java.util.Locale;

/**
 * The store follows the rules of a feature level that this node does not support. The node must not
 * decide any command: its state would differ from the others'.
 */
public final class UnsupportedLevelException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private UnsupportedLevelException(int level, int known) {
    super(
        String.format(
                Locale.ROOT,
                "the cluster is at feature level %d, but this node supports levels up to %d.",
                level,
                known)
            + " Run the same version as the other nodes, without node.max-feature-level:"
            + " the feature level cannot be lowered");
  }

  /**
   * Checks that this node supports the store's feature level.
   *
   * @param known the highest level that this node supports
   * @throws UnsupportedLevelException if it does not
   */
  public static void check(StoreMeta meta, int known) {
    if (meta.featureLevel() > known) {
      throw new UnsupportedLevelException(meta.featureLevel(), known);
    }
  }
}
