// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.Terminal;
import dev.stele.client.StoreClient;
import dev.stele.tls.TlsFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Runs commands in this process as one caller, over one connection. */
public final class CliUser implements AutoCloseable {
  final StoreClient store;
  final Map<String, String> environment = new HashMap<>();
  private final Path directory;

  CliUser(String endpoint, TlsFiles caller, Path directory) {
    this.store = new RevertCli(endpoint, directory).connect(caller);
    this.directory = directory;
    environment.put("HOME", directory.toString());
    environment.put("STELE_ENDPOINTS", endpoint);
  }

  /** Standard input and output have one character for each byte. */
  Result piped(String in, String... args) {
    return piped(in, new ByteArrayOutputStream(), args);
  }

  /** The same, where standard error can be read meanwhile. */
  Result piped(String in, ByteArrayOutputStream err, String... args) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            new PrintStream(out, true, UTF_8),
            new PrintStream(err, true, UTF_8),
            new ByteArrayInputStream(in.getBytes(ISO_8859_1)),
            environment,
            directory,
            false,
            (endpoints, timeout) -> unclosable(store));
    return new Result(Cli.run(terminal, args), out.toString(ISO_8859_1), err.toString(UTF_8));
  }

  Result run(String... args) {
    return piped("", args);
  }

  String ok(String... args) {
    return okWith("", args);
  }

  String okWith(String in, String... args) {
    Result result = piped(in, args);
    assertThat(result.code()).as("%s: %s", List.of(args), result.err()).isZero();
    return result.out();
  }

  /** Splits a line as a shell would, if it has only single quotes. */
  public static String[] words(String line) {
    return Pattern.compile("'[^']*'|\\S+")
        .matcher(line)
        .results()
        .map(word -> word.group().replace("'", ""))
        .toArray(String[]::new);
  }

  public static StoreClient unclosable(StoreClient store) {
    return (StoreClient)
        Proxy.newProxyInstance(
            StoreClient.class.getClassLoader(),
            new Class<?>[] {StoreClient.class},
            (proxy, method, arguments) -> {
              try {
                return method.getName().equals("close") ? null : method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  @Override
  public void close() {
    store.close();
  }
}
