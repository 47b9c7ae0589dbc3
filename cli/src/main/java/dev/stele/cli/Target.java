// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static dev.stele.cli.Contexts.VARIABLE;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster that a command talks to.
 *
 * @param context its name; null if the endpoints were given directly
 * @param origin what selected it, for messages
 * @param tls the TLS files; a context's files are never used for other endpoints
 */
public record Target(
    String endpoints, @Nullable String context, String origin, Optional<ClientFiles> tls) {
  /** The endpoints of a local three-node cluster. */
  public static final String DEFAULT_ENDPOINTS = "127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420";

  /** The environment variable with the default endpoints. */
  public static final String ENDPOINTS_VARIABLE = "STELE_ENDPOINTS";

  /**
   * In order of precedence: flags, environment variables, the current context, the local cluster.
   */
  static Target of(
      Terminal terminal,
      @Nullable String endpoints,
      @Nullable String context,
      Optional<ClientFiles> given) {
    Target target = of(terminal, endpoints, context);
    Optional<ClientFiles> files = given.isPresent() ? given : target.tls();
    if (files.isEmpty()) {
      files = ClientFileArguments.ofVariables(terminal);
    }
    return new Target(target.endpoints(), target.context(), target.origin(), files);
  }

  private static Target of(
      Terminal terminal, @Nullable String endpoints, @Nullable String context) {
    if (endpoints != null && context != null) {
      return named(terminal, context, "--context").only(endpoints);
    }
    if (endpoints != null) {
      return new Target(endpoints, null, "--endpoints", Optional.empty());
    }
    if (context != null) {
      return named(terminal, context, "--context");
    }
    String given = terminal.environment().getOrDefault(ENDPOINTS_VARIABLE, "");
    String name = terminal.environment().getOrDefault(VARIABLE, "");
    if (!given.isBlank() && !name.isBlank()) {
      throw CliException.badInput(
          VARIABLE, VARIABLE + " and " + ENDPOINTS_VARIABLE + " are both set; unset one of them");
    }
    if (!given.isBlank()) {
      return new Target(given, null, ENDPOINTS_VARIABLE, Optional.empty());
    }
    if (!name.isBlank()) {
      return named(terminal, name, VARIABLE);
    }
    Contexts contexts = Contexts.of(terminal);
    String current = contexts.current();
    return current == null
        ? new Target(DEFAULT_ENDPOINTS, null, "the default", Optional.empty())
        : new Target(
            contexts.endpoints(current, contexts.file().toString()),
            current,
            "'stele context use'",
            contexts.tls(current));
  }

  /** Each endpoint. */
  public List<String> nodes() {
    return Stream.of(endpoints.split(",", -1))
        .map(String::strip)
        .filter(node -> !node.isEmpty())
        .toList();
  }

  /** The same cluster and credentials, at some of its endpoints. */
  public Target only(String some) {
    Target part = new Target(some, context, origin, tls);
    if (!nodes().containsAll(part.nodes())) {
      throw CliException.badInput(
          "--endpoints",
          "must be among the context's endpoints ("
              + endpoints
              + "). For another node, replace --context with --ca and --cert or --token-file");
    }
    return part;
  }

  /** The variable that overrides the current context; null if none is set. */
  public static @Nullable String variable(Terminal terminal) {
    for (String name : List.of(ENDPOINTS_VARIABLE, VARIABLE)) {
      if (!terminal.environment().getOrDefault(name, "").isBlank()) {
        return name;
      }
    }
    return null;
  }

  private static Target named(Terminal terminal, String name, String field) {
    Contexts contexts = Contexts.of(terminal);
    return new Target(contexts.endpoints(name, field), name, field, contexts.tls(name));
  }
}
