// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Platform;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Printable;
import dev.stele.client.Fact;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a program for each changed key, one run at a time. A queued change is replaced by a newer
 * one of its key, so a slow program skips states but never the last. A full queue blocks the watch.
 *
 * <p>Failed runs are retried in turn, with one backoff for all, so they cannot crowd out new
 * changes.
 */
final class WatchRunner {
  private static final long MAX_QUEUED_BYTES = 16 << 20;

  private static final int CHANGE_OVERHEAD_BYTES = 512;
  private static final int STOP_SECONDS = 10;

  /** A shell's exit code for a program that it cannot find. */
  private static final int NOT_STARTED = 127;

  private static final long MAX_BACKOFF_SECONDS = 30;

  private final Terminal terminal;
  private final List<String> program;
  private final Map<String, Change> queue = new LinkedHashMap<>();
  private final Map<String, Change> failed = new LinkedHashMap<>();
  private long queuedBytes;
  private long failedBytes;
  private long backoffSeconds;
  private long retryAtNanos;
  private boolean hasGivenUp;
  private boolean ended;

  /** {@code fact} is empty for a delete. */
  record Change(String key, long revision, Optional<Fact<byte[]>> fact) {
    long sizeBytes() {
      return CHANGE_OVERHEAD_BYTES + 4L * key.length() + fact.map(it -> it.body().length).orElse(0);
    }
  }

  WatchRunner(Terminal terminal, List<String> program) {
    this.terminal = terminal;
    this.program = program;
  }

  /** Fails now instead of at the first change, which may be days away. */
  void requireProgram() {
    String name = program.get(0);
    if (!terminal.hasProgram(name)) {
      throw CliException.badInput(
          "COMMAND",
          "'" + name + "' is not an executable program; for a shell command, write -- sh -c '…'");
    }
  }

  synchronized void add(Change change) {
    try {
      while (queuedBytes >= MAX_QUEUED_BYTES && !ended) {
        wait();
      }
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
    }
    if (!ended) {
      forgetFailure(change.key());
      // The key keeps its place, so that a busy one cannot starve.
      Change replaced = queue.put(change.key(), change);
      queuedBytes += change.sizeBytes() - (replaced == null ? 0 : replaced.sizeBytes());
      notifyAll();
    }
  }

  /** No more changes follow. */
  synchronized void end() {
    ended = true;
    notifyAll();
  }

  private synchronized @Nullable Change take() throws InterruptedException {
    while (!ended) {
      long nanos = failed.isEmpty() ? Long.MAX_VALUE : retryAtNanos - System.nanoTime();
      if (nanos <= 0) {
        return failed.values().iterator().next();
      }
      if (!queue.isEmpty()) {
        break;
      }
      TimeUnit.NANOSECONDS.timedWait(this, nanos);
    }
    if (queue.isEmpty()) {
      return null;
    }
    Change next = queue.values().iterator().next();
    queue.remove(next.key());
    queuedBytes -= next.sizeBytes();
    notifyAll();
    return next;
  }

  private synchronized boolean forgetFailure(String key) {
    Change old = failed.remove(key);
    failedBytes -= old == null ? 0 : old.sizeBytes();
    return old != null;
  }

  /** Records a failed run. Returns whether the program will run for its key again. */
  private synchronized boolean retryLater(Change change) {
    if (queue.containsKey(change.key())) {
      return true;
    }
    boolean isFirst = failed.isEmpty();
    if (forgetFailure(change.key()) || isFirst) {
      backoffSeconds = isFirst ? 1 : Math.min(2 * backoffSeconds, MAX_BACKOFF_SECONDS);
      retryAtNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(backoffSeconds);
    }
    if (ended || failedBytes >= MAX_QUEUED_BYTES) {
      hasGivenUp = true;
      return false;
    }
    failed.put(change.key(), change);
    failedBytes += change.sizeBytes();
    return true;
  }

  private synchronized boolean isComplete() {
    return failed.isEmpty() && !hasGivenUp;
  }

  /**
   * Runs until {@link #end} and an empty queue. Returns 0 if each key's last run succeeded, or else
   * the exit code of the last failed run.
   */
  int runAll() {
    int result = ExitCode.OK;
    try {
      for (Change change = take(); change != null; change = take()) {
        int code;
        String outcome;
        try {
          code = run(change);
          outcome = " exited with code " + code;
        } catch (IOException notStarted) {
          // A deployment may be replacing the program.
          code = NOT_STARTED;
          outcome = " could not start (" + notStarted.getMessage() + ")";
        }
        if (code == 0) {
          forgetFailure(change.key());
        } else {
          result = code;
          terminal.note(
              Printable.of(
                  program.get(0)
                      + outcome
                      + " for "
                      + change.key()
                      + " at revision "
                      + change.revision()
                      + (retryLater(change) ? "; it will run again" : "; giving up")));
        }
      }
      return isComplete() ? ExitCode.OK : result;
    } catch (InterruptedException stopped) {
      return ExitCode.UNAVAILABLE;
    } finally {
      end();
    }
  }

  private int run(Change change) throws IOException, InterruptedException {
    Process process = start(change);
    try {
      return process.waitFor();
    } catch (InterruptedException stopped) {
      List<ProcessHandle> all =
          Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
      all.forEach(ProcessHandle::destroy);
      if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
        all.forEach(ProcessHandle::destroyForcibly);
      }
      throw stopped;
    }
  }

  private Process start(Change change) throws IOException {
    byte[] value = change.fact().map(FactValues::of).orElse(new byte[0]);
    ProcessBuilder builder = terminal.program(program);
    Map<String, String> variables = builder.environment();
    variables.put("STELE_EVENT_KEY", change.key());
    variables.put("STELE_EVENT_TYPE", change.fact().isPresent() ? "PUT" : "DELETE");
    variables.put("STELE_EVENT_REVISION", Long.toString(change.revision()));
    // A pipe would block this thread if the program did not read it.
    Path input = TemporaryFiles.createFile("stele-value-", "");
    CompletableFuture<?> released = CompletableFuture.completedFuture(null);
    try {
      Process process = builder.redirectInput(Files.write(input, value).toFile()).start();
      // Windows cannot delete a file that a program has open.
      if (Platform.IS_WINDOWS) {
        released = process.onExit();
      }
      return process;
    } finally {
      CompletableFuture<Void> unused = released.thenRun(input.toFile()::delete);
    }
  }
}
