// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import dev.stele.client.error.Reason;
import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsContext;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The access token that authenticates this client. A token file is reread every ten seconds while
 * there are calls, and when a node rejects the token. If the file no longer contains a token, the
 * current one is kept. Thread-safe.
 */
public final class TokenSource implements ClientInterceptor {
  private static final long REFRESH_NANOS = TlsContext.REFRESH_EVERY.toNanos();

  /** The header that carries the token. */
  static final Metadata.Key<String> HEADER =
      Metadata.Key.of(AccessToken.HEADER, Metadata.ASCII_STRING_MARSHALLER);

  private final @Nullable Path file;
  private final LongSupplier nanoTime;
  private final AtomicLong readNanos;
  private volatile NumberedToken shown;

  /**
   * @param number counts the tokens that this client has had
   */
  private record NumberedToken(AccessToken token, int number) {}

  private TokenSource(AccessToken token, @Nullable Path file, LongSupplier nanoTime) {
    this.shown = new NumberedToken(token, 0);
    this.file = file;
    this.nanoTime = nanoTime;
    this.readNanos = new AtomicLong(nanoTime.getAsLong());
  }

  /**
   * A fixed token.
   *
   * @throws IllegalArgumentException if {@code text} is not a token. The message does not include
   *     the text
   */
  public static TokenSource of(String text) {
    AccessToken token =
        AccessToken.of(text)
            .orElseThrow(
                () -> new IllegalArgumentException("the token contains invalid characters"));
    return new TokenSource(token, null, () -> 0);
  }

  /**
   * A token read from {@code file}.
   *
   * @param nanoTime a monotonic clock
   * @throws IllegalArgumentException if the file contains no token
   */
  public static TokenSource in(Path file, LongSupplier nanoTime) {
    return new TokenSource(read(file), file, nanoTime);
  }

  private static AccessToken read(Path file) {
    try {
      if (Files.size(file) > 2L * AccessToken.MAX_CHARS) {
        throw new IllegalArgumentException(file + " is too large to be a token file");
      }
      return AccessToken.of(Files.readString(file).strip())
          .orElseThrow(
              () -> new IllegalArgumentException(file + " must contain a token on a single line"));
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot read the token file " + file + ": " + e, e);
    }
  }

  /** A number that changes when the token changes. */
  int number() {
    Path source = file;
    if (source != null) {
      long last = readNanos.get();
      long now = nanoTime.getAsLong();
      if (now - last >= REFRESH_NANOS && readNanos.compareAndSet(last, now)) {
        refresh(source);
      }
    }
    return shown.number();
  }

  private void refresh(Path source) {
    NumberedToken before = shown;
    try {
      AccessToken next = read(source);
      if (!next.equals(before.token())) {
        shown = new NumberedToken(next, before.number() + 1);
      }
    } catch (IllegalArgumentException unusable) {
      LoggerFactory.getLogger(TokenSource.class)
          .atWarn()
          .addKeyValue("reason", unusable.getMessage())
          .log(
              "cannot reload the access token, keeping the previous one: " + unusable.getMessage());
    }
  }

  /** Whether the client has another token than {@code refused}, or finds one now. */
  private boolean hasReplaced(AccessToken refused) {
    Path source = file;
    if (source != null && shown.token().equals(refused)) {
      refresh(source);
    }
    return !shown.token().equals(refused);
  }

  /**
   * Sends the token with each call on an encrypted channel. If a node rejects a token that has
   * since been replaced, the call may be retried.
   */
  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(
      MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
      @Override
      public void start(Listener<A> listener, Metadata headers) {
        AccessToken token = shown.token();
        headers.put(HEADER, token.headerValue());
        super.start(
            new SimpleForwardingClientCallListener<>(listener) {
              @Override
              public void onClose(Status status, Metadata trailers) {
                boolean isOver =
                    status.getCode() == Status.Code.UNAUTHENTICATED && hasReplaced(token);
                super.onClose(status, isOver ? replaced() : trailers);
              }
            },
            headers);
      }
    };
  }

  /** Trailers that mark the call as retriable and without effect. */
  private static Metadata replaced() {
    ErrorInfo info =
        ErrorInfo.newBuilder().setDomain("stele").setReason(Reason.NO_QUORUM.name()).build();
    com.google.rpc.Status status =
        com.google.rpc.Status.newBuilder()
            .setCode(Status.Code.UNAUTHENTICATED.value())
            .addDetails(Any.pack(info))
            .build();
    return Objects.requireNonNull(StatusProto.toStatusException(status).getTrailers());
  }
}
