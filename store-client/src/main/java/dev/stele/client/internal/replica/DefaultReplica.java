// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.log.Log;
import dev.stele.client.internal.replica.DiskCopy.CopyWriter;
import dev.stele.client.internal.watch.Watches;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.client.replica.ReplicaView;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** A replica: puts its parts together. */
final class DefaultReplica implements Replica {
  private final ViewPublisher publisher;
  private final ReplicaSync sync;
  private final Watches watches;
  private final ReplicaProblems problems;
  private final @Nullable CopyWriter copyWriter;

  DefaultReplica(
      ViewPublisher publisher,
      ReplicaSync sync,
      Watches watches,
      ReplicaProblems problems,
      @Nullable CopyWriter copyWriter) {
    this.publisher = publisher;
    this.sync = sync;
    this.watches = watches;
    this.problems = problems;
    this.copyWriter = copyWriter;
  }

  void begin() {
    sync.begin();
  }

  /** Where its listeners run. */
  Executor executor() {
    return watches.executor();
  }

  @Override
  public void awaitReady(Duration atMost) {
    if (publisher.await(null, atMost).isEmpty()) {
      throw nothingYet();
    }
  }

  @Override
  public Optional<ReplicaView> awaitChange(ReplicaView known, Duration atMost) {
    return publisher.await(known, atMost);
  }

  @Override
  public ReplicaView view() {
    DefaultReplicaView now = publisher.served();
    if (now == null) {
      throw nothingYet();
    }
    return now;
  }

  /** Has the store say how far it is, so that what is read is known to be at that revision. */
  void requestProgress() {
    sync.requestProgress();
  }

  UnavailableException nothingYet() {
    return ViewPublisher.empty(why());
  }

  private String why() {
    String refused = publisher.refused().map(last -> "refused: " + last.reason()).orElse("");
    String troubles = problems.troubles().orElse("");
    String files = String.join("; ", problems.passedOver());
    String all = String.join("; ", refused, troubles, files).replaceAll("^(; )+|(; )+$", "");
    return all.isEmpty() ? "no file, and no answer of the store yet" : all;
  }

  @Override
  public ReplicaStatus status() {
    return new ReplicaStatus(
        Optional.ofNullable(publisher.served()).map(DefaultReplica::state),
        publisher.refused(),
        problems.troubles(),
        problems.passedOver());
  }

  /** What it selects, for log lines. */
  String selected() {
    return problems.selected;
  }

  static ReplicaStatus.State state(ReplicaView view) {
    return new ReplicaStatus.State(
        view.clusterId(), view.epoch(), view.revision(), view.size(), view.age(), view.source());
  }

  @Override
  public void close() {
    sync.close();
    watches.close();
    if (copyWriter != null) {
      copyWriter.close();
    }
    publisher.close();
  }

  /** The current problems of a replica. Each is logged when it begins. Thread-safe. */
  static final class ReplicaProblems {
    private static final Log LOG = Log.of(ReplicaProblems.class);

    private final String selected;
    private final Map<About, String> troubles = new EnumMap<>(About.class);
    private final Deque<String> passedOver = new ArrayDeque<>();

    /** What a problem is about. */
    enum About {
      /** The replica cannot follow the store. */
      STORE("follow the store"),
      /** The replica cannot report what it has applied. */
      REPORTS("report what it has applied"),
      /** The disk copy cannot be written. */
      COPY("write its disk copy");

      private final String step;

      About(String step) {
        this.step = step;
      }
    }

    ReplicaProblems(String selected) {
      this.selected = selected;
    }

    synchronized void begin(About about, String trouble) {
      if (!trouble.equals(troubles.put(about, trouble))) {
        LOG.atWarn()
            .addKeyValue("about", about)
            .addKeyValue("reason", trouble)
            .log("the replica of " + selected + " cannot " + about.step + ": " + trouble);
      }
    }

    synchronized void end(About about) {
      troubles.remove(about);
    }

    /** A new search for a snapshot file begins. */
    synchronized void search() {
      passedOver.clear();
    }

    /** A snapshot file could not be used. */
    synchronized void passOver(String file) {
      LOG.atWarn()
          .addKeyValue("file", file)
          .log("the replica of " + selected + " skips a snapshot that it cannot use: " + file);
      if (passedOver.size() == ReplicaStatus.MAX_PASSED_OVER) {
        passedOver.removeFirst();
      }
      passedOver.addLast(file);
    }

    synchronized Optional<String> troubles() {
      return troubles.isEmpty()
          ? Optional.empty()
          : Optional.of(String.join("; ", troubles.values()));
    }

    synchronized List<String> passedOver() {
      return new ArrayList<>(passedOver);
    }
  }
}
