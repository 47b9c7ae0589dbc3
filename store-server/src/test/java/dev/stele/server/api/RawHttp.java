// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import javax.net.SocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/1.1 connection to a loopback port. Unlike the JDK's client, it sends any header, reads
 * only when asked to, and can read a response while it still sends the request.
 */
final class RawHttp implements AutoCloseable {
  private static final int TIMEOUT_MILLIS = 30_000;

  /** Small, so that a reader that stops soon blocks its server. */
  private static final int RECEIVE_BUFFER_BYTES = 32 << 10;

  private final Socket socket;
  private final InputStream in;

  /**
   * @param headers by name, in any case
   */
  record Response(int status, Map<String, String> headers, String body) {}

  private RawHttp(Socket socket) throws IOException {
    this.socket = socket;
    in = new BufferedInputStream(socket.getInputStream());
  }

  static RawHttp connect(int port) throws IOException {
    return connect(SocketFactory.getDefault(), port);
  }

  static RawHttp connect(SocketFactory sockets, int port) throws IOException {
    Socket socket = sockets.createSocket();
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    socket.setReceiveBufferSize(RECEIVE_BUFFER_BYTES);
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    return new RawHttp(socket);
  }

  Response exchange(String method, String target, Map<String, String> headers, String body)
      throws IOException {
    return exchange(method, target, headers, body.getBytes(StandardCharsets.UTF_8));
  }

  /** Sends a request, and reads the response to its end. */
  Response exchange(String method, String target, Map<String, String> headers, byte[] body)
      throws IOException {
    ByteArrayOutputStream request = new ByteArrayOutputStream();
    request.write(head(method, target, headers, "Content-Length: " + body.length));
    request.write(body);
    request.writeTo(socket.getOutputStream());
    Response head = readHead();
    return new Response(head.status(), head.headers(), readBody(head));
  }

  /** Sends a GET, and reads only the head of its response. */
  Response open(String target, Map<String, String> headers) throws IOException {
    socket.getOutputStream().write(head("GET", target, headers, "Content-Length: 0"));
    return readHead();
  }

  /** Begins a POST whose body follows in chunks. */
  void begin(String target, Map<String, String> headers) throws IOException {
    socket.getOutputStream().write(head("POST", target, headers, "Transfer-Encoding: chunked"));
  }

  /** An empty chunk ends the request. */
  void sendChunk(String text) throws IOException {
    int length = text.getBytes(StandardCharsets.UTF_8).length;
    String chunk = Integer.toHexString(length) + "\r\n" + text + "\r\n";
    socket.getOutputStream().write(chunk.getBytes(StandardCharsets.UTF_8));
  }

  private byte[] head(String method, String target, Map<String, String> given, String framing) {
    Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    headers.put("Host", "127.0.0.1:" + socket.getPort());
    headers.putAll(given);
    StringBuilder head = new StringBuilder(method + " " + target + " HTTP/1.1\r\n");
    headers.forEach((name, value) -> head.append(name + ": " + value + "\r\n"));
    return head.append(framing + "\r\n\r\n").toString().getBytes(StandardCharsets.UTF_8);
  }

  /** The status and the headers; the body is still to be read. */
  Response readHead() throws IOException {
    int status = Integer.parseInt(line().split(" ", -1)[1]);
    Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    for (String line = line(); !line.isEmpty(); line = line()) {
      String[] header = line.split(":", 2);
      headers.put(header[0], header[1].trim());
    }
    return new Response(status, headers, "");
  }

  String readBody(Response head) throws IOException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    if (head.headers().containsKey("Transfer-Encoding")) {
      for (byte[] chunk = readChunk(); chunk != null; chunk = readChunk()) {
        body.write(chunk);
      }
    } else {
      body.write(
          in.readNBytes(Integer.parseInt(head.headers().getOrDefault("Content-Length", "0"))));
    }
    return body.toString(StandardCharsets.UTF_8);
  }

  /** The next line of a chunked response, which ends where a chunk does; null at its end. */
  @Nullable String readLine() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (byte[] chunk = readChunk(); chunk != null; chunk = readChunk()) {
      line.write(chunk);
      if (chunk[chunk.length - 1] == '\n') {
        return line.toString(StandardCharsets.UTF_8);
      }
    }
    return null;
  }

  private byte @Nullable [] readChunk() throws IOException {
    byte[] chunk = in.readNBytes(Integer.parseInt(line(), 16));
    line();
    return chunk.length == 0 ? null : chunk;
  }

  private String line() throws IOException {
    StringBuilder line = new StringBuilder();
    for (int next = in.read(); next != '\n'; next = in.read()) {
      if (next < 0) {
        throw new EOFException("the server closed the connection");
      }
      line.append((char) next);
    }
    return line.toString().trim();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
