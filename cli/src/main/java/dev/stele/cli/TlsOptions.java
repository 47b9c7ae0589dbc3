// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static dev.stele.cli.ClientFileArguments.CA;
import static dev.stele.cli.ClientFileArguments.given;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of commands that use TLS. */
public final class TlsOptions {
  private static final String[] NAMES = {"--ca", "--cert", "--cert-key"};

  @Option(
      names = "--ca",
      paramLabel = "FILE",
      description = "Use TLS, and trust the CA certificates in this file (variable: STELE_CA).")
  private @Nullable String ca;

  @Option(
      names = "--cert",
      paramLabel = "FILE",
      description = "The client certificate (variable: STELE_CERT).")
  private @Nullable String cert;

  @Option(
      names = "--cert-key",
      paramLabel = "FILE",
      description =
          "The certificate's private key (variable: STELE_KEY; default: NAME.key next"
              + " to NAME.crt).")
  private @Nullable String key;

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      description =
          "Authenticate with the access token or JWT in this file; requires TLS"
              + " (variable: STELE_TOKEN_FILE).")
  private @Nullable String token;

  /** The files that the options name. */
  Optional<ClientFiles> files(Terminal terminal) {
    return files(terminal, null);
  }

  /** The same, where a command has a shorter name for the option of the key. */
  public Optional<ClientFiles> files(Terminal terminal, @Nullable String shortKey) {
    boolean hasCredentials = cert != null || token != null;
    // Credentials for another caller still refer to the same cluster.
    String authorities = ca == null && hasCredentials ? given(terminal.environment(), CA) : ca;
    return ClientFileArguments.of(
        terminal, NAMES, authorities, cert, key == null ? shortKey : key, token);
  }

  /**
   * The same for several clients: files that can be read repeatedly, even if pipes were given.
   *
   * @param orVariables whether the environment variables apply if no option is given
   */
  public Optional<ClientFiles> reusableFiles(Terminal terminal, boolean orVariables) {
    return files(terminal)
        .or(() -> orVariables ? ClientFileArguments.ofVariables(terminal) : Optional.empty())
        .map(files -> ClientFileArguments.withoutPipes(files, terminal));
  }

  /** The options that were given. */
  List<String> arguments() {
    return Stream.of(
            option("--ca", ca),
            option("--cert", cert),
            option("--cert-key", key),
            option("--token-file", token))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<String> option(String name, @Nullable String value) {
    return Optional.ofNullable(value).map(given -> name + "=" + given);
  }
}
