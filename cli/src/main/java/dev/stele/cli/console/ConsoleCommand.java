// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.console;

import dev.stele.cli.CliCommand;
import dev.stele.cli.ExitCode;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.Target;
import dev.stele.client.Calls;
import dev.stele.client.StoreClient;
import dev.stele.server.api.console.ConsoleProxy;
import java.util.concurrent.CountDownLatch;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code stele console}. */
@Command(
    name = "console",
    header = "Open the web console with your credentials.",
    description = {
      "Serves the console on 127.0.0.1 until Ctrl-C, and relays its calls to the cluster with"
          + " the current context's certificate or token. If a node fails, it moves to"
          + " another. The nodes do not need web.listen.",
      "",
      "Each link signs in one browser tab. When it is used, the next one is printed."
    },
    footer = {"  stele console", "  stele console --context prod --port 7499 --no-browser"})
public final class ConsoleCommand extends CliCommand {

  @Mixin private ConsoleOptions console = new ConsoleOptions();

  @Mixin private StoreOptions store = new StoreOptions();

  @Override
  public Integer call() {
    try {
      return ShutdownHook.run(this::serve);
    } catch (InterruptedException ctrlC) {
      return ExitCode.OK;
    }
  }

  private int serve() throws InterruptedException {
    Target target = store.reusableTarget(terminal());
    String caller;
    // Wrong endpoints or credentials fail here, with the advice of every other command.
    try (StoreClient client = store.open(terminal(), target)) {
      caller = Calls.await(client.cluster().whoAmI()).name();
    }
    try (NodeConnector connector = new NodeConnector(target.tls(), store.timeout());
        ConsoleProxy proxy =
            console.listen(terminal(), target.endpoints(), connector, store.timeout())) {
      note("connected to " + target.endpoints() + " as " + caller + "; running until Ctrl-C");
      console.show(terminal(), proxy);
      new CountDownLatch(1).await();
    }
    return ExitCode.OK;
  }
}
