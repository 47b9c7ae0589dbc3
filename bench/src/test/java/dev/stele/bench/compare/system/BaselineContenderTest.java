// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class BaselineContenderTest {
  @TempDir private Path folder;

  @Tag("long")
  @ParameterizedTest
  @EnumSource
  void eachBaselinePassesTheContenderTrial(Limit limit) throws Exception {
    ContenderTrial.run(new BaselineContender(limit), folder);
  }
}
