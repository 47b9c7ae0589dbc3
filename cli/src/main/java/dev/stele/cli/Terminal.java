// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.Results;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * What a command has of the world around it.
 *
 * @param out results; buffered, and flushed when a command ends
 * @param err errors and progress
 * @param in what {@code -} reads
 * @param environment variables by name
 * @param directory where relative paths start
 * @param interactive whether a person looks at {@code err}
 * @param stores opens clients
 */
public record Terminal(
    PrintStream out,
    PrintStream err,
    InputStream in,
    Map<String, String> environment,
    Path directory,
    boolean interactive,
    Connector stores) {

  /** Set by the launcher, which can ask the terminal; a JVM since 22 can't tell. */
  private static final String INTERACTIVE = "stele.interactive";

  /** Opens clients of a cluster. */
  @FunctionalInterface
  public interface Connector {
    /**
     * A client; nothing is connected yet.
     *
     * @param endpoints {@code host:port}, split by commas
     * @param timeout of each request
     * @throws IllegalArgumentException when one of the two is out of range
     */
    StoreClient open(String endpoints, Duration timeout);

    /** A client that uses TLS. */
    default StoreClient open(String endpoints, ClientFiles tls, Duration timeout) {
      StoreClientBuilder client = StoreClient.builder();
      tls.to(client);
      return client.endpoints(endpoints).requestTimeout(timeout).build();
    }
  }

  /** This process's own. */
  public static Terminal system() {
    return new Terminal(
        Results.standard(),
        new PrintStream(System.err, true, StandardCharsets.UTF_8),
        System.in,
        System.getenv(),
        Path.of("").toAbsolutePath(),
        Boolean.getBoolean(INTERACTIVE),
        (endpoints, timeout) ->
            StoreClient.builder()
                .endpoints(endpoints)
                .requestTimeout(timeout)
                .shortLived(true)
                .build());
  }

  /** The path, from where the command was called. */
  public Path resolve(Path path) {
    return directory.resolve(path).normalize();
  }

  /** Has a command that runs for long put things in order before its process ends. */
  public static final class ShutdownHook {
    /** How long stopping and writing down may take. */
    private static final long BOUND_SECONDS = 60;

    private ShutdownHook() {}

    /**
     * What is done.
     *
     * @param <E> what it may fail with
     */
    @FunctionalInterface
    public interface Work<E extends Exception> {
      /** Returns soon after an interruption. */
      int run() throws E;
    }

    /** Does it here. A Ctrl-C interrupts it, and the process ends once it has returned. */
    public static <E extends Exception> int run(Work<E> work) throws E {
      Thread worker = Thread.currentThread();
      CountDownLatch done = new CountDownLatch(1);
      Thread ender = new Thread(() -> end(worker, done), "stop");
      Runtime.getRuntime().addShutdownHook(ender);
      try {
        return work.run();
      } finally {
        done.countDown();
        unhook(ender);
      }
    }

    private static void end(Thread worker, CountDownLatch done) {
      worker.interrupt();
      try {
        if (!done.await(BOUND_SECONDS, TimeUnit.SECONDS)) {
          System.err.println("stele: shutdown did not finish within " + BOUND_SECONDS + " s");
        }
      } catch (InterruptedException hurried) {
        Thread.currentThread().interrupt();
      }
    }

    private static void unhook(Thread ender) {
      try {
        Runtime.getRuntime().removeShutdownHook(ender);
      } catch (IllegalStateException ending) {
        // The process is about to end, and waits for no more than this.
        Thread.interrupted();
      }
    }
  }
}
