// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class SupervisorTest {
  private final Supervisor supervisor = new Supervisor("n0", Path.of("/nowhere"));
  private final NodeThreads threads = new NodeThreads("n0", supervisor);
  private final AtomicInteger stops = new AtomicInteger();
  private final CompletableFuture<Thread> stopped = new CompletableFuture<>();

  private void stop() {
    stops.incrementAndGet();
    stopped.complete(Thread.currentThread());
  }

  private Thread awaitStop() throws Exception {
    Thread stopper = stopped.get(30, TimeUnit.SECONDS);
    stopper.join();
    return stopper;
  }

  @Test
  void theFirstFaultIsKeptAndStopsTheNodeOnceOnAnotherThread() throws Exception {
    Throwable cause = new IllegalStateException("disk");
    supervisor.start(threads, this::stop);
    assertThat(supervisor.first()).isEmpty();
    supervisor.fatal("the log failed", cause);
    supervisor.fatal("the store failed", new IllegalStateException("later"));
    assertThat(awaitStop()).isNotEqualTo(Thread.currentThread());
    assertThat(supervisor.first()).contains(new NodeFault("the log failed", cause));
    assertThat(stops).hasValue(1);
  }

  @Test
  void aFaultDuringStartupStopsTheNodeOnceItExists() throws Exception {
    supervisor.fatal("early", new IllegalStateException("disk"));
    supervisor.start(threads, this::stop);
    awaitStop();
    assertThat(stops).hasValue(1);
  }

  @Test
  void aStopThatRunsOutOfMemoryIsRepeated() throws Exception {
    supervisor.start(
        threads,
        () -> {
          if (stops.getAndIncrement() == 0) {
            throw new OutOfMemoryError("Java heap space");
          }
          stopped.complete(Thread.currentThread());
        });
    supervisor.fatal("the log failed", new IllegalStateException("disk"));
    awaitStop();
    assertThat(stops).hasValue(2);
  }

  @Test
  void reportingADeathAllocatesNothing() {
    ThreadMXBean jvm = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    Thread dead = new Thread("stele-flush");
    Throwable cause = new OutOfMemoryError("Java heap space");
    // The first call links the methods.
    new NodeThreads("n1", new Supervisor("n1", Path.of("/nowhere"))).uncaughtException(dead, cause);
    long before = jvm.getCurrentThreadAllocatedBytes();
    threads.uncaughtException(dead, cause);
    assertThat(jvm.getCurrentThreadAllocatedBytes() - before).isZero();
    assertThat(supervisor.first())
        .contains(new NodeFault("the JVM ran out of memory (Java heap space)", cause));
  }

  @Test
  void aThreadOfTheApplicationInTheNodesGroupIsNoFault() {
    threads.uncaughtException(new Thread("logback-1"), new IllegalStateException("expected"));
    assertThat(supervisor.first()).isEmpty();
  }
}
