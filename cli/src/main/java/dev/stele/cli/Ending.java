// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;

/**
 * How a failed command is reported.
 *
 * @param reason for programs: one of the store's reasons, or one of the CLI's own
 * @param advice the next step
 */
record Ending(String reason, int exitCode, String advice) {
  static final Ending FILE_FAILED =
      new Ending(
          "FILE_FAILED",
          ExitCode.USAGE,
          "Check the path, its permissions and the free disk space.");

  static final Ending PLACE_FAILED =
      new Ending(
          "PLACE_FAILED",
          ExitCode.UNAVAILABLE,
          "Check that the directory or bucket is reachable and accessible, then retry.");

  static final Ending INCOMPLETE =
      new Ending(
          "INCOMPLETE",
          ExitCode.UNKNOWN,
          "The facts written so far are kept. Fix the cause, then run the command again.");

  static final Ending OUTPUT_LOST =
      new Ending(
          "OUTPUT_LOST",
          ExitCode.UNKNOWN,
          "The command succeeded, but its output is missing or incomplete.");

  static final Ending TLS_FAILED =
      new Ending(
          "TLS_FAILED",
          ExitCode.UNAVAILABLE,
          "Nothing was changed. See docs/operations/tls.md#tls-errors.");

  static final Ending NOT_STARTED =
      new Ending(
          "NOT_STARTED",
          ExitCode.UNAVAILABLE,
          "Fix the cause that the node's log shows, then run the command again.");

  static final Ending PREREQUISITE_MISSING =
      new Ending(
          "PREREQUISITE_MISSING",
          ExitCode.USAGE,
          "Install or enable what is missing on this machine, then run the command again.");

  static final Ending ETCD_UNAVAILABLE =
      new Ending(
          "ETCD_UNAVAILABLE",
          ExitCode.UNAVAILABLE,
          "No file was created. Check the URL, its scheme and the certificates with 'etcdctl"
              + " endpoint health', then run the import again.");

  static final Ending ETCD_BUSY =
      new Ending(
          "ETCD_BUSY",
          ExitCode.UNAVAILABLE,
          "No file was created. Stop the client that writes this key, then run the import again.");

  /** For one of the store's reasons, with its general advice. */
  static Ending of(Reason reason) {
    return new Ending(reason.name(), ExitCode.of(reason), Advice.on(reason));
  }

  Ending withAdvice(String other) {
    return new Ending(reason, exitCode, other);
  }

  Ending withExitCode(int other) {
    return new Ending(reason, other, advice);
  }
}
