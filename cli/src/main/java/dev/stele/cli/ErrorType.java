// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;

/**
 * How a failed command is reported.
 *
 * @param reason for programs: one of the store's reasons, or one of the CLI's own
 * @param advice the next step
 */
record ErrorType(String reason, int exitCode, String advice) {
  static final ErrorType FILE_FAILED =
      new ErrorType(
          "FILE_FAILED",
          ExitCode.USAGE,
          "Check the path, its permissions and the free disk space.");

  static final ErrorType PLACE_FAILED =
      new ErrorType(
          "PLACE_FAILED",
          ExitCode.UNAVAILABLE,
          "Check that the directory or bucket is reachable and accessible, then retry.");

  static final ErrorType INCOMPLETE =
      new ErrorType(
          "INCOMPLETE",
          ExitCode.UNKNOWN,
          "The facts written so far are kept. Fix the cause, then run the command again.");

  static final ErrorType OUTPUT_LOST =
      new ErrorType(
          "OUTPUT_LOST",
          ExitCode.UNKNOWN,
          "The command succeeded, but its output is missing or incomplete.");

  static final ErrorType TLS_FAILED =
      new ErrorType(
          "TLS_FAILED",
          ExitCode.UNAVAILABLE,
          "Nothing was changed. See docs/operations/tls.md#tls-errors.");

  static final ErrorType NOT_STARTED =
      new ErrorType(
          "NOT_STARTED",
          ExitCode.UNAVAILABLE,
          "Fix the cause that the node's log shows, then run the command again.");

  static final ErrorType PREREQUISITE_MISSING =
      new ErrorType(
          "PREREQUISITE_MISSING",
          ExitCode.USAGE,
          "Install or enable what is missing on this machine, then run the command again.");

  static final ErrorType ETCD_UNAVAILABLE =
      new ErrorType(
          "ETCD_UNAVAILABLE",
          ExitCode.UNAVAILABLE,
          "No file was created. Check the URL, its scheme and the certificates with 'etcdctl"
              + " endpoint health', then run the import again.");

  static final ErrorType ETCD_BUSY =
      new ErrorType(
          "ETCD_BUSY",
          ExitCode.UNAVAILABLE,
          "No file was created. Stop the client that writes this key, then run the import again.");

  /** For one of the store's reasons, with its general advice. */
  static ErrorType of(Reason reason) {
    return new ErrorType(reason.name(), ExitCode.of(reason), Advice.on(reason));
  }

  ErrorType withAdvice(String other) {
    return new ErrorType(reason, exitCode, other);
  }

  ErrorType withExitCode(int other) {
    return new ErrorType(reason, other, advice);
  }
}
