// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.Leadership;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The components of a node, which its lifecycle may close and open again while it runs. To clients,
 * the node then briefly appears to have no leader. Thread-safe.
 */
final class ReopeningNode {
  private static final Logger LOG = LoggerFactory.getLogger(ReopeningNode.class);

  private final StoreConfig config;

  /** Held while parts are opened or closed. */
  private final Object change = new Object();

  private final List<Function<MeterExport.Reading, Runnable>> meterSinks = new ArrayList<>();
  private final List<MeterExport> exports = new ArrayList<>();
  private volatile @Nullable NodeComponents components;
  private volatile boolean open;
  private volatile boolean ending;
  private volatile long revision;

  ReopeningNode(StoreConfig config) {
    this.config = config;
  }

  /** Opens the components, unless the node has ended. Throws what {@link NodeStarter#open} does. */
  void open(NodeStarter.Host host) {
    synchronized (change) {
      if (ending) {
        return;
      }
      NodeComponents before = components;
      // Keep the ports that clients know, even if the configuration asks for any free one.
      components =
          NodeStarter.open(
              before == null
                  ? config
                  : config.at(
                      port(config.api().listen(), before.api().port()),
                      port(config.http().listen(), before.http().port())),
              host);
      open = true;
      meterSinks.forEach(this::export);
      if (before != null) {
        LOG.atInfo()
            .addKeyValue("node", config.node().id())
            .addKeyValue("revision", revision())
            .log("restarted at revision {}", revision());
      }
    }
  }

  /** Runs {@code step} if the components are open, and keeps them open meanwhile. */
  void whileOpen(Consumer<NodeComponents> step) {
    synchronized (change) {
      if (open) {
        step.accept(last());
      }
    }
  }

  /** Closes the components in order to open them again. */
  void close(boolean transfersLeadership) {
    whileOpen(any -> {
      LOG.atInfo()
          .addKeyValue("node", config.node().id())
          .addKeyValue("revision", revision())
          .log(config.relay().isOn() ? "restarting the relay" : "restarting the node");
      close(transfersLeadership ? NodeComponents::closeToRejoin : NodeComponents::closeToReopen);
    });
  }

  /** Exports the meters of the current components, and of the new ones after each reopen. */
  void exportMeters(Function<MeterExport.Reading, Runnable> sink) {
    synchronized (change) {
      meterSinks.add(sink);
      if (open) {
        export(sink);
      }
    }
  }

  private void export(Function<MeterExport.Reading, Runnable> sink) {
    exports.add(new MeterExport(last().storage().metrics().registry(), sink));
  }

  /** The current parts. They may be closed. */
  NodeComponents last() {
    return Objects.requireNonNull(components, "the node has not opened");
  }

  /** Whether the components are open. False after the node has stopped, and while it reopens. */
  boolean isOpen() {
    return open;
  }

  Leadership.Standing standing() {
    Leadership.Standing standing = last().consensus().leadership().standing();
    return open
        ? standing
        : new Leadership.Standing(
            Leadership.Role.NONE,
            standing.term(),
            Optional.empty(),
            false,
            Long.MAX_VALUE,
            standing.commitIndex());
  }

  /** Revision of the last applied change. While the parts are closed, it is the last one known. */
  long revision() {
    try {
      long now = last().store().meta().revision();
      revision = now;
      return now;
    } catch (IllegalStateException closed) {
      return revision;
    }
  }

  /** Closes the components permanently. Waits for a reopen in progress first. */
  void end(Consumer<NodeComponents> manner) {
    ending = true;
    whileOpen(any -> close(manner));
  }

  private void close(Consumer<NodeComponents> manner) {
    revision();
    CloseSteps closing = new CloseSteps();
    exports.forEach(export -> closing.then(export::close));
    closing.then(exports::clear).then(() -> manner.accept(last()));
    open = false;
    closing.run();
  }

  private static Endpoint port(Endpoint asked, int real) {
    return new Endpoint(asked.host(), real);
  }
}
