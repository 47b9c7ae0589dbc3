// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.cluster.Launcher.Finished;
import java.nio.file.Path;
import java.time.Duration;

/** Builds earlier releases from the repository's history. Each is built once and then cached. */
public final class ReleaseBuilds {
  /** Includes the download of the release's libraries. */
  private static final Duration TIMEOUT = Duration.ofMinutes(10);

  private ReleaseBuilds() {}

  /** The script that starts the latest release. */
  public static Path latest() {
    return build();
  }

  /** The script that starts the release of {@code commit}. */
  public static Path script(String commit) {
    return build(commit);
  }

  public static Launcher of(String commit) {
    return new Launcher(build(commit));
  }

  private static Path build(String... arguments) {
    Launcher script = new Launcher(Path.of("..", ".ci/build-release").toAbsolutePath());
    Finished built = script.run(TIMEOUT, arguments);
    assertThat(built.exitCode()).as(built.errors()).isZero();
    return Path.of(built.output().strip());
  }
}
