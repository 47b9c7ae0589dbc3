// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.StoreClientBuilder;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The files with which a client uses TLS, and shows who it is.
 *
 * @param authorities certificates of the cluster's authorities
 * @param certificate the client's own; null for a client without a name
 * @param key of that certificate
 * @param token a file with a token, which counts more than the certificate; null without one
 */
public record ClientFiles(
    Path authorities, @Nullable Path certificate, @Nullable Path key, @Nullable Path token) {
  private static final String CA = "STELE_CA";
  private static final String CERT = "STELE_CERT";
  private static final String KEY = "STELE_KEY";
  private static final String TOKEN = "STELE_TOKEN_FILE";

  /** Puts them together; empty when none is given. */
  static Optional<ClientFiles> of(
      Terminal terminal,
      String[] names,
      @Nullable String ca,
      @Nullable String cert,
      @Nullable String key,
      @Nullable String token) {
    if (ca == null && cert == null && key == null && token == null) {
      return Optional.empty();
    }
    if (ca == null) {
      throw CliException.badInput(
          names[0], names[0] + " is required: the cluster's CA certificate");
    }
    if (cert == null && key != null) {
      throw CliException.badInput(
          names[1], names[1] + " is required: the certificate that belongs to the key");
    }
    Path certificate = cert == null ? null : FileArguments.resolveInput(terminal, Path.of(cert));
    Path ownKey =
        key == null
            ? beside(terminal, certificate)
            : FileArguments.resolveInput(terminal, Path.of(key));
    Path ownToken = token == null ? null : FileArguments.resolveInput(terminal, Path.of(token));
    return Optional.of(
        new ClientFiles(
            FileArguments.resolveInput(terminal, Path.of(ca)), certificate, ownKey, ownToken));
  }

  /** Where 'stele cert' puts the key of a certificate. A pipe has to deliver both. */
  private static @Nullable Path beside(Terminal terminal, @Nullable Path certificate) {
    if (certificate == null || FileArguments.isPiped(terminal, certificate)) {
      return certificate;
    }
    String name = certificate.getFileName().toString();
    int dot = name.lastIndexOf('.');
    return certificate.resolveSibling((dot < 0 ? name : name.substring(0, dot)) + ".key");
  }

  /** What the variables say. */
  static Optional<ClientFiles> ofVariables(Terminal terminal) {
    Map<String, String> all = terminal.environment();
    return of(
        terminal,
        new String[] {CA, CERT, KEY},
        given(all, CA),
        given(all, CERT),
        given(all, KEY),
        given(all, TOKEN));
  }

  private static @Nullable String given(Map<String, String> all, String name) {
    String text = all.getOrDefault(name, "");
    return text.isBlank() ? null : text;
  }

  /** Whether one of them is a pipe, which can be read only once. */
  public boolean hasPipe(Terminal terminal) {
    return Stream.of(authorities, certificate, key, token)
        .anyMatch(file -> file != null && FileArguments.isPiped(terminal, file));
  }

  /** The same with a copy in place of each pipe, since a client reads its files repeatedly. */
  ClientFiles withoutPipes(Terminal terminal) {
    Map<Path, Path> copies = new HashMap<>();
    return new ClientFiles(
        copy(terminal, "--ca", authorities, copies),
        certificate == null ? null : copy(terminal, "--cert", certificate, copies),
        key == null ? null : copy(terminal, "--cert-key", key, copies),
        token == null ? null : copy(terminal, "--token-file", token, copies));
  }

  private static Path copy(Terminal terminal, String option, Path file, Map<Path, Path> copies) {
    if (!FileArguments.isPiped(terminal, file)) {
      return file;
    }
    Path copy =
        copies.computeIfAbsent(
            file,
            pipe -> FileArguments.readable(terminal, option, pipe, FileArguments.SMALL_BYTES));
    if (copy.toFile().length() == 0) {
      throw CliException.badInput(
          option, file + " is empty, or was already read for another argument");
    }
    return copy;
  }

  /** Makes the client use them. */
  void to(StoreClientBuilder client) {
    try {
      if (certificate == null || key == null) {
        client.tls(authorities);
      } else {
        client.tls(authorities, certificate, key);
      }
    } catch (IllegalArgumentException unusable) {
      throw CliException.badInput("--ca", String.valueOf(unusable.getMessage()));
    }
    try {
      if (token != null) {
        client.tokenFile(token);
      }
    } catch (IllegalArgumentException unusable) {
      throw CliException.badInput("--token-file", String.valueOf(unusable.getMessage()));
    }
  }

  /** The options of commands that use TLS. */
  public static final class TlsOptions {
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

    /** What they say. */
    Optional<ClientFiles> files(Terminal terminal) {
      return files(terminal, null);
    }

    /** The same, where a command has a shorter name for the option of the key. */
    public Optional<ClientFiles> files(Terminal terminal, @Nullable String shortKey) {
      boolean showsWho = cert != null || token != null;
      // Whoever names another caller means the same cluster.
      String authorities = ca == null && showsWho ? given(terminal.environment(), CA) : ca;
      return ClientFiles.of(
          terminal, NAMES, authorities, cert, key == null ? shortKey : key, token);
    }

    void take(PlainArguments given) {
      ca = given.value("--ca");
      cert = given.value("--cert");
      key = given.value("--cert-key");
      token = given.value("--token-file");
    }
  }
}
