// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.Target;
import dev.stele.cli.output.Json;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele context}. */
@Command(
    name = "context",
    header = "Manage contexts, which name the clusters that commands connect to.",
    description = {
      "A context is a name for a cluster's endpoints. Flags override the variables"
          + " STELE_ENDPOINTS and STELE_CONTEXT, which override the current context.",
      "Contexts are stored in ~/.config/stele/contexts, or under XDG_CONFIG_HOME."
    },
    subcommands = {
      ContextAddCommand.class,
      ContextUseCommand.class,
      ContextListCommand.class,
      ContextShowCommand.class,
      ContextRemoveCommand.class
    })
public final class ContextCommand {

  static ObjectNode json(Target target) {
    ObjectNode json =
        Json.object()
            .put("context", target.context())
            .put("endpoints", target.endpoints())
            .put("origin", target.origin());
    target.tls().ifPresent(tls -> json.put("ca", tls.authorities().toString()));
    return json;
  }

  static String toThis(Target target) {
    String context = target.context() == null ? "" : "context " + target.context() + ", from ";
    return "commands connect to " + target.endpoints() + " (" + context + target.origin() + ")";
  }
}
