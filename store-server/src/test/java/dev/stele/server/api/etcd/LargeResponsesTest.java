// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdStubs.list;
import static dev.stele.server.api.etcd.EtcdStubs.put;
import static dev.stele.server.api.etcd.EtcdStubs.refusal;
import static dev.stele.server.api.etcd.EtcdStubs.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import dev.stele.proto.etcd.CompactionRequest;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeResponse;
import dev.stele.proto.etcd.RangeStreamResponse;
import dev.stele.proto.etcd.TxnResponse;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.transport.call.ChunkedResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Responses that are larger than one piece, or than the whole budget for responses. */
@Tag("integration")
final class LargeResponsesTest {
  private static final int KEYS = 20;
  private static final int VALUE_BYTES = 1 << 20;

  private static LocalCluster cluster;
  private static EtcdStubs node;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(1, Map.of("etcd.listen", LocalCluster.FREE_PORT));
    node = new EtcdStubs(cluster.etcdEndpoints().get(0));
    fill("large/");
  }

  @AfterAll
  static void stop() {
    node.close();
    cluster.close();
  }

  private static void fill(String prefix) {
    for (int i = 0; i < KEYS; i++) {
      node.kv().put(put(prefix + (100 + i), "").setValue(value(i)).build());
    }
  }

  private static ByteString value(int number) {
    byte[] bytes = new byte[VALUE_BYTES];
    Arrays.fill(bytes, (byte) number);
    return ByteString.copyFrom(bytes);
  }

  /** Without the values in the message of a failure. */
  private static void assertFilled(List<KeyValue> kvs) {
    assertThat(kvs.size()).isEqualTo(KEYS);
    assertThat(IntStream.range(0, KEYS).filter(i -> !kvs.get(i).getValue().equals(value(i))))
        .isEmpty();
  }

  @Test
  void aStreamedRangeMergesIntoTheWholeOne() {
    RangeResponse whole = node.kv().range(list("large/").build());
    List<RangeResponse> parts = new ArrayList<>();
    node.kv()
        .rangeStream(list("large/").build())
        .forEachRemaining(it -> parts.add(it.getRangeResponse()));

    assertFilled(whole.getKvsList());
    assertThat(parts.size()).isEqualTo(KEYS);
    assertThat(parts.stream().filter(RangeResponse::hasHeader).count()).isEqualTo(1);
    RangeResponse.Builder merged = RangeResponse.newBuilder();
    parts.forEach(merged::mergeFrom);
    assertThat(merged.build().equals(whole)).isTrue();
  }

  /** Kubernetes 1.37 takes a page's revision and count from the message with its last key. */
  @Test
  void everyStreamedPageEndsWithItsLastKeyAndItsTotals() {
    int keys = 7;
    for (int i = 0; i < keys; i++) {
      node.kv().put(put("events/" + i, "v".repeat(ChunkedResponse.USUAL_BYTES / 3)).build());
    }
    for (int limit = 0; limit <= keys + 1; limit++) {
      RangeRequest.Builder request = list("events/").setLimit(limit);
      assertStreamsLikeRange(request.clone().setKeysOnly(true).build());
      assertStreamsLikeRange(request.clone().setCountOnly(true).build());
      RangeResponse page = assertStreamsLikeRange(request.build());
      request.setRevision(page.getHeader().getRevision());
      while (page.getKvsCount() > 0) {
        node.kv().put(put("elsewhere", "").build());
        request.setKey(page.getKvs(page.getKvsCount() - 1).getKey().concat(EtcdStubs.text("\0")));
        page = assertStreamsLikeRange(request.build());
      }
    }
  }

  private static RangeResponse assertStreamsLikeRange(RangeRequest request) {
    RangeResponse whole = node.kv().range(request);
    Iterator<RangeStreamResponse> stream = node.kv().rangeStream(request);
    RangeResponse.Builder read = RangeResponse.newBuilder();
    do {
      read.mergeFrom(stream.next().getRangeResponse());
    } while (read.getKvsCount() < whole.getKvsCount());

    assertThat(read.build().equals(whole)).as("the page of %s", request).isTrue();
    assertThat(stream.hasNext()).isFalse();
    return whole;
  }

  @Test
  void pagesCountTheKeysOfTheirRevisionWhileKeysChange() {
    long revision = 0;
    for (int i = 10; i < 30; i++) {
      revision = node.kv().put(put("paged/" + i, "").build()).getHeader().getRevision();
    }
    RangeRequest.Builder page = list("paged/").setLimit(3);
    for (int first = 10, added = 0; first < 30; first += 3, added++) {
      page.setKey(text("paged/" + first));
      assertThat(node.kv().range(page.setRevision(revision).build()).getCount())
          .isEqualTo(30 - first);
      assertThat(node.kv().range(page.setRevision(0).build()).getCount())
          .isEqualTo(30 - first + added);
      node.kv().put(put("paged/new" + first, "").build());
    }
  }

  @Test
  void sortingByValueIsBoundedUnlessALimitIsSet() {
    RangeRequest.Builder sorted =
        list("large/")
            .setSortTarget(RangeRequest.SortTarget.VALUE)
            .setSortOrder(RangeRequest.SortOrder.DESCEND);

    assertThat(refusal(() -> node.kv().range(sorted.build())))
        .startsWith("RESOURCE_EXHAUSTED stele: sorting needs more than 16777216 bytes");
    RangeResponse best = node.kv().range(sorted.setLimit(2).build());
    assertThat(best.getKvsList().stream().map(kv -> kv.getKey().toStringUtf8()))
        .containsExactly("large/119", "large/118");
    assertThat(best.getCount()).isEqualTo(KEYS);
    assertThat(best.getMore()).isTrue();
  }

  @Test
  void aPausedReaderGetsItsRevisionAlthoughTheKeysAreDeletedAndCompacted() throws Exception {
    fill("paused/");
    PausedRange paused = new PausedRange(list("paused/").build());

    long revision = node.kv().deleteRange(delete("paused").build()).getHeader().getRevision();
    node.kv().compact(CompactionRequest.newBuilder().setRevision(revision).build());

    assertThat(paused.resume().getCode()).isEqualTo(Status.Code.OK);
    assertFilled(paused.response.join().getKvsList());
  }

  @Test
  void aDeleteReturnsAllPreviousValues() {
    fill("deleted/");

    assertFilled(node.kv().deleteRange(delete("deleted").setPrevKv(true).build()).getPrevKvsList());
  }

  private static DeleteRangeRequest.Builder delete(String directory) {
    return DeleteRangeRequest.newBuilder()
        .setKey(text(directory + "/"))
        .setRangeEnd(text(directory + "0"));
  }

  private static double callsInFlight() throws IOException {
    URI metrics = URI.create("http://" + cluster.node(0).httpAddress() + "/metrics");
    try (InputStream in = metrics.toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.matches("stele_api_calls[{ ].*"))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .findFirst()
          .orElseThrow();
    }
  }

  @Test
  @Tag("long")
  void stalledReadersHoldOnePieceEachAndAreCutOff() throws Exception {
    List<PausedRange> stalled = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      stalled.add(new PausedRange(list("large/").build()));
    }

    // Held whole, their responses would exceed the largest budget, which is 64 MiB.
    assertFilled(node.kv().range(list("large/").build()).getKvsList());
    // While memory is plentiful, a client may read nothing for 60 s.
    Awaitility.await().atMost(EtcdStubs.TIMEOUT.plusSeconds(60)).until(() -> callsInFlight() == 0);
    for (PausedRange reader : stalled) {
      assertThat(reader.resume().getCode()).isIn(Status.Code.INTERNAL, Status.Code.CANCELLED);
    }
  }

  @Test
  void aLargeRequestThatNestsWithoutEndIsRejected() {
    byte[] request = new byte[3 << 20];
    ByteBuffer out = ByteBuffer.wrap(request);
    // TxnRequest.success and RequestOp.request_txn in turn, each with a length of four bytes.
    for (int level = 0; out.remaining() >= 5; level++) {
      int rest = out.remaining() - 5;
      out.put((byte) (level % 2 == 0 ? 0x12 : 0x22));
      out.put((byte) (rest | 0x80))
          .put((byte) ((rest >> 7) | 0x80))
          .put((byte) ((rest >> 14) | 0x80))
          .put((byte) (rest >> 21));
    }
    MethodDescriptor<BytesValue, TxnResponse> raw =
        KVGrpc.getTxnMethod().toBuilder(
                new RawMarshaller(), KVGrpc.getTxnMethod().getResponseMarshaller())
            .build();

    assertThat(
            refusal(() ->
                ClientCalls.blockingUnaryCall(
                    node.channel,
                    raw,
                    CallOptions.DEFAULT,
                    BytesValue.of(ByteString.copyFrom(request)))))
        .startsWith("INVALID_ARGUMENT");
  }

  private static final class RawMarshaller implements MethodDescriptor.Marshaller<BytesValue> {
    @Override
    public InputStream stream(BytesValue value) {
      return value.getValue().newInput();
    }

    @Override
    public BytesValue parse(InputStream stream) {
      throw new UnsupportedOperationException("a client parses no requests");
    }
  }

  /** A range whose response has begun, and which the client does not read. */
  private static final class PausedRange extends ClientCall.Listener<RangeResponse> {
    private final ClientCall<RangeRequest, RangeResponse> call =
        node.channel.newCall(
            KVGrpc.getRangeMethod(), CallOptions.DEFAULT.withDeadlineAfter(3, TimeUnit.MINUTES));
    private final CompletableFuture<Metadata> begun = new CompletableFuture<>();
    private final CompletableFuture<RangeResponse> response = new CompletableFuture<>();
    private final CompletableFuture<Status> ended = new CompletableFuture<>();

    PausedRange(RangeRequest request) throws Exception {
      call.start(this, new Metadata());
      call.sendMessage(request);
      call.halfClose();
      begun.get(30, TimeUnit.SECONDS);
    }

    Status resume() {
      call.request(2);
      return ended.join();
    }

    @Override
    public void onHeaders(Metadata headers) {
      begun.complete(headers);
    }

    @Override
    public void onMessage(RangeResponse message) {
      response.complete(message);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      ended.complete(status);
    }
  }
}
