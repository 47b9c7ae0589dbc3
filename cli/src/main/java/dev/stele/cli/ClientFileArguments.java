// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Resolves the TLS options and variables into {@link ClientFiles}. */
public final class ClientFileArguments {
  public static final String CA = "STELE_CA";

  public static final String CERT = "STELE_CERT";

  private static final String KEY = "STELE_KEY";

  private static final String TOKEN = "STELE_TOKEN_FILE";

  private ClientFileArguments() {}

  /** Combines the options; empty if none is given. */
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

  /** Where 'stele cert' puts a certificate's key. A pipe must deliver both certificate and key. */
  private static @Nullable Path beside(Terminal terminal, @Nullable Path certificate) {
    if (certificate == null || FileArguments.isPiped(terminal, certificate)) {
      return certificate;
    }
    String name = certificate.getFileName().toString();
    int dot = name.lastIndexOf('.');
    return certificate.resolveSibling((dot < 0 ? name : name.substring(0, dot)) + ".key");
  }

  /** The files that the environment variables name. */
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

  static @Nullable String given(Map<String, String> all, String name) {
    String text = all.getOrDefault(name, "");
    return text.isBlank() ? null : text;
  }

  /** Whether one of them is a pipe, which can be read only once. */
  public static boolean hasPipe(ClientFiles files, Terminal terminal) {
    return Stream.of(files.authorities(), files.certificate(), files.key(), files.token())
        .anyMatch(file -> file != null && FileArguments.isPiped(terminal, file));
  }

  /** The same with a copy in place of each pipe, since a client reads its files repeatedly. */
  static ClientFiles withoutPipes(ClientFiles files, Terminal terminal) {
    Path certificate = files.certificate();
    Path key = files.key();
    Path token = files.token();
    Map<Path, Path> copies = new HashMap<>();
    return new ClientFiles(
        copy(terminal, "--ca", files.authorities(), copies),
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
}
