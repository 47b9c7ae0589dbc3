// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * A shell that cleans up after this process exits, however it exits. It resumes stopped processes,
 * waits until all processes are gone (they exit with this one), and deletes the directory.
 * Thread-safe.
 */
final class CleanupShell implements Supervisor {
  private static final String SCRIPT =
      """
      trap '' INT TERM HUP
      all=
      while read -r word pid; do
        case $word in
          mind) all="$all $pid" ;;
          *) kill -s "$word" "$pid"; echo "$word" ;;
        esac
      done
      for pid in $all; do kill -s CONT "$pid" 2>/dev/null; done
      tries=0
      for pid in $all; do
        while kill -0 "$pid" 2>/dev/null && [ "$tries" -lt 300 ]; do
          sleep 0.1
          tries=$((tries + 1))
        done
      done
      rm -rf -- "$1"
      """;

  private final Process shell;
  private final Writer orders;
  private final BufferedReader answers;

  /** Cleans up this directory. */
  CleanupShell(Path folder) throws IOException {
    shell = new ProcessBuilder("sh", "-c", SCRIPT, "sh", folder.toString()).start();
    orders = shell.outputWriter(StandardCharsets.UTF_8);
    answers = shell.inputReader(StandardCharsets.UTF_8);
  }

  @Override
  public synchronized void mind(long pid) throws IOException {
    say("mind", pid);
  }

  @Override
  public String endpointsFor(String controller, String nodes) {
    return nodes;
  }

  @Override
  public String fault() {
    return "suspended with SIGSTOP";
  }

  @Override
  public synchronized void stop(String controller, long pid) throws IOException {
    say("STOP", pid);
    answers.readLine();
  }

  @Override
  public synchronized void wake(String controller, long pid) throws IOException {
    say("CONT", pid);
    answers.readLine();
  }

  private void say(String word, long pid) throws IOException {
    orders.write(word + " " + pid + "\n");
    orders.flush();
  }

  /** Returns when the cleanup is complete. */
  @Override
  public void close() throws IOException {
    orders.close();
    shell.onExit().join();
  }
}
