// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.cluster;

import dev.stele.testsupport.Programs;
import java.nio.file.Path;

/** Builds earlier releases from the repository's history. Each is built once and then cached. */
public final class ReleaseBuilds {
  private ReleaseBuilds() {}

  /** The script that starts the latest release. */
  public static Path latest() {
    return Programs.release();
  }

  /** The script that starts the release of {@code commit}. */
  public static Path script(String commit) {
    return Programs.release(commit);
  }

  public static Launcher of(String commit) {
    return new Launcher(Programs.release(commit));
  }
}
