// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.stele.cli.ClientFiles.TlsOptions;
import dev.stele.cli.Contexts.Target;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** A command that asks the cluster. */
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

  /** Takes the arguments that it knows, for commands that are read without picocli. */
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

  /** How long a request may take. */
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
   * The result, or what the request failed with. Requests end by themselves within their timeout.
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

  /** How a command reaches the cluster. */
  public static final class StoreOptions {
    /** Where a local cluster of three is. */
    public static final String DEFAULT_ENDPOINTS = "127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420";

    /** The longest that a request may take. */
    public static final Duration TIMEOUT_MAX = Duration.ofSeconds(60);

    @Option(
        names = "--endpoints",
        paramLabel = "HOST:PORT,…",
        description =
            "The nodes to connect to (default: STELE_ENDPOINTS, then the current context,"
                + " then "
                + DEFAULT_ENDPOINTS
                + ").")
    private @Nullable String endpoints;

    @Option(
        names = "--context",
        paramLabel = "NAME",
        description =
            "The context to connect to; see 'stele context' (default: " + Contexts.VARIABLE + ").")
    private @Nullable String context;

    @Mixin private TlsOptions tls = new TlsOptions();

    @Option(
        names = "--timeout",
        paramLabel = "DURATION",
        defaultValue = "5s",
        description = "The request timeout, including retries; up to 60s (default: 5s).")
    private Duration timeout = Duration.ofSeconds(5);

    private void take(PlainArguments given) {
      endpoints = given.value("--endpoints");
      context = given.value("--context");
      tls.take(given);
      String limit = given.value("--timeout");
      if (limit != null) {
        try {
          timeout = Durations.parse(limit);
        } catch (IllegalArgumentException otherForm) {
          given.only(false);
        }
      }
    }

    /** Opens a client. */
    public StoreClient open(Terminal terminal) {
      return open(terminal, target(terminal));
    }

    /**
     * Opens a client of the cluster that {@code option} chooses. Only {@code --endpoints} may be
     * given beside it.
     */
    public StoreClient openInstead(Terminal terminal, String option, Target target) {
      if (context != null || tls.files(terminal).isPresent()) {
        throw CliException.badInput(option, "cannot be combined with --context, --ca or --cert");
      }
      return open(
          terminal, endpoints == null ? target : new Target(endpoints, null, option, target.tls()));
    }

    private StoreClient open(Terminal terminal, Target target) {
      try {
        return target.tls().isEmpty()
            ? terminal.stores().open(target.endpoints(), timeout)
            : terminal
                .stores()
                .open(target.endpoints(), target.tls().get().withoutPipes(terminal), timeout);
      } catch (IllegalArgumentException outOfRange) {
        String message = String.valueOf(outOfRange.getMessage());
        throw CliException.badInput(
            message.contains("imeout") ? "--timeout" : "--endpoints", message);
      }
    }

    /** How long a request may take. */
    Duration timeout() {
      return timeout;
    }

    /** The cluster that commands with these options talk to. */
    public Target target(Terminal terminal) {
      return Target.of(terminal, endpoints, context, tls.files(terminal));
    }
  }
}
