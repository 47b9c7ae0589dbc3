// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A failure that the CLI itself detects. */
public final class CliException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final ErrorType type;
  private final @Nullable String field;

  /**
   * Fails the command; nothing has changed.
   *
   * @param message what is wrong, for the user
   * @param field the invalid part of the input, if any
   */
  public CliException(Reason reason, String message, @Nullable String field) {
    this(ErrorType.of(reason), message, field);
  }

  CliException(ErrorType type, String message, @Nullable String field) {
    super(message, null, false, false);
    this.type = type;
    this.field = field;
  }

  /** Invalid input, in {@code field}. */
  public static CliException badInput(String field, String message) {
    return new CliException(Reason.INVALID_FIELD, message, field);
  }

  /** The cluster did not serve the command in time. */
  public static CliException unavailable(String message) {
    return new CliException(Reason.NO_QUORUM, message, null);
  }

  /**
   * A file can't be read or written, because of the disk or its permissions. The message says
   * which.
   */
  public static CliException file(Path path, IOException failure) {
    return new CliException(ErrorType.FILE_FAILED, FileProblem.of(path, failure), null);
  }

  /** An operation on a snapshot location failed. */
  public static CliException place(String message) {
    return new CliException(ErrorType.PLACE_FAILED, message, null);
  }

  /** A multi-step command completed only some of its steps. */
  public static CliException incomplete(String message) {
    return new CliException(ErrorType.INCOMPLETE, message, null);
  }

  /** A node that the command started exited, or did not become ready. */
  public static CliException notStarted(String message) {
    return new CliException(ErrorType.NOT_STARTED, message, null);
  }

  /** This machine lacks a program or a feature that the command needs. */
  public static CliException prerequisiteMissing(String message) {
    return new CliException(ErrorType.PREREQUISITE_MISSING, message, null);
  }

  /** A TLS handshake failed. */
  public static CliException tlsFailed(String message) {
    return new CliException(ErrorType.TLS_FAILED, message, null);
  }

  /** The etcd that is being imported does not answer. */
  public static CliException etcdUnavailable(String message) {
    return new CliException(ErrorType.ETCD_UNAVAILABLE, message, null);
  }

  /** The clients of the etcd that is being imported did not stop writing in time. */
  public static CliException etcdBusy(String message) {
    return new CliException(ErrorType.ETCD_BUSY, message, null);
  }

  /** A local file prevents the command from running now. Exits with code 3, so callers retry. */
  public static CliException fileUnavailable(String message) {
    return new CliException(ErrorType.FILE_FAILED, message, null)
        .withExitCode(ExitCode.UNAVAILABLE);
  }

  /** Replaces the reason's usual advice, for a cause that it does not fit. */
  public CliException withAdvice(String advice) {
    return new CliException(type.withAdvice(advice), String.valueOf(getMessage()), field);
  }

  /** Replaces the reason's usual exit code. */
  public CliException withExitCode(int code) {
    return new CliException(type.withExitCode(code), String.valueOf(getMessage()), field);
  }

  static CliException outputLost(String why) {
    return new CliException(ErrorType.OUTPUT_LOST, "cannot write to standard output: " + why, null);
  }

  ErrorType type() {
    return type;
  }

  Optional<String> field() {
    return Optional.ofNullable(field);
  }
}
