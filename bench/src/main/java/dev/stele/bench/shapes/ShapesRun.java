// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.shapes.Shape.Connections;
import dev.stele.bench.shapes.Shape.Neighbors;
import dev.stele.bench.shapes.Shape.Node;
import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import dev.stele.bench.shapes.Shape.Transport;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Runs checks: store by store, first on etcd and then on Stele. Each system has one cluster for all
 * stores.
 */
final class ShapesRun {
  private static final List<Client> PROTOCOLS = List.of(Client.ETCD, Client.GRPC);

  /** Shapes that share their data and neighbors are adjacent, and references come first. */
  private static final Comparator<Shape> ORDER =
      Comparator.comparing(Shape::store)
          .thenComparing(Shape::neighbors)
          .thenComparing(Shape::node)
          .thenComparing(Shape::operation)
          .thenComparingInt(Shape::callers);

  private record Subject(Shape shape, Client client) {}

  private interface Step {
    void run(Shape shape, Dataset data) throws IOException, InterruptedException;
  }

  private final List<Check> checks;
  private final Duration window;
  private final Consumer<String> progress;
  private final Map<Shape, Sample> control = new HashMap<>();
  private final Map<Subject, Sample> samples = new HashMap<>();
  private final long startNanos = System.nanoTime();
  private int steps;
  private int stepsBegun;

  ShapesRun(List<Check> checks, Duration window, Consumer<String> progress) {
    this.checks = checks;
    this.window = window;
    this.progress = progress;
  }

  private void say(String text) {
    progress.accept(
        "["
            + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos)
            + " s, "
            + stepsBegun
            + "/"
            + steps
            + "] "
            + text);
  }

  void run(Cluster etcdCluster, Cluster steleCluster, Duration warmup, Consumer<Finding> findings)
      throws IOException, InterruptedException {
    List<Shape> controls =
        checks.stream().filter(Check::isAgainstEtcd).map(Check::shape).sorted(ORDER).toList();
    List<Shape> shapes =
        checks.stream()
            .flatMap(check -> Stream.of(check.reference(), check.shape()))
            .distinct()
            .sorted(ORDER)
            .toList();
    steps = controls.size() + shapes.size();
    try (Testbed etcd = new Testbed(etcdCluster, List.of(Client.ETCD));
        Testbed stele = new Testbed(steleCluster, PROTOCOLS)) {
      warmUp(stele, warmup);
      for (Store store : Store.values()) {
        each(etcd, "etcd", store, controls, (shape, data) -> measureControl(etcd, shape, data));
        each(
            stele,
            "Stele",
            store,
            shapes,
            (shape, data) -> {
              for (Client client :
                  PROTOCOLS.stream().filter(shape.operation()::existsFor).toList()) {
                evaluate(stele, new Subject(shape, client), data)
                    .forEach(findings.andThen(finding -> say(finding.summary())));
              }
            });
      }
    }
  }

  private void measureControl(Testbed etcd, Shape shape, Dataset data)
      throws IOException, InterruptedException {
    Sample sample = etcd.measure(shape, Client.ETCD, data, window(shape));
    control.put(shape, sample);
    say(
        String.format(
                Locale.ROOT,
                "etcd %s: %d operations of %.0f µs %s",
                shape.name(),
                sample.operations(),
                Check.Kind.CPU.value(sample),
                sample.errors().isEmpty() ? "" : sample.errors())
            .strip());
  }

  /** A list takes so long that a usual window would hold only a few. */
  private Duration window(Shape shape) {
    return shape.operation() == Operation.PAGED_LIST ? window.multipliedBy(4) : window;
  }

  private void each(Testbed testbed, String system, Store store, List<Shape> all, Step step)
      throws IOException, InterruptedException {
    List<Shape> shapes = all.stream().filter(shape -> shape.store() == store).toList();
    if (shapes.isEmpty()) {
      return;
    }
    say("filling " + system + "'s store '" + Shape.word(store) + "'");
    Dataset data = testbed.fill(store);
    List<?> surroundings = List.of();
    for (Shape shape : shapes) {
      stepsBegun++;
      if (!surroundings.equals(List.of(shape.neighbors(), shape.node()))) {
        surroundings = List.of(shape.neighbors(), shape.node());
        testbed.surround(shape);
      }
      step.run(shape, data);
    }
    testbed.dismissNeighbors();
  }

  /** Lets the JIT compilers see each operation at each node that will serve it. */
  private void warmUp(Testbed testbed, Duration warmup) throws IOException, InterruptedException {
    List<Subject> subjects =
        checks.stream()
            .map(Check::shape)
            .map(shape ->
                new Shape(
                    shape.operation(),
                    16,
                    Connections.ONE_CONNECTION,
                    Store.SMALL,
                    Neighbors.ALONE,
                    shape.node(),
                    shape.node() == Node.LEADER ? Transport.PLAINTEXT : Transport.TLS))
            .distinct()
            .flatMap(shape ->
                PROTOCOLS.stream()
                    .filter(shape.operation()::existsFor)
                    .map(client -> new Subject(shape, client)))
            .toList();
    say("warming up Stele");
    Dataset data = testbed.fill(Store.SMALL);
    Duration each =
        Collections.min(List.of(warmup.dividedBy(subjects.size()), warmup.dividedBy(8)));
    for (Subject subject : subjects) {
      try {
        testbed.exercise(subject.shape, subject.client, data, each);
      } catch (IOException failure) {
        say("could not warm up '" + subject.shape.name() + "': " + failure.getMessage());
      }
    }
  }

  /**
   * Measures a shape, and judges its checks. After a miss without failed calls, a longer second
   * measurement counts instead.
   */
  private List<Finding> evaluate(Testbed testbed, Subject subject, Dataset data)
      throws IOException, InterruptedException {
    Duration first = window(subject.shape);
    samples.put(subject, testbed.measure(subject.shape, subject.client, data, first));
    if (findings(subject).stream()
        .anyMatch(finding -> finding.failures() == 0 && finding.isMiss())) {
      samples.put(
          subject, testbed.measure(subject.shape, subject.client, data, first.multipliedBy(2)));
    }
    return findings(subject);
  }

  private List<Finding> findings(Subject subject) {
    return checks.stream()
        .filter(check -> check.shape().equals(subject.shape))
        .map(check -> {
          Sample reference =
              check.isAgainstEtcd()
                  ? control.get(check.shape())
                  : samples.get(new Subject(check.reference(), subject.client));
          return Finding.of(
              check,
              subject.client,
              Objects.requireNonNull(samples.get(subject)),
              Objects.requireNonNull(reference));
        })
        .toList();
  }
}
