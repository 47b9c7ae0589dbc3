// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ClientFiles;
import dev.stele.cli.ClientFiles.TlsOptions;
import dev.stele.cli.Contexts;
import dev.stele.cli.Contexts.Target;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand.StoreOptions;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import dev.stele.client.StoreClient;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele context}. */
@Command(
    name = "context",
    header = "Manage contexts, which name the clusters that commands connect to.",
    description = {
      "A context is a name for a cluster's endpoints. Flags override the variables"
          + " STELE_ENDPOINTS and STELE_CONTEXT, which override the current context.",
      "Contexts are stored in ~/.config/stele/contexts, or under XDG_CONFIG_HOME."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class ContextCommand {
  /** What the commands have in common. */
  private abstract static class Part implements Callable<Integer> {
    final Terminal terminal;

    Part(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public final Integer call() {
      if (changes()) {
        Contexts.change(terminal, this::run);
      } else {
        run(Contexts.of(terminal));
      }
      return ExitCode.OK;
    }

    boolean changes() {
      return true;
    }

    abstract void run(Contexts contexts);

    final void print(String line) {
      terminal.out().println(line);
    }
  }

  /** {@code stele context add}. */
  @Command(
      name = "add",
      header = "Add a context.",
      description = "Select it with 'stele context use NAME' or --context NAME.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele context add prod --endpoints 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400",
        "  stele context add prod --endpoints 10.0.0.4:7400 --replace",
        "  stele context add prod --endpoints 10.0.0.1:7400 --ca ca.crt --cert alice.crt --key"
            + " alice.key",
        "  stele context add ci --endpoints 10.0.0.1:7400 --ca ca.crt --token-file ci.token"
      })
  public static final class ContextAddCommand extends Part {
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

    /** For this terminal. */
    public ContextAddCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Contexts contexts) {
      if (!replace && contexts.names().contains(name)) {
        throw CliException.badInput(
            "NAME", "the context '" + name + "' already exists; use --replace to change it");
      }
      try {
        // The client says what an endpoint is.
        StoreClient.builder().endpoints(endpoints);
      } catch (IllegalArgumentException noEndpoint) {
        throw CliException.badInput("--endpoints", String.valueOf(noEndpoint.getMessage()));
      }
      Optional<ClientFiles> files = tls.files(terminal, key);
      if (files.isPresent() && files.get().hasPipe(terminal)) {
        throw CliException.badInput(
            "FILE", "a context stores paths, and a pipe can be read only once; save it to a file");
      }
      contexts.put(name, endpoints, files);
      print("context " + name + ": " + endpoints);
    }
  }

  /** {@code stele context use}. */
  @Command(
      name = "use",
      header = "Set the current context.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele context use prod", "  stele context use --none"})
  public static final class ContextUseCommand extends Part {
    @Parameters(paramLabel = "NAME", arity = "0..1", description = "The context.")
    private @Nullable String name;

    @Option(
        names = "--none",
        description = "Clear the current context, and use the default endpoints.")
    private boolean none;

    /** For this terminal. */
    public ContextUseCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Contexts contexts) {
      if (none == (name != null)) {
        throw CliException.badInput("NAME", "specify a context name, or --none");
      }
      if (name != null) {
        contexts.endpoints(name, "NAME");
      }
      contexts.use(name);
      print("commands use " + (name == null ? "no context" : "context " + name));
      String variable = Target.variable(terminal);
      if (variable != null) {
        print("but " + variable + " is set, and overrides it");
      }
    }
  }

  /** {@code stele context list}. */
  @Command(
      name = "list",
      header = "List all contexts, and show the current one.",
      footerHeading = "%nExamples:%n",
      footer = "  stele context list")
  public static final class ContextListCommand extends Part {
    @Mixin private OutputOption output = new OutputOption();

    /** For this terminal. */
    public ContextListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    boolean changes() {
      return false;
    }

    @Override
    void run(Contexts contexts) {
      Target target = new StoreOptions().target(terminal);
      if (output.isJson()) {
        ObjectNode document = Json.object();
        ArrayNode list = document.putArray("contexts");
        for (String name : contexts.names()) {
          list.addObject().put("name", name).put("endpoints", contexts.endpoints(name, "NAME"));
        }
        document.set("target", json(target));
        print(Json.write(document));
        return;
      }
      if (!contexts.names().isEmpty()) {
        Table table = new Table("USED", "CONTEXT", "ENDPOINTS");
        for (String name : contexts.names()) {
          String mark = name.equals(target.context()) ? "*" : "";
          table.row(mark, name, contexts.endpoints(name, "NAME"));
        }
        terminal.out().print(table.text());
      }
      print(toThis(target));
    }
  }

  /** {@code stele context show}. */
  @Command(
      name = "show",
      header = "Show a context, or the cluster that commands connect to.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele context show", "  stele context show prod -o json"})
  public static final class ContextShowCommand extends Part {
    @Parameters(
        paramLabel = "NAME",
        arity = "0..1",
        description = "The context (default: the current one).")
    private @Nullable String name;

    @Mixin private OutputOption output = new OutputOption();

    /** For this terminal. */
    public ContextShowCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    boolean changes() {
      return false;
    }

    @Override
    void run(Contexts contexts) {
      Target shown =
          name == null
              ? new StoreOptions().target(terminal)
              : new Target(contexts.endpoints(name, "NAME"), name, "NAME", contexts.tls(name));
      if (output.isJson()) {
        print(Json.write(json(shown)));
      } else {
        print(name == null ? toThis(shown) : "context " + name + ": " + shown.endpoints());
      }
    }
  }

  /** {@code stele context remove}. */
  @Command(
      name = "remove",
      header = "Remove a context.",
      description = "The cluster is not affected.",
      footerHeading = "%nExamples:%n",
      footer = "  stele context remove staging")
  public static final class ContextRemoveCommand extends Part {
    @Parameters(paramLabel = "NAME", description = "The context.")
    private String name = "";

    /** For this terminal. */
    public ContextRemoveCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Contexts contexts) {
      contexts.endpoints(name, "NAME");
      contexts.remove(name);
      print("context " + name + " removed");
    }
  }

  private static ObjectNode json(Target target) {
    ObjectNode json =
        Json.object()
            .put("context", target.context())
            .put("endpoints", target.endpoints())
            .put("origin", target.origin());
    target.tls().ifPresent(tls -> json.put("ca", tls.authorities().toString()));
    return json;
  }

  private static String toThis(Target target) {
    String context = target.context() == null ? "" : "context " + target.context() + ", from ";
    return "commands connect to " + target.endpoints() + " (" + context + target.origin() + ")";
  }
}
