// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Failure;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.Spread;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Times the storage requests of kube-apiserver, with synthetic objects and no API server. */
final class KubernetesRows {
  private static final int OBJECTS = 10_000;
  private static final String PODS = "/registry/pods/";
  private static final int NAMESPACES = 100;
  private static final int MIN_BYTES = 2_048;
  private static final int MAX_BYTES = 6_144;

  /** The default of kubectl and client-go. */
  private static final int LIST_PAGE = 500;

  private static final int CACHE_PAGE = 10_000;
  private static final int READS = 5;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final Cluster cluster;
  private final LoadRunner runner;
  private boolean filled;

  KubernetesRows(Cluster cluster, LoadRunner runner) {
    this.cluster = cluster;
    this.runner = runner;
  }

  Measured measure(Driver driver, Row row) throws IOException, InterruptedException {
    if (!filled) {
      filled = true;
      // The general warm-up has no requests of this shape.
      create(driver, "/registry/replicasets/", OBJECTS / 10);
      Measured created = create(driver, PODS, OBJECTS);
      if (row == Row.KUBE_CREATE) {
        return created;
      }
    }
    boolean cache = row == Row.KUBE_CACHE;
    Measured.Cpu before = Measured.Cpu.used(cluster);
    double[] millis = new double[READS];
    for (int i = 0; i < READS; i++) {
      long from = runner.clock().getAsLong();
      int count =
          Operations.await(
              driver.list(PODS, cache ? CACHE_PAGE : LIST_PAGE, cache), "list the objects");
      millis[i] = (runner.clock().getAsLong() - from) / 1e6;
      if (count != OBJECTS) {
        throw new IOException("the list has " + count + " of " + OBJECTS + " objects");
      }
    }
    return result(OBJECTS, before, millis);
  }

  private Measured create(Driver driver, String prefix, int count)
      throws IOException, InterruptedException {
    List<byte[]> objects = IntStream.range(0, count).mapToObj(KubernetesRows::object).toList();
    AtomicReference<Throwable> failure = new AtomicReference<>();
    // A create is not idempotent, so a failure fails the row instead of being retried.
    IntFunction<CompletableFuture<?>> create =
        i ->
            driver
                .create(
                    prefix + "namespace-" + i % NAMESPACES + "/workload-6d4cf56db6-" + i,
                    objects.get(i))
                .handle((created, thrown) -> failure.compareAndSet(null, thrown));
    Measured.Cpu before = Measured.Cpu.used(cluster);
    long from = runner.clock().getAsLong();
    int done = runner.forEach(0, count, Row.KUBE_CREATE.clients, create, TIMEOUT);
    if (failure.get() != null || done < count) {
      throw new IOException(
          "cannot create the objects: "
              + (failure.get() == null ? "timed out" : Failure.of(failure.get()).reason()));
    }
    return result(count, before, (runner.clock().getAsLong() - from) / 1e6);
  }

  /** The size of a Pod. Its second half repeats the first, because real objects compress. */
  private static byte[] object(int number) {
    SplittableRandom random = new SplittableRandom(number);
    byte[] object = new byte[random.nextInt(MIN_BYTES, MAX_BYTES)];
    random.nextBytes(object);
    System.arraycopy(object, 0, object, object.length / 2, object.length / 2);
    return object;
  }

  /** The median time; each object counts as an operation. */
  private Measured result(long objects, Measured.Cpu before, double... millis) {
    double seconds = Arrays.stream(millis).sum() / 1e3;
    Measured.Cpu cpu = Measured.Cpu.used(cluster).since(before);
    return new Measured(
        Cell.median(millis), Spread.NONE, objects * millis.length, 0, seconds, cpu, "");
  }
}
