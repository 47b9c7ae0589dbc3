// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Writes and reads single HTTP/2 frames, which no well-behaved client library allows. */
final class FrameClient implements AutoCloseable {
  static final int DATA = 0;
  static final int HEADERS = 1;
  static final int RESET = 3;
  static final int SETTINGS = 4;
  static final int PING = 6;
  static final int GO_AWAY = 7;
  static final int END_STREAM = 1;
  static final int END_HEADERS = 4;

  private final Socket socket;
  private final DataInputStream in;

  @SuppressWarnings("ArrayRecordComponent") // Frames are never compared.
  record Frame(int type, int flags, int stream, byte[] payload) {
    /** Of a reset or a GOAWAY. */
    int error() {
      return ByteBuffer.wrap(payload).getInt(type == GO_AWAY ? 4 : 0);
    }
  }

  FrameClient(int port) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setSoTimeout(30_000);
    socket.setTcpNoDelay(true);
    in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
    write(frame(SETTINGS, 0, 0, new byte[0]));
  }

  void write(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
  }

  static byte[] frame(int type, int flags, int stream, byte[] payload) {
    return ByteBuffer.allocate(9 + payload.length)
        .putInt(payload.length << 8 | type)
        .put((byte) flags)
        .putInt(stream)
        .put(payload)
        .array();
  }

  /** The headers of a call of {@code method}. Names and values are shorter than 127 bytes. */
  static byte[] call(int stream, String method, String... more) {
    List<String> fields = new ArrayList<>(List.of(":method", "POST", ":scheme", "http"));
    fields.addAll(List.of(":path", "/" + method, ":authority", "any"));
    fields.addAll(List.of("content-type", "application/grpc"));
    fields.addAll(List.of(more));
    ByteArrayOutputStream block = new ByteArrayOutputStream();
    for (int i = 0; i < fields.size(); i++) {
      if (i % 2 == 0) {
        block.write(0);
      }
      block.write(fields.get(i).length());
      block.writeBytes(fields.get(i).getBytes(StandardCharsets.US_ASCII));
    }
    return frame(HEADERS, END_HEADERS, stream, block.toByteArray());
  }

  /** {@code message} behind gRPC's prefix. */
  static byte[] prefixed(byte[] message) {
    return ByteBuffer.allocate(5 + message.length)
        .put((byte) 0)
        .putInt(message.length)
        .put(message)
        .array();
  }

  /** Skips to the next frame of {@code type}. */
  Frame next(int type) throws IOException {
    while (true) {
      int head = in.readInt();
      Frame frame =
          new Frame(head & 0xff, in.readUnsignedByte(), in.readInt(), in.readNBytes(head >>> 8));
      if (frame.type() == type) {
        return frame;
      }
    }
  }

  /** Returns when the node has handled all that was written. */
  void sync() throws IOException {
    write(frame(PING, 0, 0, new byte[8]));
    while (next(PING).flags() == 0) {
      // The node's own ping.
    }
  }

  /** Sends nothing more, and reads until the node closes the connection. */
  void drain(boolean halfClose) throws IOException {
    try {
      if (halfClose) {
        socket.shutdownOutput();
      }
      in.transferTo(OutputStream.nullOutputStream());
    } catch (SocketException reset) {
      // Also a way to close.
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
