// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("integration")
final class WindowsSupervisorTest {
  private static final int TIMEOUT_MILLIS = 30_000;

  @Test
  void cutsOffOneControllerAndDeletesTheDirectory(@TempDir Path temp) throws IOException {
    Path folder = Files.createDirectories(temp.resolve("demo/nodes")).getParent();
    try (ServerSocket node = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        Supervisor supervisor = new WindowsSupervisor(folder);
        Socket ada = connect(supervisor, "ada", node);
        Socket fromAda = accept(node);
        Socket bob = connect(supervisor, "bob", node);
        Socket fromBob = accept(node)) {
      supervisor.stop("ada", 1);
      ada.getOutputStream().write('a');
      bob.getOutputStream().write('b');
      assertThat(fromBob.getInputStream().read()).isEqualTo('b');
      fromAda.setSoTimeout(100);
      assertThatThrownBy(fromAda.getInputStream()::read).isInstanceOf(SocketTimeoutException.class);

      supervisor.wake("ada", 1);
      fromAda.setSoTimeout(TIMEOUT_MILLIS);
      assertThat(fromAda.getInputStream().read()).isEqualTo('a');
    }
    assertThat(folder).doesNotExist();
  }

  private static Socket connect(Supervisor supervisor, String controller, ServerSocket node)
      throws IOException {
    String endpoint = supervisor.endpointsFor(controller, "127.0.0.1:" + node.getLocalPort());
    Socket socket = new Socket();
    socket.connect(Route.to(endpoint).server(), TIMEOUT_MILLIS);
    return socket;
  }

  private static Socket accept(ServerSocket node) throws IOException {
    node.setSoTimeout(TIMEOUT_MILLIS);
    Socket socket = node.accept();
    socket.setSoTimeout(TIMEOUT_MILLIS);
    return socket;
  }
}
