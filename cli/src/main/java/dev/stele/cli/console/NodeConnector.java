// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.console;

import dev.stele.cli.ClientFiles;
import dev.stele.client.internal.transport.NettyChannels;
import dev.stele.client.internal.transport.TokenSource;
import dev.stele.server.api.console.ConsoleProxy;
import dev.stele.tls.TlsContext;
import io.grpc.ManagedChannel;
import java.time.Duration;
import java.util.Optional;

/** Opens gRPC channels as the Java client does, and picks up rotated certificates and tokens. */
public final class NodeConnector implements ConsoleProxy.Connector, AutoCloseable {
  private final NettyChannels channels;
  private long reloadedNanos = System.nanoTime();

  public NodeConnector(Optional<ClientFiles> files, Duration timeout) {
    channels =
        new NettyChannels(
            timeout,
            "stele-console-nodes",
            1,
            files.map(ClientFiles::loadTls),
            files.map(ClientFiles::token).map(file -> TokenSource.in(file, System::nanoTime)));
  }

  @Override
  public ManagedChannel connect(String endpoint) {
    return channels.open(endpoint).channel();
  }

  @Override
  public int credentials() {
    if (System.nanoTime() - reloadedNanos > TlsContext.REFRESH_EVERY.toNanos()) {
      reloadedNanos = System.nanoTime();
      channels.reloadCredentials();
    }
    return channels.identity();
  }

  @Override
  public void close() {
    channels.close();
  }
}
