// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.ExitCode.Advice;
import dev.stele.cli.ExitCode.Ending;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption.OutputFormat;
import dev.stele.cli.output.Results;
import dev.stele.cli.output.Table.Printable;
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
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** A command that ends without success, for a reason that the command line itself found. */
public final class CliException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final Ending ending;
  private final @Nullable String field;

  /**
   * Ends the command; nothing has happened.
   *
   * @param message what is wrong, for people
   * @param field what of the input is at fault, if something is
   */
  public CliException(Reason reason, String message, @Nullable String field) {
    this(Ending.of(reason), message, field);
  }

  CliException(Ending ending, String message, @Nullable String field) {
    super(message, null, false, false);
    this.ending = ending;
    this.field = field;
  }

  /** Input that can't be used; {@code field} says where. */
  public static CliException badInput(String field, String message) {
    return new CliException(Reason.INVALID_FIELD, message, field);
  }

  /** Something that should be there is not, or does not answer. */
  public static CliException unavailable(String message) {
    return new CliException(Reason.NO_QUORUM, message, null);
  }

  /**
   * A file can't be read or written, because of the disk or its permissions. The message says
   * which.
   */
  public static CliException file(Path path, IOException failure) {
    return new CliException(Ending.FILE_FAILED, FileProblem.of(path, failure), null);
  }

  /** A place for snapshots does not do what it is asked to. */
  public static CliException place(String message) {
    return new CliException(Ending.PLACE_FAILED, message, null);
  }

  /** A command of several steps has done some of them. */
  public static CliException incomplete(String message) {
    return new CliException(Ending.INCOMPLETE, message, null);
  }

  static CliException outputLost(String why) {
    return new CliException(Ending.OUTPUT_LOST, "can't write standard output: " + why, null);
  }

  Ending ending() {
    return ending;
  }

  Optional<String> field() {
    return Optional.ofNullable(field);
  }

  /** Says on standard error why a command did not succeed, and what to do about it. */
  static final class ErrorReport {
    private final Terminal terminal;
    private final List<String> arguments;

    /** Of the command with these arguments. */
    ErrorReport(Terminal terminal, List<String> arguments) {
      this.terminal = terminal;
      this.arguments = arguments;
    }

    /**
     * The exit code of a command that has ended with {@code code}, once its output is written. It
     * may have done what it was asked for, and nobody was told.
     */
    int afterOutput(int code) {
      Optional<String> lost = Results.lost(terminal.out());
      return lost.isPresent() && code == ExitCode.OK ? report(outputLost(lost.get())) : code;
    }

    /** Reports the failure and gives the exit code for it. */
    int report(Throwable thrown) {
      Throwable failure = unwrapped(thrown);
      if (failure instanceof SteleException refused) {
        return report(
            refused instanceof UnavailableException
                    && CertificateProblem.explain(refused).isPresent()
                ? Ending.TLS_FAILED
                : Ending.of(refused.reason()),
            refused.getMessage(),
            refused.field().orElse(null),
            refused.mayHaveHappened());
      }
      if (failure instanceof CliException own) {
        boolean happened = own.ending().exitCode() == ExitCode.UNKNOWN;
        String message = String.valueOf(own.getMessage());
        return report(own.ending(), message, own.field().orElse(null), happened);
      }
      if (failure instanceof ConfigException config) {
        String message = String.valueOf(config.getMessage());
        String key = config.problems().get(0).keys().get(0);
        return report(Ending.of(Reason.INVALID_FIELD), message, key, false);
      }
      if (failure instanceof StartException start) {
        return notStarted(start);
      }
      if (failure instanceof SnapshotException
          || failure instanceof RestoreException
          || failure instanceof CertificateProblem) {
        String message =
            failure instanceof CertificateProblem ? failure.getMessage() : causes(failure);
        return report(Ending.of(Reason.INVALID_FIELD), String.valueOf(message), null, false);
      }
      if (failure instanceof IOException || failure instanceof UncheckedIOException) {
        IOException file =
            failure instanceof UncheckedIOException wrapped
                ? wrapped.getCause()
                : (IOException) failure;
        return report(Ending.FILE_FAILED, FileProblem.of(file), null, false);
      }
      failure.printStackTrace(terminal.err());
      String message = "a fault of this program: " + failure;
      return report(Ending.of(Reason.OUTCOME_UNKNOWN), message, null, true);
    }

    /** The node did not start. Its message says what to do, so no advice follows. */
    private int notStarted(StartException failure) {
      String message = String.valueOf(failure.getMessage());
      if (isJson()) {
        boolean data = failure instanceof DataDirectoryException;
        ObjectNode error =
            Json.object()
                .put("reason", data ? Reason.INVALID_FIELD.name() : "NOT_STARTED")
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

    private boolean isJson() {
      return OutputFormat.askedBy(arguments) == OutputFormat.JSON;
    }

    static Throwable unwrapped(Throwable thrown) {
      Throwable cause = thrown.getCause();
      boolean wrapper =
          thrown instanceof CompletionException || thrown instanceof ExecutionException;
      return wrapper && cause != null ? unwrapped(cause) : thrown;
    }

    private static String causes(Throwable failure) {
      StringBuilder text = new StringBuilder(String.valueOf(failure.getMessage()));
      for (Throwable cause = failure.getCause(); cause != null; cause = cause.getCause()) {
        text.append(": ").append(cause.getMessage());
      }
      return text.toString();
    }

    private String advice(Ending ending, String message) {
      if (ending.reason().equals(Reason.FORBIDDEN.name())) {
        // No grant helps in these cases.
        if (message.contains(" is denied")) {
          return Advice.DENIED;
        }
        if (message.startsWith("anonymous ")) {
          return Advice.on(Reason.UNAUTHENTICATED);
        }
      }
      return Advice.after(arguments, ending.advice());
    }

    private int report(
        Ending ending, String message, @Nullable String field, boolean mayHaveHappened) {
      if (isJson()) {
        ObjectNode error = Json.object().put("reason", ending.reason()).put("message", message);
        if (field != null) {
          error.put("field", field);
        }
        terminal.err().println(Json.write(error.put("mayHaveHappened", mayHaveHappened)));
      } else {
        String where = field == null || message.contains(field) ? "" : field + ": ";
        terminal
            .err()
            .println("stele: " + ending.reason() + ": " + where + Printable.lines(message));
        terminal.err().println("       " + advice(ending, message));
      }
      terminal.err().flush();
      return ending.exitCode();
    }
  }
}
