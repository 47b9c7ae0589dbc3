// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.lease;

import dev.stele.cli.lease.Scenarios.Closing;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;

/** Opens the scenarios that close something, and exits without waiting for any release. */
final class ExitingProgram {
  enum Way {
    CLOSE_AND_EXIT,
    CLOSE_IN_A_HOOK,
    EXIT_FROM_WORK;

    List<Map.Entry<String, Closing>> scenarios() {
      return Scenarios.CLOSINGS.entrySet().stream()
          .filter(row -> this != EXIT_FROM_WORK || row.getValue().runsWork())
          .toList();
    }
  }

  private ExitingProgram() {}

  public static void main(String[] arguments) throws Exception {
    Scene stage = new Scene(arguments[0]);
    Way way = Way.valueOf(arguments[1]);
    List<Scene> scenes = new ArrayList<>();
    List<AutoCloseable> owners = new ArrayList<>();
    for (Map.Entry<String, Closing> row : way.scenarios()) {
      Scene scene = stage.next();
      scenes.add(scene);
      owners.add(row.getValue().open(scene));
      System.out.println("opened " + scene.name + " for " + row.getKey());
    }
    if (way == Way.CLOSE_AND_EXIT) {
      owners.forEach(ExitingProgram::close);
      // The store's response must not be in yet.
      Scene last = scenes.get(0);
      last.client.leases().acquire("last/" + last.name, Scene.HOUR).join().close();
      System.exit(0);
    }
    CountDownLatch exiting = new CountDownLatch(way == Way.EXIT_FROM_WORK ? scenes.size() : 0);
    for (AutoCloseable owner : owners) {
      Runtime.getRuntime()
          .addShutdownHook(
              new Thread(() ->
                  close(() -> {
                    exiting.await();
                    owner.close();
                  })));
    }
    if (way == Way.CLOSE_IN_A_HOOK) {
      System.exit(0);
    }
    for (Scene scene : scenes) {
      scene.runInWork(() -> {
        exiting.countDown();
        System.exit(0);
        return true;
      });
    }
    Thread.currentThread().join();
  }

  private static void close(AutoCloseable owner) {
    try {
      owner.close();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
