// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.Terminal;
import dev.stele.client.StoreClient;
import dev.stele.tls.TlsFiles;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/** Runs commands in this process, and lets a test act between their requests. */
record RevertCli(String endpoint, Path directory) {
  static final Duration MAX_WAIT = Duration.ofSeconds(60);

  StoreClient connect() {
    return StoreClient.builder().endpoints(endpoint).requestTimeout(MAX_WAIT).build();
  }

  StoreClient connect(TlsFiles files) {
    return StoreClient.builder()
        .endpoints(endpoint)
        .requestTimeout(MAX_WAIT)
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .build();
  }

  Result run(InputStream in, String line, Runnable beforeRequest) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            new PrintStream(out, true, UTF_8),
            new PrintStream(err, true, UTF_8),
            in,
            Map.of("STELE_ENDPOINTS", endpoint, "TZ", "Asia/Tokyo"),
            directory,
            false,
            (endpoints, timeout) -> observed(beforeRequest));
    String[] words = (line + " --timeout 60s").replace("'", "").split(" ", -1);
    return new Result(Cli.run(terminal, words), out.toString(UTF_8), err.toString(UTF_8));
  }

  /** Runs {@code action} once, before the first request at which {@code condition} holds. */
  Result runWith(String line, BooleanSupplier condition, Runnable action) {
    AtomicBoolean done = new AtomicBoolean();
    return run(
        InputStream.nullInputStream(),
        line,
        () -> {
          if (!done.get() && condition.getAsBoolean()) {
            done.set(true);
            action.run();
          }
        });
  }

  Result run(String line) {
    return run(InputStream.nullInputStream(), line, () -> {});
  }

  private StoreClient observed(Runnable beforeRequest) {
    StoreClient real = connect();
    return (StoreClient)
        Proxy.newProxyInstance(
            StoreClient.class.getClassLoader(),
            new Class<?>[] {StoreClient.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("facts")) {
                beforeRequest.run();
              }
              try {
                return method.invoke(real, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  /** The arguments of the command that is printed after {@code label}. */
  static String printed(String output, String label) {
    assertThat(output).contains(label + ": stele ");
    return output.split(label + ": stele ", -1)[1].lines().findFirst().orElseThrow();
  }
}
