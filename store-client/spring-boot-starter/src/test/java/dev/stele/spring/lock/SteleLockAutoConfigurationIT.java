// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.ConnectionStatus;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.StoreExtension;
import dev.stele.spring.SteleAutoConfiguration;
import dev.stele.spring.SteleClientCustomizer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.integration.support.locks.DefaultLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.scheduling.concurrent.ThreadPoolExecutorFactoryBean;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

@Tag("integration")
final class SteleLockAutoConfigurationIT {
  @RegisterExtension private static final StoreExtension STORE = StoreExtension.nodes(1).build();
  private static final String SHEDLOCK = "net.javacrumbs";
  private static final String INTEGRATION = "org.springframework.integration";

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withPropertyValues("stele.endpoints=" + STORE.endpoints(), "stele.request-timeout=60s")
          .withConfiguration(
              AutoConfigurations.of(
                  SteleAutoConfiguration.class, SteleLockAutoConfiguration.class));
  private final ApplicationContextRunner enabled =
      runner.withPropertyValues("stele.shedlock.enabled=true", "stele.lock-registry.enabled=true");

  @Test
  void createsNoBeanUnlessAskedOrIfTheApplicationHasItsOwn() {
    for (ApplicationContextRunner application :
        List.of(
            runner,
            runner.withClassLoader(new FilteredClassLoader(SHEDLOCK, INTEGRATION)),
            enabled.withPropertyValues("stele.enabled=false"),
            enabled
                .withBean(LockProvider.class, () -> job -> Optional.empty())
                .withBean(DefaultLockRegistry.class, () -> new DefaultLockRegistry()))) {
      application.run(context ->
          assertThat(context)
              .doesNotHaveBean(SteleLockProvider.class)
              .doesNotHaveBean(SteleLockRegistry.class));
    }
  }

  @Test
  void aMissingLibraryOrAnInvalidPropertyFailsTheStart() {
    assertFails(enabled.withClassLoader(new FilteredClassLoader(SHEDLOCK)), "shedlock-spring");
    assertFails(
        enabled.withClassLoader(new FilteredClassLoader(INTEGRATION)), "spring-integration-core");
    assertFails(enabled.withPropertyValues("stele.shedlock.namespace=a/b"), "namespace must be");
    assertFails(enabled.withPropertyValues("stele.shedlock.table=a"), "stele.shedlock.table");
    assertFails(enabled.withPropertyValues("stele.lock-registry.ttl=1ms"), "ttl must be");
  }

  @Test
  void theRegistryUsesItsProperties() {
    enabled
        .withPropertyValues("stele.lock-registry.prefix=shop/", "stele.lock-registry.ttl=1m")
        .run(context -> {
          assertThat(context.getBean(LockRegistry.class).obtain("a").tryLock()).isTrue();
          assertThat(context.getBean(StoreClient.class).lock("shop/a").lease().ttl()).hasMinutes(1);
          context.getBean(LockRegistry.class).obtain("a").unlock();
        });
  }

  @Test
  void aJobThatEndsWhileItsSchedulerClosesCanUnlock() {
    LockConfiguration job = new LockConfiguration(Instant.EPOCH, "job", Duration.ofDays(1), ZERO);
    AtomicReference<SimpleLock> running = new AtomicReference<>();
    @SuppressWarnings("serial") // never serialized
    ThreadPoolTaskScheduler scheduler =
        new ThreadPoolTaskScheduler() {
          @Override
          public void destroy() {
            running.get().unlock();
            super.destroy();
          }
        };
    enabled
        .withBean(ThreadPoolTaskScheduler.class, () -> scheduler)
        .run(context -> running.set(context.getBean(LockProvider.class).lock(job).orElseThrow()));
    enabled.run(context -> context.getBean(LockProvider.class).lock(job).orElseThrow().unlock());
  }

  /** All are created before the client, so Spring by itself would close them after it. */
  @Configuration(proxyBeanMethods = false)
  @SuppressWarnings("serial") // never serialized
  static class Executors {
    final Map<String, Boolean> clientWasOpen = new TreeMap<>();
    final AtomicReference<StoreClient> client = new AtomicReference<>();

    private void closing(String executor) {
      ConnectionStatus status = client.get().connectionStatus().join();
      clientWasOpen.put(executor, status.state() != ConnectionStatus.State.CLOSED);
    }

    private ThreadPoolTaskExecutor executor(String name) {
      return new ThreadPoolTaskExecutor() {
        @Override
        public void destroy() {
          closing(name);
          super.destroy();
        }
      };
    }

    @Bean
    Object ofHiddenType() {
      return executor("hidden");
    }

    @Bean
    ThreadPoolExecutorFactoryBean fromFactory() {
      return new ThreadPoolExecutorFactoryBean() {
        @Override
        public void destroy() {
          closing("factory");
          super.destroy();
        }
      };
    }

    @Bean
    ThreadPoolTaskExecutor callbacks() {
      return executor("callbacks");
    }

    @Bean
    SteleClientCustomizer useCallbacks(@Qualifier("callbacks") Executor callbacks) {
      return builder -> builder.callbackExecutor(callbacks);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theClientClosesAfterEveryExecutor(boolean withAdapters) {
    AtomicReference<Executors> executors = new AtomicReference<>();
    (withAdapters ? enabled : runner)
        .withUserConfiguration(Executors.class)
        .run(context -> {
          executors.set(context.getBean(Executors.class));
          executors.get().client.set(context.getBean(StoreClient.class));
        });
    assertThat(executors.get().clientWasOpen)
        .isEqualTo(Map.of("hidden", true, "factory", true, "callbacks", true));
  }

  @Test
  void aJobThatIsInterruptedAtShutdownCanUnlock() {
    LockConfiguration job = new LockConfiguration(Instant.EPOCH, "late", Duration.ofDays(1), ZERO);
    closeWhileLocked(
        context -> context.getBean(LockProvider.class).lock(job).orElseThrow()::unlock);
    enabled.run(context -> context.getBean(LockProvider.class).lock(job).orElseThrow().unlock());
  }

  @Test
  void aLeaderThatIsInterruptedAtShutdownCanUnlock() {
    closeWhileLocked(context -> {
      Lock lock = context.getBean(LockRegistry.class).obtain("late");
      lock.lock();
      return lock::unlock;
    });
    enabled.run(context ->
        assertThat(context.getBean(StoreClient.class).lock("locks/late").tryLock()).isTrue());
  }

  /** The holder is interrupted by its scheduler, and unlocks only once the closing thread waits. */
  private void closeWhileLocked(Function<ApplicationContext, Runnable> lock) {
    Thread closing = Thread.currentThread();
    ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
    // Skips the 30 s for which Spring waits before it interrupts.
    scheduler.setAcceptTasksAfterContextClose(true);
    CountDownLatch locked = new CountDownLatch(1);
    enabled
        .withPropertyValues("stele.lock-registry.ttl=1h")
        .withBean(ThreadPoolTaskScheduler.class, () -> scheduler)
        .run(context -> {
          scheduler.execute(() -> {
            Runnable unlock = lock.apply(context);
            locked.countDown();
            try {
              new CountDownLatch(1).await();
            } catch (InterruptedException e) {
              await().until(() -> closing.getState().name().endsWith("WAITING"));
              unlock.run();
            }
          });
          assertThat(locked.await(60, TimeUnit.SECONDS)).isTrue();
        });
  }

  private static void assertFails(ApplicationContextRunner application, String message) {
    application.run(context -> assertThat(context).getFailure().hasStackTraceContaining(message));
  }
}
