// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.LocalCluster;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The code in docs/guides/controllers.md compiles unchanged, and behaves as described. */
@Tag("integration")
final class ControllersPageTest {
  @TempDir Path directory;

  @Test
  void exampleControllerReconcilesAndOtherSnippetsRun() throws Exception {
    PageCode code = new PageCode(directory);
    List<String> blocks = PageCode.blocks(PageCode.page("docs/guides/controllers.md"));
    String program = blocks.get(0);
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store = PatientClient.connect(cluster);
        URLClassLoader loader = code.compile("WebController", program)) {
      Map<String, Long> machines = new ConcurrentHashMap<>();
      try (Controller controller = start(loader, store, machines)) {
        Calls.await(store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)));
        await().until(() -> Long.valueOf(3).equals(machines.get("prod/web")));
        // The controller records the change after it has made it.
        await()
            .untilAsserted(
                () -> assertThat(running(store).map(Fact::body)).contains("{\"replicas\":3}"));
        Calls.await(store.facts().delete(Keys.desired("prod/web")));
        await().until(() -> running(store).isEmpty() && machines.get("prod/web") == 0);
        assertThat(controller.status().failing()).isEmpty();
      }
      for (String lines : blocks.subList(1, blocks.size())) {
        code.run(lines, store);
      }
    }
  }

  @Test
  void theRoleOfTheTenantsPageRunsEveryExample() throws Exception {
    PageCode code = new PageCode(directory);
    List<String> blocks =
        PageCode.blocks(PageCode.page("docs/guides/controllers.md")).stream()
            .map(block -> block.replace("controller(\"", "controller(\"acme/"))
            .map(block -> block.replaceAll("\"(\\w+/)\"", "\"acme/$1\""))
            .toList();
    Map<String, Long> machines = new ConcurrentHashMap<>();
    try (TenantCluster cluster = new TenantCluster();
        StoreClient store = cluster.connect("acme-deployer");
        URLClassLoader loader = code.compile("WebController", blocks.get(0));
        Controller unused = start(loader, store, machines)) {
      for (String lines : blocks.subList(1, blocks.size())) {
        code.run(lines, store);
      }
      store.facts().put(Keys.desired("acme/prod/web"), DesiredState.replicas(3)).join();
      store.facts().put(Keys.desired("acme/rented/a"), DesiredState.replicas(1)).join();
      for (String key :
          List.of(
              "running/acme/prod/web",
              "lease/controllers/acme/sites/shards/31",
              "control/effects/acme/machines/acme/rented/a/rent")) {
        await(key)
            .atMost(Duration.ofSeconds(60))
            .until(() -> store.facts().get(Keys.raw(key)).join().fact().isPresent());
      }
      assertThatThrownBy(() -> store.facts().declare(Kinds.json("new"), KindPolicy.json()).join())
          .hasMessageContaining("ask an admin to run `stele kind set new --type json`");
      KindPolicy control = store.facts().declare(Kinds.json("control"), KindPolicy.json()).join();
      assertThat((long) control.maxBodyBytes() * control.maxFacts())
          .as("what a tenant can store outside its quota")
          .isLessThan(128L << 20);
      onlyTheUsersOfAKindGetItsPolicy(cluster);
    }
  }

  private static void onlyTheUsersOfAKindGetItsPolicy(TenantCluster cluster) throws Exception {
    Map<String, Boolean> rules =
        Map.of(
            "read running/a", true,
            "write running/a/", true,
            "read tenant:acme", true,
            "read tenant:missing", false,
            "read running-b/", false,
            "read running0/", false,
            "read cluster", false);
    cluster.permit("grant/bob", "name *\nrole bob");
    try (StoreClient bob = cluster.connect("bob")) {
      rules.forEach(
          (rule, allowed) -> {
            cluster.permit("role/bob", rule);
            assertThat(bob.facts().get(Keys.kind("running")).handle((it, e) -> it != null).join())
                .as(rule)
                .isEqualTo(allowed);
            assertThatThrownBy(() -> bob.facts().get(Keys.kind("control")).join())
                .hasMessageContaining("may not read kind/control");
          });
    }
  }

  private static Optional<Fact<String>> running(StoreClient store) throws InterruptedException {
    return Calls.await(store.facts().get(Keys.json("running/prod/web"))).fact();
  }

  private static Controller start(ClassLoader loader, StoreClient store, Map<String, Long> machines)
      throws Exception {
    Class<?> type = loader.loadClass("WebController$Machines");
    Object outside =
        Proxy.newProxyInstance(
            loader,
            new Class<?>[] {type},
            (proxy, method, arguments) -> machines.put((String) arguments[0], (Long) arguments[1]));
    Method start = loader.loadClass("WebController").getMethod("start", StoreClient.class, type);
    return (Controller) start.invoke(null, store, outside);
  }
}
