// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** How a command reaches the cluster. */
public final class StoreOptions {

  /** The maximum request timeout. */
  public static final Duration TIMEOUT_MAX = Duration.ofSeconds(60);

  @Option(
      names = "--endpoints",
      paramLabel = "HOST:PORT,…",
      description =
          "The nodes to connect to (default: STELE_ENDPOINTS, then the current context,"
              + " then "
              + Target.DEFAULT_ENDPOINTS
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

  private @Nullable ClientFiles opened;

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

  /** Opens a client of {@code target}. */
  public StoreClient open(Terminal terminal, Target target) {
    try {
      if (target.tls().isEmpty()) {
        opened = null;
        return terminal.stores().open(target.endpoints(), timeout);
      }
      ClientFiles files = ClientFileArguments.withoutPipes(target.tls().get(), terminal);
      opened = files;
      return terminal.stores().open(target.endpoints(), files, timeout);
    } catch (IllegalArgumentException outOfRange) {
      String message = String.valueOf(outOfRange.getMessage());
      throw CliException.badInput(
          message.contains("imeout") ? "--timeout" : "--endpoints", message);
    }
  }

  /** The TLS files of the client that was opened last. They can be read again, unlike a pipe. */
  public Optional<ClientFiles> openedWith() {
    return Optional.ofNullable(opened);
  }

  /** The arguments that chose the cluster and the credentials. */
  List<String> given() {
    List<String> words = new ArrayList<>(tls.arguments());
    if (endpoints != null) {
      words.add("--endpoints=" + endpoints);
    }
    if (context != null) {
      words.add("--context=" + context);
    }
    return words;
  }

  /** The request timeout. */
  public Duration timeout() {
    return timeout;
  }

  /** Like {@link #target}, with files that can be read repeatedly even if pipes were given. */
  public Target reusableTarget(Terminal terminal) {
    Target given = target(terminal);
    return new Target(
        given.endpoints(),
        given.context(),
        given.origin(),
        given.tls().map(files -> ClientFileArguments.withoutPipes(files, terminal)));
  }

  /** The cluster that commands with these options talk to. */
  public Target target(Terminal terminal) {
    return Target.of(terminal, endpoints, context, tls.files(terminal));
  }
}
