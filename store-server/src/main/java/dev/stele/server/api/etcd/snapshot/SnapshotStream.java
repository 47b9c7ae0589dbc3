// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.etcd.SnapshotResponse;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.api.etcd.EtcdStreams;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.ResponseStream;
import io.grpc.Status;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Sends the bytes of one snapshot as messages. Writing blocks while the client is behind. */
final class SnapshotStream extends OutputStream {
  static final int CHUNK_BYTES = 128 << 10;

  /** How long a client may read nothing. Meanwhile it blocks other snapshots. */
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

  /** Bounds how long a slow client keeps history from being reclaimed. */
  private static final Duration LONGEST = Duration.ofHours(1);

  private final ResponseStream responses;
  private final Ticker ticker;
  private final long deadlineNanos;
  private final Semaphore wakeUps = new Semaphore(0);
  private final SnapshotResponse.Builder message =
      SnapshotResponse.newBuilder().setVersion(EtcdHeaders.MINOR_VERSION);
  private volatile boolean isCancelled;
  private Runnable beforeWait = () -> {};
  private byte[] chunk = new byte[0];
  private int filled;
  private long remainingBytes;

  SnapshotStream(ResponseStream responses, Ticker ticker) {
    this.responses = responses;
    this.ticker = ticker;
    deadlineNanos = ticker.nanos() + LONGEST.toNanos();
  }

  /** Signals that the client can accept more data. Callable from any thread. */
  void ready() {
    wakeUps.release();
  }

  /** Signals that the call has ended. Callable from any thread. */
  void cancel() {
    isCancelled = true;
    wakeUps.release();
  }

  /**
   * @throws RefusedException if the work on this snapshot must stop
   */
  void check() {
    if (Thread.currentThread().isInterrupted()) {
      throw new RefusedException(EtcdStreams.STOPPING);
    }
    if (isCancelled) {
      throw new RefusedException(EtcdStreams.retry("the call was cancelled"));
    }
    if (ticker.nanos() - deadlineNanos > 0) {
      throw timeout("the snapshot took more than " + LONGEST.toMinutes() + " minutes");
    }
  }

  /**
   * @param pause runs before each message, which may have to wait for the client
   */
  void begin(ResponseHeader header, long databaseBytes, Runnable pause) {
    message.setHeader(header);
    remainingBytes = databaseBytes;
    beforeWait = pause;
    chunk = new byte[CHUNK_BYTES];
  }

  @Override
  public void write(int b) throws IOException {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    for (int done = 0; done < length; ) {
      int part = Math.min(length - done, chunk.length - filled);
      System.arraycopy(bytes, offset + done, chunk, filled, part);
      filled += part;
      done += part;
      if (filled == chunk.length || filled == remainingBytes) {
        remainingBytes -= filled;
        send(chunk, filled);
        filled = 0;
      }
    }
  }

  /** Sends the checksum, and returns once it is on its way to the client. */
  void finish(byte[] checksum) throws IOException {
    send(checksum, checksum.length);
    responses.expireAt(ticker.nanos() + STALL_TIMEOUT.toNanos());
  }

  private void send(byte[] blob, int length) throws IOException {
    beforeWait.run();
    awaitClient();
    message
        .setRemainingBytes(remainingBytes)
        .setBlob(UnsafeByteOperations.unsafeWrap(blob, 0, length));
    responses.send(List.of(Bytes.wrap(message.build().toByteArray())));
  }

  private void awaitClient() throws InterruptedIOException {
    long stallNanos = ticker.nanos() + STALL_TIMEOUT.toNanos();
    wakeUps.drainPermits();
    for (check(); !responses.isReady(); check()) {
      if (ticker.nanos() - stallNanos > 0) {
        throw timeout("the client read nothing for " + STALL_TIMEOUT.toSeconds() + " s");
      }
      try {
        boolean unused = wakeUps.tryAcquire(1, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
    }
  }

  private static RefusedException timeout(String why) {
    return new RefusedException(
        EtcdErrors.verbatim(Reason.LIMIT_REACHED, Status.Code.DEADLINE_EXCEEDED, "stele: " + why));
  }
}
