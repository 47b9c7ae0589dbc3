// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Facts;
import dev.stele.client.FencedLock;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

@Tag("integration")
@ExtendWith(OutputCaptureExtension.class)
final class RestoreLogTest {
  private SteleException failure = new UnavailableException(Reason.NO_QUORUM, "down", null, null);

  /** A client whose requests and acquisitions throw {@link #failure}. */
  private <T> T failing(Class<T> type) {
    InvocationHandler handler =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "facts" -> failing(Facts.class);
              case "holdCount" -> 0;
              case "toString" -> "lock job";
              default -> {
                if (type == StoreClient.class) {
                  yield failing(FencedLock.class);
                }
                throw failure;
              }
            };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  @ParameterizedTest
  @ValueSource(strings = {"lock", "lockInterruptibly", "tryLock", "timed tryLock", "ShedLock"})
  void restoreAfterAnOutageIsLoggedOnce(String call, CapturedOutput log) {
    StoreClient store = failing(StoreClient.class);
    Duration day = Duration.ofDays(1);
    Lock lock = new SteleLockRegistry(store, "", day).obtain("job");
    LockProvider provider = new SteleLockProvider(store, "default");
    ThrowingCallable attempt =
        switch (call) {
          case "lock" -> lock::lock;
          case "lockInterruptibly" -> lock::lockInterruptibly;
          case "tryLock" -> lock::tryLock;
          case "timed tryLock" -> () -> lock.tryLock(1, SECONDS);
          default -> () -> provider.lock(new LockConfiguration(Instant.EPOCH, "job", day, day));
        };
    assertThatThrownBy(attempt).hasMessageContaining("down");

    String message = "restored during " + call + ": call forgetEpoch";
    failure = new WrongEpochException(message, "header.epoch");
    assertThatThrownBy(attempt).hasMessageContaining(message);
    assertThatThrownBy(attempt).hasMessageContaining(message);
    assertThat(log.getAll()).containsOnlyOnce(message);
  }
}
