// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.transport.Http2Connection.Answer;
import dev.stele.client.internal.transport.SocketChannels.Connection;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.Deadline;
import io.grpc.InternalMetadata;
import io.grpc.InternalStatus;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One request and its response, on a thread of its own. Its listener is told once that it ended. It
 * returns its connection to the channel after a response, and closes it otherwise.
 */
final class SocketCall<Q, A> extends ClientCall<Q, A> {
  /** What gRPC puts before a message: whether it is compressed, and its length. */
  private static final int PREFIX_BYTES = 5;

  private static final byte[] HTTP_STATUS = HeaderBlock.ascii(":status");
  private static final int HTTP_OK = 200;

  private final SocketChannels.SocketChannel channel;
  private final MethodDescriptor<Q, A> method;
  private final CallOptions options;
  private final AtomicReference<@Nullable Listener<A>> listener = new AtomicReference<>();
  private final AtomicReference<@Nullable Socket> socket = new AtomicReference<>();
  private Metadata headers = new Metadata();
  private byte[] request = new byte[0];

  SocketCall(
      SocketChannels.SocketChannel channel, MethodDescriptor<Q, A> method, CallOptions options) {
    this.channel = channel;
    this.method = method;
    this.options = options;
  }

  @Override
  public void start(Listener<A> responseListener, Metadata sent) {
    headers = sent;
    listener.set(responseListener);
  }

  @Override
  public void request(int numMessages) {
    // There is one answer, and it is always wanted.
  }

  @Override
  public void sendMessage(Q message) {
    try (InputStream encoded = method.streamRequest(message)) {
      byte[] bytes = encoded.readAllBytes();
      request =
          ByteBuffer.allocate(PREFIX_BYTES + bytes.length)
              .put((byte) 0)
              .putInt(bytes.length)
              .put(bytes)
              .array();
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public void halfClose() {
    if (!channel.begins(this, options)) {
      end(Status.UNAVAILABLE.withDescription("the client is closed"));
      return;
    }
    Thread thread = new Thread(this::run, channel.threadName());
    thread.setDaemon(true);
    thread.start();
  }

  @Override
  public void cancel(@Nullable String why, @Nullable Throwable cause) {
    end(Status.CANCELLED.withDescription(why).withCause(cause));
  }

  /** Ends the call, unless it has ended: the time is over, or the client is closed. */
  void end(Status status) {
    end(status, new Metadata(), null);
  }

  private void end(Status status, Metadata trailers, @Nullable A answer) {
    Listener<A> told = listener.getAndSet(null);
    if (told == null) {
      return;
    }
    channel.ended(this);
    close();
    if (answer != null) {
      told.onMessage(answer);
    }
    told.onClose(status, trailers);
  }

  private void close() {
    Socket open = socket.getAndSet(null);
    if (open != null) {
      SocketChannels.close(open);
    }
  }

  /** Makes the end of this call close {@code used}. */
  private void own(Socket used) {
    socket.set(used);
    if (listener.get() == null) {
      close();
    }
  }

  private void run() {
    try {
      Connection connection = connection();
      told();
      Answer answer = connection.http().ask(header(), request);
      if (socket.getAndSet(null) != null) {
        channel.keep(connection);
      }
      read(answer);
    } catch (UnknownHostException e) {
      end(
          Status.UNAVAILABLE
              .withDescription("Unable to resolve host " + channel.host())
              .withCause(e));
    } catch (IOException e) {
      end(Status.UNAVAILABLE.withDescription("io exception: " + e.getMessage()).withCause(e));
    } catch (RuntimeException | Error e) {
      end(Status.INTERNAL.withDescription("cannot parse the response").withCause(e));
    }
  }

  private Connection connection() throws IOException {
    Connection idle = channel.takeIdle();
    if (idle != null) {
      own(idle.socket());
      if (idle.http().isReusable(channel.connectTimeoutMillis())) {
        return idle;
      }
      close();
    }
    return channel.start(connect());
  }

  private byte[] header() {
    Deadline deadline = options.getDeadline();
    long left =
        deadline == null ? Integer.MAX_VALUE : deadline.timeRemaining(TimeUnit.MILLISECONDS);
    return HeaderBlock.request(
        channel.isEncrypted(),
        channel.authority(),
        "/" + method.getFullMethodName(),
        Math.max(1, left),
        headers.get(TokenSource.HEADER));
  }

  /** Connects to the first address of the host that takes a connection. */
  private Socket connect() throws IOException {
    IOException failure = new UnknownHostException(channel.host());
    for (InetAddress address : InetAddress.getAllByName(channel.host())) {
      Socket tried = new Socket(Proxy.NO_PROXY);
      own(tried);
      try {
        tried.setTcpNoDelay(true);
        tried.connect(
            new InetSocketAddress(address, channel.port()), channel.connectTimeoutMillis());
        return tried;
      } catch (SocketTimeoutException late) {
        failure = new ConnectException(late.getMessage());
      } catch (IOException e) {
        failure = e;
      }
      tried.close();
    }
    throw failure;
  }

  /** From now on the request may leave this process, which those who sent a write want to know. */
  private void told() {
    for (ClientStreamTracer.Factory tracers : options.getStreamTracerFactories()) {
      Metadata headers = new Metadata();
      tracers
          .newClientStreamTracer(ClientStreamTracer.StreamInfo.newBuilder().build(), headers)
          .streamCreated(Attributes.EMPTY, headers);
    }
  }

  private void read(Answer answer) throws IOException {
    Metadata trailers = InternalMetadata.newMetadata(answer.fields().toArray(byte[][]::new));
    Status status = trailers.get(InternalStatus.CODE_KEY);
    if (status == null) {
      end(withoutGrpc(answer.fields()), trailers, null);
      return;
    }
    DataInputStream body = answer.body();
    if (!status.isOk() || body.available() == 0) {
      end(status.withDescription(trailers.get(InternalStatus.MESSAGE_KEY)), trailers, null);
      return;
    }
    if (body.read() != 0 || body.readInt() != body.available()) {
      end(
          Status.INTERNAL.withDescription("the response is not a single uncompressed message"),
          trailers,
          null);
      return;
    }
    end(status, trailers, method.parseResponse(body));
  }

  /** What something between client and node answered, as gRPC's mapping from HTTP has it. */
  private static Status withoutGrpc(List<byte[]> fields) {
    int code = HTTP_OK;
    for (int i = 0; i + 1 < fields.size(); i += 2) {
      if (Arrays.equals(fields.get(i), HTTP_STATUS)) {
        code = Integer.parseInt(new String(fields.get(i + 1), StandardCharsets.US_ASCII));
      }
    }
    Status status =
        switch (code) {
          case 400 -> Status.INTERNAL;
          case 401 -> Status.UNAUTHENTICATED;
          case 403 -> Status.PERMISSION_DENIED;
          case 404 -> Status.UNIMPLEMENTED;
          case 429, 502, 503, 504 -> Status.UNAVAILABLE;
          default -> Status.UNKNOWN;
        };
    return status.withDescription("HTTP status code " + code);
  }
}
