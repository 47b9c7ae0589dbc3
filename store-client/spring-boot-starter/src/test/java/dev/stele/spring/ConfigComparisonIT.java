// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.Seeds;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code SpringCloudVersionsIT} repeats this on the other Boot versions. */
final class ConfigComparisonIT {
  @TempDir private Path directory;

  @Test
  void documentsBehaveLikeFiles() throws Exception {
    compare(Seeds.ofRun(), 15);
  }

  @Test
  @Tag("long")
  void manyMoreDocumentsBehaveLikeFiles() throws Exception {
    compare(Seeds.ofRun() + 1, 200);
  }

  private void compare(long seed, int tries) throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1)) {
      ConfigComparison.main(
          new String[] {cluster.endpoints().get(0), directory.toString(), "" + seed, "" + tries});
    }
  }
}
