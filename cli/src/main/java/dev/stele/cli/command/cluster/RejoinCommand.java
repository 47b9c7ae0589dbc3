// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.server.boot.RejoinTarget;
import dev.stele.server.boot.SetAside;
import dev.stele.server.common.RejoinRequest;
import dev.stele.server.common.RejoinRequest.State;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.JsonNodeFactory;

/** {@code stele cluster rejoin}. */
@Command(
    name = "rejoin",
    header = "Make a damaged node set its data aside and rejoin.",
    description = {
      "Run it on the node's machine. A running node acts at once, and a stopped node when it starts. The node moves its data into a subdirectory of DIR, and copies the cluster's state under the same id.",
      "",
      "The node refuses unless the other voters have a quorum and the feature level is at least 6. See docs/operations/corruption.md."
    },
    footer = {"  stele cluster rejoin /var/lib/stele", "  stele cluster rejoin /var/lib/etcd"})
public final class RejoinCommand extends OutputCommand {
  /** A running node looks for a request once a second. */
  private static final Duration ACCEPT_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final long POLL_MILLIS = 100;

  @Parameters(paramLabel = "DIR", description = "The node's node.data-dir, or etcd's --data-dir.")
  private Path directory = Path.of("");

  @Override
  public Integer call() throws IOException, InterruptedException {
    Path given = terminal().resolve(directory);
    Path ofEtcd = given.resolve("member").resolve("stele");
    Path data = Files.isDirectory(ofEtcd) ? ofEtcd : given;
    RejoinTarget.check(data);
    RejoinRequest request = new RejoinRequest(data);
    List<Path> earlier = SetAside.list(data);
    // A running node acts on a request that it has accepted, even if that is withdrawn.
    if (request.state() != State.ACCEPTED || !RejoinTarget.isInUse(data)) {
      request.make();
    }
    long began = System.nanoTime();
    while (true) {
      State state = request.state();
      Duration waited = Duration.ofNanos(System.nanoTime() - began);
      if (state == State.REFUSED) {
        throw CliException.unavailable("the node keeps its data: " + request.takeRefusal());
      }
      if (state == State.NONE) {
        return reportEnded(data, earlier);
      }
      if (state == State.WAITING && waited.compareTo(ACCEPT_TIMEOUT) > 0) {
        if (RejoinTarget.isInUse(data)) {
          // Otherwise the node would give up its data whenever it resumes.
          request.withdraw();
          throw CliException.fileUnavailable(
                  "a process has locked %s, but did not accept the request within %s s, so it is withdrawn"
                      .formatted(data, ACCEPT_TIMEOUT.toSeconds()))
              .withAdvice(
                  "The node may be paused, hung or still starting. Run the command again once it"
                      + " responds, or after you have stopped it.");
        }
        return report(
            false,
            "no running node has accepted the request. Start the node, and it will act on it");
      }
      if (waited.compareTo(TIMEOUT) > 0) {
        throw CliException.incomplete(
            "the node has accepted the request, but has not finished. Check its log");
      }
      Thread.sleep(POLL_MILLIS);
    }
  }

  private int reportEnded(Path data, List<Path> earlier) throws IOException {
    // In this order, because the node renames the first directory to one of the list.
    if (Files.notExists(data.resolve(SetAside.UNFINISHED))
        && earlier.containsAll(SetAside.list(data))) {
      throw CliException.fileUnavailable(
              "the request is gone, and the node has not set its data aside")
          .withAdvice(
              "Check whether another command withdrew it or reported a refusal. Then run this one again.");
    }
    return report(true, "the node has set its data aside. It is ready again once it has rejoined");
  }

  private int report(boolean setAside, String text) {
    show(JsonNodeFactory.instance.objectNode().put("setAside", setAside), () -> print(text));
    return ExitCode.OK;
  }
}
