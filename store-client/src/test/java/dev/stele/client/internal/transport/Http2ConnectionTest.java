// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Keepalive while a request waits for its response. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class Http2ConnectionTest {
  private static final Duration SHORT = Duration.ofMillis(50);
  private static final int PREFACE_BYTES = 24;
  private static final int PING = 6;
  private static final String SETTINGS = "000000040000000000";
  private static final String PING_REPLY = "0000080601000000000000000000000000";
  private static final String STATUS_200_AND_END = "00000101050000000188";

  private static Http2Connection.Answer ask(Socket socket, Duration timeout) throws IOException {
    return new Http2Connection(socket, 1 << 20, SHORT, timeout).ask(new byte[1], new byte[5]);
  }

  @Test
  void aSilentNodeFailsTheRequest() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket socket = new Socket(node.getInetAddress(), node.getLocalPort())) {
      assertThatThrownBy(() -> ask(socket, SHORT)).hasMessageContaining("keepalive failed");
    }
  }

  @Test
  void aNodeThatRepliesToPingsMayTakeItsTime() throws Exception {
    try (ServerSocket node = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket socket = new Socket(node.getInetAddress(), node.getLocalPort());
        Socket accepted = node.accept()) {
      var answer = new FutureTask<>(() -> ask(socket, Duration.ofSeconds(30)));
      new Thread(answer).start();
      DataInputStream in = new DataInputStream(accepted.getInputStream());
      in.skipNBytes(PREFACE_BYTES);
      accepted.getOutputStream().write(HexFormat.of().parseHex(SETTINGS));
      for (int pings = 0; pings < 3; ) {
        int lengthAndType = in.readInt();
        in.skipNBytes(5L + (lengthAndType >>> 8));
        if ((lengthAndType & 0xff) == PING) {
          accepted.getOutputStream().write(HexFormat.of().parseHex(PING_REPLY));
          pings++;
        }
      }
      accepted.getOutputStream().write(HexFormat.of().parseHex(STATUS_200_AND_END));
      assertThat(answer.get().fields().get(1)).asString().isEqualTo("200");
    }
  }
}
