// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.OpenCheckpointRequest;
import dev.stele.proto.peer.v1.OpenCheckpointResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.ReadCheckpointRequest;
import dev.stele.proto.peer.v1.ReadCheckpointResponse;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.peer.CheckpointSender;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class CheckpointServiceTest {
  private final byte[] state = new byte[3 * CheckpointSender.CHUNK_BYTES + 17];
  private final AtomicInteger taken = new AtomicInteger();
  private final AtomicInteger closed = new AtomicInteger();
  private TestNode node;
  private PeerGrpc.PeerBlockingStub peer;

  @BeforeEach
  void start() throws IOException {
    new Random(7).nextBytes(state);
    node = TestNode.formed("n1");
    node.checkpoints = this::take;
    peer =
        PeerGrpc.newBlockingStub(node.channel())
            .withInterceptors(
                MetadataUtils.newAttachHeadersInterceptor(
                    RawCall.peerHeaders("n2", TestNode.SECRET)));
  }

  @AfterEach
  void stop() {
    node.close();
    assertThat(closed).hasValue(taken.get());
  }

  private Checkpoint take() {
    LogPosition applied = node.context.store().applied();
    Manifest manifest =
        new Manifest(
            "copy-" + taken.incrementAndGet(),
            1,
            "c",
            2,
            applied,
            9,
            List.of(new Manifest.File("1.sst", state.length, "ab".repeat(32))));
    return new Checkpoint() {
      @Override
      public Manifest manifest() {
        return manifest;
      }

      @Override
      public byte[] read(String name, long offset, int length) {
        if (!name.equals("1.sst")) {
          throw new IllegalArgumentException("name: the checkpoint has no such file");
        }
        return Arrays.copyOfRange(
            state, (int) offset, (int) Math.min(state.length, offset + length));
      }

      @Override
      public void close() {
        closed.incrementAndGet();
      }
    };
  }

  private static OpenCheckpointRequest open(long index) {
    return OpenCheckpointRequest.newBuilder().setGroupId(TestNode.GROUP).setIndex(index).build();
  }

  private static ReadCheckpointRequest.Builder read(String id, long offset) {
    return ReadCheckpointRequest.newBuilder()
        .setGroupId(TestNode.GROUP)
        .setId(id)
        .setName("1.sst")
        .setOffset(offset);
  }

  @Test
  void slowCheckpointReportsInProgressAndIsCreatedOnce() {
    node.checkpoints =
        new Checkpoints() {
          @Override
          public Checkpoint take() {
            return CheckpointServiceTest.this.take();
          }

          @Override
          public Checkpoint take(Runnable progress) {
            node.nanos.addAndGet(CheckpointSender.REPORT_EVERY.toNanos());
            progress.run();
            return take();
          }
        };

    assertThatThrownBy(() -> peer.openCheckpoint(open(0)))
        .hasMessageContaining(Checkpoints.IN_PROGRESS);

    assertThat(peer.openCheckpoint(open(0)).getId()).isEqualTo("copy-1");
  }

  private byte[] all(ReadCheckpointRequest request) {
    ByteString bytes = ByteString.EMPTY;
    Iterator<ReadCheckpointResponse> pieces = peer.readCheckpoint(request);
    while (pieces.hasNext()) {
      ByteString piece = pieces.next().getContent();
      assertThat(piece.size()).isBetween(1, CheckpointSender.CHUNK_BYTES);
      bytes = bytes.concat(piece);
    }
    return bytes.toByteArray();
  }

  @Test
  void checkpointIsReadableFromAnyOffset() {
    OpenCheckpointResponse offer = peer.openCheckpoint(open(0));
    assertThat(offer.getFilesList())
        .singleElement()
        .satisfies(file -> assertThat(file.getBytes()).isEqualTo(state.length));
    assertThat(offer.getConfiguration().toByteArray()).containsExactly(7);
    assertThat(all(read(offer.getId(), 0).build())).isEqualTo(state);
    assertThat(all(read(offer.getId(), 300_000).build()))
        .isEqualTo(Arrays.copyOfRange(state, 300_000, state.length));
    assertThat(all(read(offer.getId(), state.length).build())).isEmpty();
  }

  @Test
  void callersShareCheckpointUntilNewerIsNeeded() {
    long first = peer.openCheckpoint(open(0)).getIndex();
    assertThat(peer.openCheckpoint(open(first)).getId()).isEqualTo("copy-1");
    node.decide(new FormCluster(TestNode.CLUSTER, 1, Collections.emptySortedMap()));
    assertThat(peer.openCheckpoint(open(first)).getId()).isEqualTo("copy-1");
    assertThat(peer.openCheckpoint(open(first + 1)).getId()).isEqualTo("copy-2");
    assertThat(closed).hasValue(1);
    assertThat(Refused.by(() -> all(read("copy-1", 0).build())).reason())
        .isEqualTo(Reason.NOT_FOUND);
  }

  @Test
  void requestForMissingDataIsRejectedWithReason() {
    long applied = node.context.store().applied().index();
    Refused tooFar = Refused.by(() -> peer.openCheckpoint(open(applied + 1)));
    assertThat(tooFar.reason()).isEqualTo(Reason.NOT_FOUND);
    String id = peer.openCheckpoint(open(0)).getId();
    assertThat(Refused.by(() -> all(read(id, 0).setName("../1.sst").build())).reason())
        .isEqualTo(Reason.NOT_FOUND);
    assertThat(Refused.by(() -> all(read(id, 0).setGroupId("other").build())).field())
        .isEqualTo("group_id");
    assertThat(
            Refused.by(() -> peer.openCheckpoint(OpenCheckpointRequest.getDefaultInstance()))
                .field())
        .isEqualTo("group_id");
  }

  @Test
  void corruptNodeNeitherStartsNorContinuesTransfer() {
    String id = peer.openCheckpoint(open(0)).getId();
    node.alarms.raise(Alarm.CORRUPT, "a test says so");
    assertThat(Refused.by(() -> peer.openCheckpoint(open(0))).reason()).isEqualTo(Reason.CORRUPT);
    assertThat(Refused.by(() -> all(read(id, 0).build())).reason()).isEqualTo(Reason.CORRUPT);
  }

  @Test
  void nodeServesNoCheckpointWhileItsConfigurationIsUnknown() {
    Supplier<Bytes> known = node.configuration;
    node.configuration =
        () -> {
          throw new UncheckedIOException(new IOException("the configuration is lost"));
        };

    assertThatThrownBy(() -> peer.openCheckpoint(open(0)))
        .hasMessageContaining("no checkpoint: the configuration is lost");

    node.configuration = known;
    assertThat(peer.openCheckpoint(open(0)).getConfiguration().toByteArray()).containsExactly(7);
  }

  @Test
  void onlyLeaderServesCheckpointDuringHashDispute() {
    node.alarms.raise(Alarm.DISPUTED, "a test says so");
    assertThat(peer.openCheckpoint(open(0)).getId()).isEqualTo("copy-1");
    node.standing = TestNode.following(Optional.of("n2"));
    assertThat(Refused.by(() -> peer.openCheckpoint(open(0))).reason()).isEqualTo(Reason.CORRUPT);
  }

  @Test
  void statusShowsSnapshotInstallProgress() {
    node.copying = Optional.of("installing a snapshot from n2: 43%");
    assertThat(
            peer.node(NodeRequest.newBuilder().setGroupId(TestNode.GROUP).build())
                .getStatus()
                .getDetail())
        .isEqualTo("installing a snapshot from n2: 43%");
  }
}
