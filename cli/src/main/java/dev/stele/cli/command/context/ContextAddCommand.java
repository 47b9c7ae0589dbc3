// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.CliException;
import dev.stele.cli.ClientFileArguments;
import dev.stele.cli.ClientFiles;
import dev.stele.cli.Contexts;
import dev.stele.cli.Require;
import dev.stele.cli.TlsOptions;
import dev.stele.client.StoreClient;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele context add}. */
@Command(
    name = "add",
    header = "Add a context.",
    description = "Select it with 'stele context use NAME' or --context NAME.",
    footer = {
      "  stele context add prod --endpoints 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400",
      "  stele context add prod --endpoints 10.0.0.4:7400 --replace",
      "  stele context add prod --endpoints 10.0.0.1:7400 --ca ca.crt --cert alice.crt --key"
          + " alice.key",
      "  stele context add ci --endpoints 10.0.0.1:7400 --ca ca.crt --token-file ci.token"
    })
public final class ContextAddCommand extends ContextSubcommand {
  @Parameters(paramLabel = "NAME", description = "Letters, digits, - and _.")
  private String name = "";

  @Option(
      names = "--endpoints",
      paramLabel = "HOST:PORT,…",
      required = true,
      description = "Some or all of the cluster's nodes.")
  private String endpoints = "";

  @Mixin private TlsOptions tls = new TlsOptions();

  @Option(names = "--key", paramLabel = "FILE", description = "The same as --cert-key.")
  private @Nullable String key;

  @Option(names = "--replace", description = "Replace an existing context of this name.")
  private boolean replace;

  @Override
  void run(Contexts contexts) {
    if (!replace && contexts.names().contains(name)) {
      throw CliException.badInput(
          "NAME", "the context '" + name + "' already exists; use --replace to change it");
    }
    Require.valid("--endpoints", () -> StoreClient.builder().endpoints(endpoints));
    Optional<ClientFiles> files = tls.files(terminal(), key);
    if (files.isPresent() && ClientFileArguments.hasPipe(files.get(), terminal())) {
      throw CliException.badInput(
          "FILE", "a context stores paths, and a pipe can be read only once; save it to a file");
    }
    contexts.put(name, endpoints, files);
    print("context " + name + ": " + endpoints);
  }
}
