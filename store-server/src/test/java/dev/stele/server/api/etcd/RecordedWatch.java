// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** Records the events of all keys at one server. Like etcd's client, it resumes a broken stream. */
final class RecordedWatch extends ClientCall.Listener<WatchResponse> implements AutoCloseable {
  private final EtcdStubs server;
  private final List<Event> events = new ArrayList<>();
  private ClientCall<WatchRequest, WatchResponse> call;
  private long nextRevision;
  private int streams;
  private boolean closed;
  private Status lastEnd = Status.OK;
  private @Nullable WatchResponse cancellation;

  RecordedWatch(EtcdStubs server, long startRevision) {
    this.server = server;
    nextRevision = startRevision;
    open();
  }

  private synchronized void open() {
    if (closed) {
      return;
    }
    WatchCreateRequest.Builder create =
        WatchCreateRequest.newBuilder()
            .setKey(EtcdStubs.text("\0"))
            .setRangeEnd(RandomRequests.TO_THE_END)
            .setStartRevision(nextRevision)
            .setPrevKv(true);
    call =
        server.channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT.withWaitForReady());
    call.start(this, new Metadata());
    call.sendMessage(WatchRequest.newBuilder().setCreateRequest(create).build());
    call.request(Integer.MAX_VALUE);
  }

  @Override
  public synchronized void onMessage(WatchResponse response) {
    streams += response.getCreated() ? 1 : 0;
    cancellation = response.getCanceled() ? response : cancellation;
    for (Event event : response.getEventsList()) {
      Event.Builder brief = event.toBuilder().setKv(withChecksum(event.getKv()));
      if (event.hasPrevKv()) {
        brief.setPrevKv(withChecksum(event.getPrevKv()));
      }
      events.add(brief.build());
      nextRevision = event.getKv().getModRevision() + 1;
    }
  }

  private static KeyValue.Builder withChecksum(KeyValue kv) {
    CRC32 checksum = new CRC32();
    checksum.update(kv.getValue().asReadOnlyByteBuffer());
    return kv.toBuilder()
        .setValue(EtcdStubs.text(kv.getValue().size() + " bytes, CRC " + checksum.getValue()));
  }

  @Override
  public synchronized void onClose(Status status, Metadata trailers) {
    lastEnd = status;
    CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS).execute(this::open);
  }

  /** Waits for that revision, and returns all events, with checksums in place of their values. */
  List<Event> through(long revision) {
    await().pollInterval(Duration.ofMillis(10)).untilAsserted(() -> assertReached(revision));
    synchronized (this) {
      return List.copyOf(events);
    }
  }

  private synchronized void assertReached(long revision) {
    assertThat(cancellation).isNull();
    assertThat(nextRevision)
        .as("a watch whose last stream ended with %s", lastEnd)
        .isGreaterThan(revision);
  }

  /** How often the server has created this watch. */
  synchronized int streams() {
    return streams;
  }

  @Override
  public synchronized void close() {
    closed = true;
    call.cancel("the test is done with it", null);
  }
}
