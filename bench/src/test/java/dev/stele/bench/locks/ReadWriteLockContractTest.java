// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.locks;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.StoreClient;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.Seeds;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Stream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The same programs give the same results on the JDK's, Curator's and Stele's read-write lock. */
@Tag("integration")
final class ReadWriteLockContractTest {
  /** A step is a thread's number and an action: R and W try to lock, and r and w unlock. */
  private static final List<String> PROGRAMS =
      List.of(
          // Reentrancy.
          "0R 0R 1R 1r 1W 0r 1W 0r 0r 1W 1W 0R 0W 1w 0R 1w 1w 0W",
          // A downgrade, which cannot be undone.
          "0W 0R 1R 0W 0w 0w 1W 1R 1r 0W 0R 0r 1W 0r 1W",
          // A read lock that ends before the write lock.
          "0W 0R 0r 1R 0R 0r 0w 1W",
          // An upgrade, and unlocking another thread's lock.
          "0R 0W 0w 1r 1R 0W 1r 0W 0r 0W 1w 0w");

  private final List<ExecutorService> threads =
      Stream.generate(Executors::newSingleThreadExecutor).limit(3).toList();

  private interface Subject {
    boolean run(char action) throws Exception;
  }

  @Test
  void reentersDowngradesAndRefusesUpgradesLikeTheOriginals(@TempDir Path data) throws Exception {
    ServerCnxnFactory zooKeeper =
        ServerCnxnFactory.createFactory(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 10);
    zooKeeper.startup(
        new ZooKeeperServer(data.toFile(), data.toFile(), ZooKeeperServer.DEFAULT_TICK_TIME));
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store =
            StoreClient.builder()
                .endpoints(cluster.endpoints().get(0))
                .requestTimeout(Duration.ofSeconds(30))
                .build();
        CuratorFramework curator =
            CuratorFrameworkFactory.newClient(
                "127.0.0.1:" + zooKeeper.getLocalPort(), new RetryNTimes(20, 100))) {
      curator.start();
      List<String> programs = new ArrayList<>(PROGRAMS);
      Random random = new Random(Seeds.ofRun());
      Stream.generate(() -> program(random)).limit(10).forEach(programs::add);
      for (int i = 0; i < programs.size(); i++) {
        String program = programs.get(i);
        List<String> expected = run(program, of(new ReentrantReadWriteLock(true)));
        assertThat(run(program, of(new InterProcessReadWriteLock(curator, "/l" + i))))
            .as("Curator")
            .isEqualTo(expected);
        assertThat(run(program, of(store.readWriteLock("l" + i, Duration.ofHours(1)))))
            .as("Stele")
            .isEqualTo(expected);
      }
    } finally {
      threads.forEach(ExecutorService::shutdownNow);
      zooKeeper.shutdown();
    }
  }

  private String program(Random random) {
    return String.join(
        " ",
        Stream.generate(
                () -> "" + random.nextInt(threads.size()) + "RWrwrw".charAt(random.nextInt(6)))
            .limit(30)
            .toList());
  }

  private List<String> run(String program, Subject lock) throws Exception {
    List<String> results = new ArrayList<>();
    for (String step : program.split(" ", -1)) {
      Callable<String> call =
          () -> {
            try {
              return step + " " + lock.run(step.charAt(1));
            } catch (IllegalMonitorStateException notHeld) {
              return step + " not held";
            }
          };
      results.add(threads.get(step.charAt(0) - '0').submit(call).get(60, SECONDS));
    }
    return results;
  }

  private static Subject of(ReadWriteLock both) {
    return action -> {
      Lock lock = Character.toUpperCase(action) == 'R' ? both.readLock() : both.writeLock();
      if (Character.isUpperCase(action)) {
        return lock.tryLock();
      }
      lock.unlock();
      return true;
    };
  }

  private static Subject of(InterProcessReadWriteLock both) {
    return action -> {
      InterProcessMutex lock =
          Character.toUpperCase(action) == 'R' ? both.readLock() : both.writeLock();
      if (Character.isUpperCase(action)) {
        return lock.acquire(0, MILLISECONDS);
      }
      lock.release();
      return true;
    };
  }
}
