// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.rollout.LiveConfig;
import dev.stele.client.rollout.Plan;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Six applications that read their port from the store. Two are canaries, and get a new value
 * first.
 */
final class Applications implements AutoCloseable {
  static final FactKey<ConfigDocument> CANARIES = Keys.config("demo/canaries");
  static final FactKey<ConfigDocument> OTHERS = Keys.config("demo/others");

  private static final int FIRST = 2;
  private static final int LATER = 4;

  /** Long enough to see that the others wait. */
  private static final Duration BAKE = Duration.ofMillis(500);

  private final List<LiveConfig<Integer>> configs = new ArrayList<>();
  private final List<AppliedPort> taken = new CopyOnWriteArrayList<>();

  /** An application has started to listen on a port. */
  private record AppliedPort(FactKey<ConfigDocument> ring, int port) {}

  Applications(StoreClient store) {
    for (int i = 1; i <= FIRST + LATER; i++) {
      FactKey<ConfigDocument> ring = i <= FIRST ? CANARIES : OTHERS;
      configs.add(
          store
              .config(ring, document -> Integer.parseInt(document.text()))
              .named("app-" + i)
              .onChange(port -> taken.add(new AppliedPort(ring, port)))
              .start());
    }
  }

  static Plan<ConfigDocument> plan() {
    return Plan.first(CANARIES, FIRST).then(OTHERS, LATER).bake(BAKE);
  }

  static ConfigDocument port(String text) {
    return ConfigDocument.text("text/plain", text);
  }

  void awaitReady(Duration atMost) {
    configs.forEach(config -> config.awaitReady(atMost));
  }

  /** Whether all of them listen at {@code port}. */
  boolean allHave(int port) {
    return configs.stream().allMatch(config -> config.get() == port);
  }

  /** Whether the two canaries took {@code port} before any of the others did. */
  boolean tookInOrder(int port) {
    List<FactKey<ConfigDocument>> rings =
        taken.stream().filter(each -> each.port() == port).map(AppliedPort::ring).toList();
    return rings.size() == FIRST + LATER && !rings.subList(0, FIRST).contains(OTHERS);
  }

  @Override
  public void close() {
    configs.forEach(LiveConfig::close);
  }
}
