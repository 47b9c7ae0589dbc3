// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** An HTTP/2 connection (RFC 9113) that carries one unary request at a time. Not thread-safe. */
final class Http2Connection {
  private static final byte[] PREFACE = HeaderBlock.ascii("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RST_STREAM = 3;
  private static final int SETTINGS = 4;
  private static final int PING = 6;
  private static final int GOAWAY = 7;
  private static final int WINDOW_UPDATE = 8;
  private static final int CONTINUATION = 9;

  private static final int ACK = 0x1;
  private static final int END_STREAM = 0x1;
  private static final int END_HEADERS = 0x4;
  private static final int PADDED = 0x8;
  private static final int PRIORITY = 0x20;

  private static final int HEADER_TABLE_SIZE = 1;
  private static final int ENABLE_PUSH = 2;
  private static final int INITIAL_WINDOW_SIZE = 4;
  private static final int MAX_FRAME_SIZE = 5;

  /** What each side may send before it hears of another size. */
  private static final int FIRST_WINDOW_BYTES = 65_535;

  private static final int FRAME_BYTES = 16_384;
  private static final int MAX_HEADER_BYTES = 64 << 10;

  private final Socket socket;
  private final Duration keepaliveTime;
  private final Duration keepaliveTimeout;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final int maxBytes;
  private final ByteArrayOutputStream body = new ByteArrayOutputStream();
  private final ByteArrayOutputStream block = new ByteArrayOutputStream();
  private final List<byte[]> fields = new ArrayList<>();
  private byte[] request = new byte[0];
  private int stream = -1;
  private int sent;
  private int frameBytes = FRAME_BYTES;
  private long initialWindow = FIRST_WINDOW_BYTES;
  private long streamWindow = FIRST_WINDOW_BYTES;
  private long connectionWindow = FIRST_WINDOW_BYTES;
  private boolean endsWithHeaders;
  private boolean ended;
  private boolean greeted;
  private boolean goingAway;

  /** Pings without a reply so far. */
  private int pings;

  /** What the next request returns to the node's flow-control window. */
  private int consumedBytes;

  /**
   * What came back.
   *
   * @param fields names and values of all headers, in turn
   * @param body of any length up to the limit
   */
  record Answer(List<byte[]> fields, DataInputStream body) {}

  /**
   * Starts HTTP/2 on a socket that has just connected.
   *
   * @param maxBytes of a response's body
   * @param keepaliveTime how long the node may be silent before it gets a ping
   * @param keepaliveTimeout how long it may then take to send anything
   */
  Http2Connection(Socket socket, int maxBytes, Duration keepaliveTime, Duration keepaliveTimeout)
      throws IOException {
    this.socket = socket;
    this.in = new DataInputStream(new BufferedInputStream(socket.getInputStream(), FRAME_BYTES));
    this.out =
        new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), FRAME_BYTES));
    this.maxBytes = maxBytes;
    this.keepaliveTime = keepaliveTime;
    this.keepaliveTimeout = keepaliveTimeout;
    out.write(PREFACE);
    begin(18, SETTINGS, 0, 0);
    setting(HEADER_TABLE_SIZE, 0);
    setting(ENABLE_PUSH, 0);
    setting(INITIAL_WINDOW_SIZE, maxBytes);
    consumedBytes = maxBytes;
  }

  /** Sends a request and waits for its response. To stop waiting, close the socket. */
  Answer ask(byte[] header, byte[] message) throws IOException {
    stream += 2;
    request = message;
    sent = 0;
    streamWindow = initialWindow;
    ended = false;
    if (consumedBytes > 0) {
      begin(4, WINDOW_UPDATE, 0, 0);
      out.writeInt(consumedBytes);
      consumedBytes = 0;
    }
    begin(header.length, HEADERS, END_HEADERS, stream);
    out.write(header);
    sendMore();
    while (!ended) {
      awaitFrame();
      receive();
    }
    Answer answer =
        new Answer(
            List.copyOf(fields), new DataInputStream(new ByteArrayInputStream(body.toByteArray())));
    fields.clear();
    body.reset();
    return answer;
  }

  /**
   * Whether the connection can carry another request. It asks the node, because nothing reads an
   * idle connection, and a write that is sent into a closed one has an unknown outcome.
   */
  boolean isReusable(int timeoutMillis) {
    if (goingAway || sent < request.length) {
      return false;
    }
    try {
      socket.setSoTimeout(timeoutMillis);
      ping();
      while (pings > 0 && !goingAway) {
        receive();
      }
      return !goingAway;
    } catch (IOException closedOrSilent) {
      return false;
    }
  }

  private void awaitFrame() throws IOException {
    if (!hasInputWithin(keepaliveTime)) {
      ping();
      if (!hasInputWithin(keepaliveTimeout)) {
        throw new IOException(
            "keepalive failed: no reply to a ping within " + keepaliveTimeout.toMillis() + " ms");
      }
    }
    socket.setSoTimeout((int) keepaliveTime.plus(keepaliveTimeout).toMillis());
  }

  private boolean hasInputWithin(Duration timeout) throws IOException {
    socket.setSoTimeout((int) timeout.toMillis());
    in.mark(1);
    try {
      in.readUnsignedByte();
    } catch (SocketTimeoutException silent) {
      return false;
    }
    in.reset();
    return true;
  }

  private void ping() throws IOException {
    begin(Long.BYTES, PING, 0, 0);
    out.writeLong(0);
    out.flush();
    pings++;
  }

  private void begin(int length, int type, int flags, int id) throws IOException {
    out.writeInt(length << 8 | type);
    out.writeByte(flags);
    out.writeInt(id);
  }

  private void setting(int which, int value) throws IOException {
    out.writeShort(which);
    out.writeInt(value);
  }

  /** Sends as much of the request as the peer takes now. */
  private void sendMore() throws IOException {
    while (sent < request.length) {
      long window = Math.min(streamWindow, connectionWindow);
      int length = (int) Math.min(request.length - sent, Math.min(window, frameBytes));
      if (length <= 0) {
        break;
      }
      begin(length, DATA, sent + length == request.length ? END_STREAM : 0, stream);
      out.write(request, sent, length);
      sent += length;
      streamWindow -= length;
      connectionWindow -= length;
    }
    out.flush();
  }

  private void receive() throws IOException {
    int lengthAndType = in.readInt();
    int flags = in.readUnsignedByte();
    int id = in.readInt() & Integer.MAX_VALUE;
    int length = lengthAndType >>> 8;
    int type = lengthAndType & 0xff;
    if (length > FRAME_BYTES || (!greeted && type != SETTINGS)) {
      throw new IOException("this is no HTTP/2");
    }
    greeted = true;
    byte[] payload = in.readNBytes(length);
    if (payload.length < length) {
      throw new EOFException();
    }
    // A finished stream may still get a window update or a reset.
    if (id == 0 || (id == stream && !ended)) {
      try {
        handle(type, id, new Frame(payload, flags));
      } catch (IndexOutOfBoundsException tooShort) {
        throw new IOException("a frame is too short", tooShort);
      }
    }
  }

  private void handle(int type, int id, Frame frame) throws IOException {
    switch (type) {
      case SETTINGS -> settings(frame);
      case PING -> pong(frame);
      case WINDOW_UPDATE -> widen(id, frame.number(0));
      case GOAWAY -> goAway(frame);
      case RST_STREAM -> throw new IOException("the node reset the stream: " + frame.number(0));
      case HEADERS, CONTINUATION -> header(type, frame);
      case DATA -> data(frame);
      default -> {
        // Frames of unknown types are ignored.
      }
    }
  }

  private void settings(Frame frame) throws IOException {
    if (frame.has(ACK)) {
      return;
    }
    for (int at = 0; at + 6 <= frame.payload.length; at += 6) {
      int which = frame.number(at) >>> 16;
      int value = frame.number(at + 2);
      if (which == INITIAL_WINDOW_SIZE) {
        streamWindow += value - initialWindow;
        initialWindow = value;
      } else if (which == MAX_FRAME_SIZE) {
        frameBytes = value;
      }
    }
    begin(0, SETTINGS, ACK, 0);
    sendMore();
  }

  private void pong(Frame frame) throws IOException {
    if (frame.has(ACK)) {
      pings--;
    } else {
      begin(frame.payload.length, PING, ACK, 0);
      out.write(frame.payload);
      out.flush();
    }
  }

  private void widen(int id, int by) throws IOException {
    if (id == 0) {
      connectionWindow += by;
    } else {
      streamWindow += by;
    }
    sendMore();
  }

  private void goAway(Frame frame) throws IOException {
    goingAway = true;
    if (frame.number(0) < stream) {
      throw new IOException("the node takes no more requests on this connection");
    }
  }

  private void header(int type, Frame frame) throws IOException {
    if (type == HEADERS) {
      endsWithHeaders = frame.has(END_STREAM);
    }
    int skipped = type == HEADERS && frame.has(PRIORITY) ? 5 : 0;
    frame.copy(skipped, type == HEADERS, block);
    if (block.size() > MAX_HEADER_BYTES) {
      throw new IOException("a header of more than " + MAX_HEADER_BYTES + " bytes");
    }
    if (frame.has(END_HEADERS)) {
      fields.addAll(HeaderBlock.read(block.toByteArray()));
      block.reset();
      ended = endsWithHeaders;
    }
  }

  private void data(Frame frame) throws IOException {
    consumedBytes += frame.payload.length;
    frame.copy(0, true, body);
    if (body.size() > maxBytes) {
      throw new IOException("an answer of more than " + maxBytes + " bytes");
    }
    ended = frame.has(END_STREAM);
  }

  /** A frame's payload, and what its flags say of it. */
  private static final class Frame {
    private final byte[] payload;
    private final int flags;

    Frame(byte[] payload, int flags) {
      this.payload = payload;
      this.flags = flags;
    }

    int number(int at) {
      return ByteBuffer.wrap(payload).getInt(at);
    }

    boolean has(int flag) {
      return (flags & flag) != 0;
    }

    /** Adds what is inside of the padding. */
    void copy(int skipped, boolean mayBePadded, ByteArrayOutputStream to) {
      boolean padded = mayBePadded && has(PADDED);
      int from = skipped + (padded ? 1 : 0);
      int padding = padded ? payload[0] & 0xff : 0;
      to.write(payload, from, payload.length - from - padding);
    }
  }
}
