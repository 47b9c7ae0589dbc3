// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.MoreInTheLongRun;
import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Receiver.RefusedException;
import dev.stele.server.port.Receiver.Staging;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.lifecycle.AddLifecycleHook;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.BeforeContainer;

/**
 * A transfer may be interrupted anywhere, and its bytes may be damaged on the way or on the disk.
 * The store still contains either its old state or that of the source.
 */
final class DamagedTransferTest {
  private static final long OWN = 20;
  private static final long AHEAD = 60;

  /**
   * Attempts without a fault that a transfer needs: one to find the damage, and one to complete.
   */
  private static final int ATTEMPTS = 2;

  private static Path directory;
  private static Copying.Image ahead;
  private static Copying.Image later;
  private static StateDigest aheadDigest;

  @BeforeContainer
  static void takeCheckpoints() throws IOException {
    directory = Files.createTempDirectory("damaged-transfers");
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, AHEAD);
      ahead = Copying.Image.of(source);
      aheadDigest = StateDigest.of(source);
      Copying.follow(source, AHEAD + 10);
      later = Copying.Image.of(source);
    }
  }

  @AfterContainer
  static void removeAll() throws IOException {
    DurableFiles.REAL.delete(directory);
  }

  @Property(tries = 10)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void aTransferEndsInTheStateOfItsSourceOrInNone(@ForAll("events") List<Event> events)
      throws IOException {
    Path target = directory.resolve("target");
    DurableFiles.REAL.delete(target);
    try (Transfer transfer = new Transfer(target)) {
      for (Event event : events) {
        event.happenTo(transfer);
      }
      transfer.finish();
    }
    try (RocksStateStore store = Copying.open(target)) {
      assertThat(StateDigest.of(store)).isEqualTo(aheadDigest);
    }
  }

  @Provide
  Arbitrary<List<Event>> events() {
    Arbitrary<Long> bytes = Arbitraries.longs().between(1, ahead.manifest().bytes());
    Arbitrary<Integer> file = Arbitraries.integers().between(0, ahead.files().size() - 1);
    Arbitrary<Double> place = Arbitraries.doubles().between(0, 0.99);
    Arbitrary<Event> event =
        Arbitraries.oneOf(
            bytes.map(count -> transfer -> transfer.copy(ahead, count)),
            bytes.map(count -> transfer -> transfer.copy(new Flipping(ahead), count)),
            bytes.map(count -> transfer -> transfer.copy(new Mixed(), count)),
            Combinators.combine(file, place)
                .as((number, at) -> transfer -> transfer.flipByte(number, at)),
            Combinators.combine(file, place)
                .as((number, at) -> transfer -> transfer.cutFile(number, at)),
            Arbitraries.just(Transfer::complete),
            Arbitraries.just(Transfer::restart));
    return event.list().ofMinSize(1).ofMaxSize(8);
  }

  /** Something that happens during a transfer. */
  private interface Event {
    void happenTo(Transfer transfer) throws IOException;
  }

  /** A node that receives a checkpoint. */
  private static final class Transfer implements AutoCloseable {
    private final Path target;
    private RocksStateStore store;
    private Staging staging;
    private boolean whole;

    Transfer(Path target) throws IOException {
      this.target = target;
      store = Copying.open(target);
      Copying.follow(store, OWN);
      store.flush();
      staging = begin();
    }

    private Staging begin() throws IOException {
      try {
        return store.intake().begin(ahead.manifest());
      } catch (RefusedException e) {
        return fail(e);
      }
    }

    void copy(Checkpoint from, long bytes) throws IOException {
      if (!whole) {
        Copying.copy(from, staging, bytes);
      }
    }

    void complete() throws IOException {
      if (whole || staging.missing().isPresent()) {
        return;
      }
      try {
        staging.complete();
        whole = true;
      } catch (RefusedException damaged) {
        assertThat(staging.missing()).isPresent();
      }
    }

    void restart() throws IOException {
      staging.close();
      store.close();
      store = Copying.open(target);
      assertThat(store.applied().index()).isEqualTo(whole ? AHEAD : OWN);
      if (!whole) {
        staging = begin();
      }
    }

    void flipByte(int number, double place) throws IOException {
      damage(
          number,
          (file, size) -> {
            ByteBuffer one = ByteBuffer.allocate(1);
            long at = (long) (size * place);
            file.read(one, at);
            one.put(0, (byte) (one.get(0) ^ 1));
            file.write(one.rewind(), at);
          });
    }

    /** Loses the end of a file, like a power loss. Only the next process can notice. */
    void cutFile(int number, double place) throws IOException {
      damage(number, (file, size) -> file.truncate((long) (size * place)));
      restart();
    }

    private void damage(int number, Damage damage) throws IOException {
      if (whole) {
        return;
      }
      String name = ahead.manifest().files().get(number).name();
      try (FileChannel file =
          FileChannel.open(
              target.resolve("db-2").resolve(name),
              StandardOpenOption.READ,
              StandardOpenOption.WRITE)) {
        if (file.size() > 0) {
          damage.inflict(file, file.size());
        }
      }
    }

    void finish() throws IOException {
      for (int attempt = 0; attempt < ATTEMPTS && !whole; attempt++) {
        copy(ahead, Long.MAX_VALUE);
        complete();
      }
      assertThat(whole).isTrue();
    }

    @Override
    public void close() {
      staging.close();
      store.close();
    }
  }

  private interface Damage {
    void inflict(FileChannel file, long size) throws IOException;
  }

  /** A network that sometimes changes a bit. */
  private record Flipping(Checkpoint of) implements Checkpoint {
    @Override
    public Manifest manifest() {
      return of.manifest();
    }

    @Override
    public byte[] read(String name, long offset, int length) throws IOException {
      byte[] bytes = of.read(name, offset, length);
      bytes[length - 1] ^= 4;
      return bytes;
    }

    @Override
    public void close() {}
  }

  /** A source that has changed to another checkpoint but sends its files under the old id. */
  private static final class Mixed implements Checkpoint {
    @Override
    public Manifest manifest() {
      return ahead.manifest();
    }

    @Override
    public byte[] read(String name, long offset, int length) {
      byte[] other = later.files().getOrDefault(name, new byte[0]);
      return Arrays.copyOfRange(
          Arrays.copyOf(other, (int) offset + length), (int) offset, (int) offset + length);
    }

    @Override
    public void close() {}
  }
}
