// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputFormat;
import dev.stele.cli.output.Printable;
import dev.stele.cli.output.Results;
import dev.stele.cli.output.Secrets;
import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.server.boot.DataDirectoryException;
import dev.stele.server.boot.StartException;
import dev.stele.server.boot.config.ConfigException;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.snapshot.SnapshotException;
import dev.stele.tls.CertificateProblem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** Reports a failed command on standard error, with advice. */
final class ErrorReport {
  private static final ErrorType INVALID_CONFIG =
      ErrorType.of(Reason.INVALID_FIELD)
          .withAdvice("Nothing was changed. See docs/reference/configuration.md.");
  private static final ErrorType INVALID_SNAPSHOT =
      ErrorType.of(Reason.INVALID_FIELD)
          .withAdvice("Use another snapshot. 'stele snapshot verify FILE' checks one.");
  private static final ErrorType ENCRYPTED_SNAPSHOT =
      ErrorType.of(Reason.INVALID_FIELD)
          .withAdvice("Nothing was changed. See docs/operations/encrypted-backups.md.");
  private static final ErrorType COMPRESSED_SNAPSHOT =
      ErrorType.of(Reason.INVALID_FIELD).withAdvice("Nothing was changed. Keep the file.");
  private static final ErrorType INTERNAL_ERROR =
      ErrorType.of(Reason.OUTCOME_UNKNOWN)
          .withAdvice(
              "This is a bug in Stele. If the command writes, read to find out whether it did.");

  private final Terminal terminal;
  private final List<String> arguments;
  private final Suggester suggester;

  /** For the command with these arguments. */
  ErrorReport(Terminal terminal, List<String> arguments) {
    this(terminal, arguments, (reason, message) -> Optional.empty());
  }

  ErrorReport(Terminal terminal, List<String> arguments, Suggester suggester) {
    this.suggester = suggester;
    this.terminal = terminal;
    this.arguments = arguments;
  }

  /**
   * The final exit code of a command that returned {@code code}, once its output is written. The
   * command may have succeeded although its output was lost.
   */
  int afterOutput(int code) {
    Optional<String> lost = Results.lost(terminal.out());
    return lost.isPresent() && code == ExitCode.OK
        ? report(CliException.outputLost(lost.get()))
        : code;
  }

  /** Reports the failure and returns its exit code. */
  int report(Throwable thrown) {
    Throwable failure = unwrapped(thrown);
    if (failure instanceof SteleException refused) {
      return report(
          refused instanceof UnavailableException && CertificateProblem.explain(refused).isPresent()
              ? ErrorType.TLS_FAILED
              : ErrorType.of(refused.reason()),
          refused.getMessage(),
          refused.field().orElse(null),
          refused.errorCause().orElse(null),
          refused.mayHaveHappened());
    }
    if (failure instanceof CliException own) {
      boolean happened = own.type().exitCode() == ExitCode.UNKNOWN;
      String message = String.valueOf(own.getMessage());
      return report(own.type(), message, own.field().orElse(null), happened);
    }
    if (failure instanceof ConfigException config) {
      String message = String.valueOf(config.getMessage());
      String key = config.problems().get(0).keys().get(0);
      return report(INVALID_CONFIG, message, key, false);
    }
    if (failure instanceof StartException start) {
      return notStarted(start);
    }
    if (failure instanceof SnapshotException locked
        && locked.problem() == SnapshotException.Problem.ENCRYPTED) {
      return report(ENCRYPTED_SNAPSHOT, causes(locked), null, false);
    }
    if (failure instanceof SnapshotException packed
        && packed.problem() == SnapshotException.Problem.COMPRESSED) {
      return report(COMPRESSED_SNAPSHOT, causes(packed), null, false);
    }
    if (failure instanceof SnapshotException
        || failure instanceof RestoreException
        || failure instanceof CertificateProblem) {
      String message =
          failure instanceof CertificateProblem ? failure.getMessage() : causes(failure);
      ErrorType type =
          failure instanceof SnapshotException
              ? INVALID_SNAPSHOT
              : ErrorType.of(Reason.INVALID_FIELD);
      return report(type, String.valueOf(message), null, false);
    }
    if (failure instanceof IOException || failure instanceof UncheckedIOException) {
      IOException file =
          failure instanceof UncheckedIOException wrapped
              ? wrapped.getCause()
              : (IOException) failure;
      return report(ErrorType.FILE_FAILED, FileProblem.of(file), null, false);
    }
    failure.printStackTrace(terminal.err());
    String message = "internal error: " + failure;
    return report(INTERNAL_ERROR, message, null, true);
  }

  /** The node did not start. Its message says what to do, so no advice follows. */
  private int notStarted(StartException failure) {
    String message = redacted(String.valueOf(failure.getMessage()));
    if (isJson()) {
      boolean data = failure instanceof DataDirectoryException;
      ObjectNode error =
          Json.object()
              .put("reason", data ? Reason.INVALID_FIELD.name() : ErrorType.NOT_STARTED.reason())
              .put("message", message);
      if (data) {
        error.put("field", "node.data-dir");
      }
      terminal.err().println(Json.write(error.put("mayHaveHappened", false)));
    } else {
      terminal.err().println("stele: " + Printable.lines(message));
    }
    terminal.err().flush();
    return failure.exitCode();
  }

  private String redacted(String message) {
    return Secrets.redact(message, arguments, terminal.environment(), terminal.directory());
  }

  private boolean isJson() {
    return OutputFormat.askedBy(arguments) == OutputFormat.JSON;
  }

  static Throwable unwrapped(Throwable thrown) {
    Throwable cause = thrown.getCause();
    boolean wrapper = thrown instanceof CompletionException || thrown instanceof ExecutionException;
    return wrapper && cause != null ? unwrapped(cause) : thrown;
  }

  private static String causes(Throwable failure) {
    StringBuilder text = new StringBuilder(String.valueOf(failure.getMessage()));
    for (Throwable cause = failure.getCause(); cause != null; cause = cause.getCause()) {
      text.append(": ").append(cause.getMessage());
    }
    return text.toString();
  }

  /** Whether the arguments are at fault, and the error has no advice of its own. */
  private static boolean isMistake(ErrorType type) {
    return type.equals(ErrorType.of(Reason.INVALID_FIELD))
        || type.equals(ErrorType.of(Reason.UNKNOWN_KIND));
  }

  private String advice(Suggester.Suggestion suggestion) {
    String note = ("Nothing was changed. " + suggestion.note()).strip();
    return Printable.of(redacted(note)) + "\n       Try: " + redacted(suggestion.line());
  }

  /** More specific advice replaces the general advice for one of the store's reasons. */
  private String advice(ErrorType type, @Nullable ErrorCause cause, @Nullable String field) {
    return Arrays.stream(Reason.values())
        .filter(reason -> type.equals(ErrorType.of(reason)))
        .findAny()
        .map(reason -> Advice.after(arguments, reason, cause, field))
        .orElse(type.advice());
  }

  private int report(ErrorType type, String full, @Nullable String field, boolean mayHaveHappened) {
    return report(type, full, field, null, mayHaveHappened);
  }

  private int report(
      ErrorType type,
      String full,
      @Nullable String field,
      @Nullable ErrorCause cause,
      boolean mayHaveHappened) {
    Optional<Suggester.Suggestion> suggestion =
        isMistake(type) ? suggester.after(type.reason(), full) : Optional.empty();
    // A guess by spelling, or the store's general advice, would contradict the suggestion.
    String message =
        redacted(
            suggestion.isEmpty() || isJson()
                ? full
                : full.replaceFirst("; (did you mean .*\\?|`stele kind set .*)", ""));
    if (isJson()) {
      ObjectNode error = Json.object().put("reason", type.reason()).put("message", message);
      if (field != null) {
        error.put("field", field);
      }
      error.put("mayHaveHappened", mayHaveHappened);
      suggestion.ifPresent(it -> error.put("suggestion", redacted(it.line())));
      terminal.err().println(Json.write(error));
    } else {
      String where = field == null || message.contains(field) ? "" : field + ": ";
      terminal.err().println("stele: " + type.reason() + ": " + where + Printable.lines(message));
      terminal
          .err()
          .println(
              "       " + suggestion.map(this::advice).orElseGet(() -> advice(type, cause, field)));
    }
    terminal.err().flush();
    return type.exitCode();
  }
}
