// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.aging;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Clients that keep a pipeline and a watch stream open for the whole run. Each minute, a pipeline
 * carries as many bytes as a keep-alive stream does in most of a day. They use the protocol
 * directly, because the Java client would hide a broken stream by opening another.
 */
final class Residents implements AutoCloseable {
  static final int COUNT = 500;

  /** Even a short or slow run does this many rounds, of 28 KiB for each client. */
  private static final int MIN_ROUNDS = 10;

  private static final long TURN_MILLIS = TimeUnit.MINUTES.toMillis(1) / MIN_ROUNDS / COUNT;
  private static final long TIMEOUT_MINUTES = 2;
  private static final int IN_FLIGHT = 16;
  private static final CallBatch READS = reads();

  private final List<Resident> all = new ArrayList<>();
  private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
  private final Semaphore free = new Semaphore(IN_FLIGHT);
  private final CompletableFuture<String> failure = new CompletableFuture<>();
  private volatile boolean reachedLimit;
  private long turns;

  /** Reads of long keys that do not exist: many bytes for little work, and none for the store. */
  private static CallBatch reads() {
    CallBatch.Builder batch = CallBatch.newBuilder();
    ByteString key = ByteString.copyFromUtf8(QuietLoad.PREFIX + "x".repeat(440));
    for (int id = 1; id <= 4; id++) {
      var txn = batch.addCallsBuilder().setId(id).setTimeoutMillis(60_000).getTxnBuilder();
      for (int i = 0; i < 16; i++) {
        txn.addThenBuilder().getGetBuilder().setKey(key);
      }
    }
    return batch.build();
  }

  /** Connects the clients, and returns once each has used its streams. */
  void connect(String endpoint, ChannelCredentials credentials)
      throws IOException, InterruptedException {
    for (int i = 0; i < COUNT; i++) {
      acquire(1);
      Resident resident =
          new Resident(Grpc.newChannelBuilder(endpoint, credentials).directExecutor().build());
      all.add(resident);
      resident.send();
    }
    turns = COUNT;
    awaitIdle();
  }

  void start() {
    Object unused =
        thread.scheduleWithFixedDelay(
            () -> {
              if (free.tryAcquire()) {
                next();
              }
            },
            0,
            TURN_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  private void next() {
    all.get((int) (turns++ % COUNT)).send();
  }

  boolean hasFailed() {
    return failure.isDone();
  }

  /** Whether the node has refused a watch for lack of memory or another resource. */
  boolean hasReachedLimit() {
    return reachedLimit;
  }

  /**
   * Ends the traffic, leaves the streams open, and describes what was done.
   *
   * @throws IOException if a stream has ended, or a watch was refused
   */
  String stop() throws IOException, InterruptedException {
    thread.shutdown();
    if (!thread.awaitTermination(TIMEOUT_MINUTES, TimeUnit.MINUTES)) {
      throw new IOException("the long-lived clients did not stop");
    }
    while (turns < (long) MIN_ROUNDS * COUNT) {
      acquire(1);
      next();
    }
    awaitIdle();
    long kibibytes = (turns / COUNT * READS.getSerializedSize()) >> 10;
    return COUNT + " long-lived clients sent " + kibibytes + " KiB each";
  }

  private void awaitIdle() throws IOException, InterruptedException {
    acquire(IN_FLIGHT);
    free.release(IN_FLIGHT);
  }

  private void acquire(int count) throws IOException, InterruptedException {
    if (!free.tryAcquire(count, TIMEOUT_MINUTES, TimeUnit.MINUTES) || failure.isDone()) {
      throw new IOException("a long-lived client failed: " + failure.getNow("no response"));
    }
  }

  private void fail(String why) {
    if (failure.complete(why)) {
      free.release(IN_FLIGHT);
    }
  }

  @Override
  public void close() {
    thread.shutdownNow();
    all.forEach(resident -> resident.channel.shutdownNow());
  }

  /** In each turn it reads, and then replaces its watch. */
  private final class Resident {
    final ManagedChannel channel;
    private final StreamObserver<CallBatch> calls;
    private final StreamObserver<WatchRequest> watches;
    private long answers;
    private long watchId;

    Resident(ManagedChannel channel) {
      this.channel = channel;
      calls = PipelineGrpc.newStub(channel).exchange(observer(this::answered));
      watches = WatchGrpc.newStub(channel).watch(observer(this::watched));
    }

    void send() {
      calls.onNext(READS);
    }

    /** A read may fail while the leader changes. Only the stream must survive. */
    private void answered(AnswerBatch batch) {
      answers += batch.getAnswersCount();
      if (answers % READS.getCallsCount() != 0) {
        return;
      }
      WatchRequest.Builder request = WatchRequest.newBuilder();
      if (watchId > 0) {
        request.getCancelBuilder().setWatchId(watchId);
        watches.onNext(request.build());
      }
      request
          .getCreateBuilder()
          .setWatchId(++watchId)
          .getSelectorBuilder()
          .setPrefix(ByteString.copyFromUtf8(QuietLoad.PREFIX + "quiet/" + watchId));
      watches.onNext(request.build());
    }

    private void watched(WatchResponse response) {
      if (response.hasCreated()) {
        free.release();
      } else if (response.hasRefused()) {
        if (response.getRefused().getProblem().getReason().equals("LIMIT_REACHED")) {
          reachedLimit = true;
        }
        fail("its watch was refused: " + response.getRefused());
      }
    }

    private <T> StreamObserver<T> observer(Consumer<T> next) {
      return new StreamObserver<>() {
        @Override
        public void onNext(T response) {
          next.accept(response);
        }

        @Override
        public void onError(Throwable cause) {
          fail("its stream failed: " + cause);
        }

        @Override
        public void onCompleted() {
          fail("its stream ended");
        }
      };
    }
  }
}
