// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.port.PeerIdentity;
import dev.stele.server.transport.call.Credentials;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Calls that no generated stub would make. */
final class RawCall {
  static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
          return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
          try {
            return stream.readAllBytes();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        }
      };

  private RawCall() {}

  /** How a call ended, or OK with no trailers once its first message came. */
  record End(Status status, Metadata trailers) {
    String reason() {
      String reason = trailers.get(StatusMapping.REASON);
      return reason == null ? "" : reason;
    }
  }

  static Metadata headers(String... namesAndValues) {
    Metadata headers = new Metadata();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      headers.put(
          Metadata.Key.of(namesAndValues[i], Metadata.ASCII_STRING_MARSHALLER),
          namesAndValues[i + 1]);
    }
    return headers;
  }

  /** What node {@code member} shows to n1. */
  static Metadata peerHeaders(String member, String secret) {
    return Credentials.of(new PeerIdentity(member, secret), "n1");
  }

  /**
   * All that a caller gets of one call.
   *
   * @param messages only the first one if there may be many
   */
  record Heard(Metadata headers, List<byte[]> messages, Status status, Metadata trailers) {
    String reason() {
      return new End(status, trailers).reason();
    }

    /** Every byte of it, as one character each. */
    String bytes() {
      StringBuilder all = new StringBuilder(status.toString());
      for (byte[] message : messages) {
        all.append(new String(message, StandardCharsets.ISO_8859_1));
      }
      for (Metadata metadata : List.of(headers, trailers)) {
        for (String name : metadata.keys()) {
          if (name.endsWith(Metadata.BINARY_HEADER_SUFFIX)) {
            Metadata.Key<byte[]> key = Metadata.Key.of(name, Metadata.BINARY_BYTE_MARSHALLER);
            all.append(new String(metadata.get(key), StandardCharsets.ISO_8859_1));
          } else {
            all.append(metadata.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)));
          }
        }
      }
      return all.toString();
    }
  }

  /** Sends one request, and keeps all that comes back. */
  static Heard listen(Channel channel, MethodDescriptor<?, ?> method, byte[] request) {
    CompletableFuture<Heard> heard = new CompletableFuture<>();
    ClientCall<byte[], byte[]> call =
        channel.newCall(
            method.toBuilder(BYTES, BYTES)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .build(),
            // Hashing a password takes seconds of CPU time.
            CallOptions.DEFAULT.withDeadlineAfter(30, TimeUnit.SECONDS));
    call.start(new Listener(method, heard), new Metadata());
    call.request(2);
    call.sendMessage(request);
    if (method.getType() != MethodDescriptor.MethodType.BIDI_STREAMING) {
      // A stream of watches would end at once.
      call.halfClose();
    }
    Heard all = heard.join();
    call.cancel("heard enough", null);
    return all;
  }

  private static final class Listener extends ClientCall.Listener<byte[]> {
    private final boolean one;
    private final CompletableFuture<Heard> heard;
    private final List<byte[]> messages = new ArrayList<>();
    private Metadata first = new Metadata();

    Listener(MethodDescriptor<?, ?> method, CompletableFuture<Heard> heard) {
      one = method.getType().serverSendsOneMessage();
      this.heard = heard;
    }

    @Override
    public void onHeaders(Metadata headers) {
      first = headers;
    }

    @Override
    public void onMessage(byte[] message) {
      messages.add(message);
      if (!one) {
        heard.complete(new Heard(first, List.copyOf(messages), Status.OK, new Metadata()));
      }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      heard.complete(new Heard(first, messages, status, trailers));
    }
  }

  static End call(
      Channel channel, MethodDescriptor<?, ?> method, Metadata headers, byte[]... requests) {
    CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(10, TimeUnit.SECONDS);
    return call(channel, method, options, headers, requests);
  }

  static End call(
      Channel channel,
      MethodDescriptor<?, ?> method,
      CallOptions options,
      Metadata headers,
      byte[]... requests) {
    CompletableFuture<End> end = new CompletableFuture<>();
    ClientCall<byte[], byte[]> call =
        channel.newCall(
            method.toBuilder(BYTES, BYTES)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .build(),
            options);
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(byte[] message) {
            if (!method.getType().serverSendsOneMessage()) {
              end.complete(new End(Status.OK, new Metadata()));
            }
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            end.complete(new End(status, trailers));
          }
        },
        headers);
    call.request(2);
    for (byte[] request : requests) {
      call.sendMessage(request);
    }
    call.halfClose();
    End ended = end.join();
    call.cancel("seen enough", null);
    return ended;
  }
}
