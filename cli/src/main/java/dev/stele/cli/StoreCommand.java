// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.ShellWords;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** A command that sends requests to the cluster. */
public abstract class StoreCommand extends OutputCommand {

  @Mixin private StoreOptions store = new StoreOptions();

  private boolean isStrict;

  final void strict(boolean given) {
    isStrict = given;
  }

  @Override
  public final Integer call() throws Exception {
    prepare();
    try (StoreClient client = open(store)) {
      String held = terminal().environment().getOrDefault(HeldLeases.VARIABLE, "");
      return run(held.isBlank() ? client : HeldLeases.guarding(client, held));
    }
  }

  /** Opens the client that the command uses. */
  protected StoreClient open(StoreOptions options) {
    return options.open(terminal());
  }

  /** Checks the arguments and reads files, before the client connects. */
  protected void prepare() throws Exception {}

  /** Runs the command. Returns its exit code. */
  protected abstract int run(StoreClient client) throws Exception;

  /**
   * Prints a warning, except with JSON output, where scripts parse standard error. With {@code
   * --strict} it fails the command instead, so call it before the first write.
   */
  protected final void warnInText(String text) {
    if (isStrict) {
      throw StrictOption.refusal(text);
    }
    if (!isJson()) {
      note("warning: " + text);
    }
  }

  /** Another command for the same cluster, to paste into a shell. */
  protected final String commandLine(String... words) {
    List<String> all = new ArrayList<>(List.of(words));
    all.addAll(store.given());
    return "stele " + ShellWords.join(all);
  }

  protected final StoreOptions storeOptions() {
    return store;
  }

  /** The request timeout. */
  protected final Duration timeout() {
    return store.timeout();
  }

  /** The name of the cluster that this command talks to; null when it has none. */
  protected final @Nullable String context() {
    return store.target(terminal()).context();
  }

  /**
   * Returns the result, or throws the request's failure. Requests always complete within their
   * timeout.
   */
  protected static <T> T await(CompletableFuture<T> request) throws Exception {
    try {
      return request.get();
    } catch (ExecutionException failure) {
      if (ErrorReport.unwrapped(failure) instanceof Exception cause) {
        throw cause;
      }
      throw failure;
    }
  }
}
