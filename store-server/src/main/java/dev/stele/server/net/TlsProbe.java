// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.HostResolver;
import dev.stele.tls.TlsContext;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Detects which peers accept TLS, while that is allowed but not required. */
public final class TlsProbe {
  private static final Duration TIMEOUT = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(TlsProbe.class);

  private final String selfId;
  private final NodeTls tls;

  public TlsProbe(String selfId, NodeTls tls) {
    this.selfId = selfId;
    this.tls = tls;
  }

  /** Tries a handshake with each of the other {@code nodes}, and records the results. Blocks. */
  public void run(List<NodeAddress> nodes) {
    for (NodeAddress node : nodes) {
      if (!node.id().equals(selfId) && !tls.isRequiredWith(node.id())) {
        tls.context().ifPresent(own -> probe(own, node));
      }
    }
  }

  private void probe(TlsContext own, NodeAddress node) {
    // The peer's rejection would not name the cause.
    Optional<String> expired = own.expired().filter(why -> tls.listensWithHttp());
    if (expired.isPresent()) {
      learned(node, false, expired.get());
      return;
    }
    int colon = node.api().lastIndexOf(':');
    String host = node.api().substring(0, colon);
    int port = Integer.parseInt(node.api().substring(colon + 1));
    try {
      own.tryNode(node.id(), HostResolver.SYSTEM.socketAddress(host, port, TIMEOUT), TIMEOUT);
      learned(node, true, "");
    } catch (SSLException none) {
      learned(
          node,
          false,
          CertificateProblem.behind(none)
              .map(Throwable::getMessage)
              .orElse("the peer does not offer TLS"));
    } catch (IOException away) {
      LOG.atDebug()
          .addKeyValue("to", node.id())
          .setCause(away)
          .log("peer {} is unreachable", node.id());
    }
  }

  private void learned(NodeAddress node, boolean takesTls, String why) {
    if (tls.learn(node, takesTls)) {
      LOG.atInfo()
          .addKeyValue("node", selfId)
          .addKeyValue("to", node.id())
          .addKeyValue("tls", takesTls)
          .addKeyValue("why", why)
          .log("requests to peer {} now use {}", node.id(), takesTls ? "TLS" : "plaintext");
    }
  }
}
