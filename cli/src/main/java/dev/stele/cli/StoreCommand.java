// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** A command that sends requests to the cluster. */
public abstract class StoreCommand implements Callable<Integer> {
  private final Terminal terminal;

  @Mixin private OutputOption output = new OutputOption();

  @Mixin private StoreOptions store = new StoreOptions();

  protected StoreCommand(Terminal terminal) {
    this.terminal = terminal;
  }

  @Override
  public final Integer call() throws Exception {
    prepare();
    try (StoreClient client = open(store)) {
      return run(client);
    }
  }

  /** Opens the client that the command uses. */
  protected StoreClient open(StoreOptions options) {
    return options.open(terminal);
  }

  /** Consumes the arguments that it recognizes, for commands that are parsed without picocli. */
  protected void take(PlainArguments given) {
    output.take(given);
    store.take(given);
  }

  /** Checks the arguments and reads files, before the client connects. */
  protected void prepare() throws Exception {}

  /** Runs the command. Returns its exit code. */
  protected abstract int run(StoreClient client) throws Exception;

  protected final Terminal terminal() {
    return terminal;
  }

  /** The request timeout. */
  protected final Duration timeout() {
    return store.timeout();
  }

  /** The name of the cluster that this command talks to; null when it has none. */
  protected final @Nullable String context() {
    return store.target(terminal).context();
  }

  protected final boolean isJson() {
    return output.isJson();
  }

  /** One line on standard output. */
  protected final void print(String line) {
    terminal.out().println(line);
  }

  /** One JSON document on standard output. */
  protected final void print(JsonNode document) {
    print(Json.write(document));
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
