// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

@Tag("integration")
final class ConcurrentMethodsTest {
  private static final Set<Thread> THREADS = ConcurrentHashMap.newKeySet();

  @Test
  void onlyAnAnnotatedClassLeavesTheCallersThread() {
    assertThat(threadsOf(Annotated.class)).singleElement().isInstanceOf(ForkJoinWorkerThread.class);
    assertThat(threadsOf(Plain.class)).containsExactly(Thread.currentThread());
    assertThat(threadsOf(Annotated.class, Plain.class)).containsExactly(Thread.currentThread());
  }

  private static Set<Thread> threadsOf(Class<?>... classes) {
    THREADS.clear();
    LauncherFactory.create()
        .execute(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(Stream.of(classes).map(type -> selectClass(type)).toList())
                .build());
    return Set.copyOf(THREADS);
  }

  static class Plain {
    @Test
    void recordThread() {
      THREADS.add(Thread.currentThread());
    }
  }

  @Execution(ExecutionMode.CONCURRENT)
  static final class Annotated extends Plain {}
}
