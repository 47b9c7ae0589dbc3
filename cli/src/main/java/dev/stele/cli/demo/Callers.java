// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.cli.Terminal;
import dev.stele.client.Calls;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.tls.CertificateName;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The people and programs of {@link ConsoleDemo}, each with its own certificate and role. */
final class Callers implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(20);
  static final String ADMIN = "admin";

  /** The stored form of {@code etcd:/service/}. */
  private static final String PATRONI_KEYS = "stele-etcd/=/=service/";

  private record Role(String name, List<String> callers, List<String> rules) {}

  private static final List<Role> ROLES =
      List.of(
          new Role(
              "developer",
              List.of("alice", "bob"),
              List.of("read /", "read cluster", "write config/", "write desired/")),
          new Role(
              "deployer",
              List.of("ci"),
              List.of(
                  "read /",
                  "write desired/",
                  "write rollout/",
                  "write control/",
                  "write kind/control")),
          new Role(
              "controller",
              List.of("scheduler"),
              List.of("read /", "write /", "write kind/control", "read watcher:*")),
          new Role(
              "agent",
              List.of("agent"),
              List.of(
                  "read config/",
                  "read desired/",
                  "read member/",
                  "read lease/member/",
                  "write member/",
                  "write lease/member/",
                  "write endpoint/",
                  "write claim/",
                  "write watcher:*")),
          new Role(
              "patroni",
              List.of("patroni"),
              List.of("read " + PATRONI_KEYS, "write " + PATRONI_KEYS)));

  private final Terminal terminal;
  private final DemoCluster demoCluster;
  private final Map<String, StoreClient> clients = new HashMap<>();

  Callers(Terminal terminal, DemoCluster demoCluster) {
    this.terminal = terminal;
    this.demoCluster = demoCluster;
  }

  /** All but {@link #ADMIN}, whom every secure local cluster has. */
  static List<String> names() {
    return ROLES.stream().flatMap(role -> role.callers().stream()).toList();
  }

  /** Only a node can create the first admin, who then grants the rest. */
  void grantRoles() throws InterruptedException {
    try (StoreClient node =
        terminal.stores().open(demoCluster.endpoints(), demoCluster.plan().nodeFiles(), TIMEOUT)) {
      grant(node, ADMIN, List.of(ADMIN));
    }
    for (Role role : ROLES) {
      put(as(ADMIN), "role/" + role.name(), String.join("\n", role.rules()));
      grant(as(ADMIN), role.name(), role.callers());
    }
  }

  private void grant(StoreClient by, String role, List<String> callers)
      throws InterruptedException {
    String names =
        callers.stream()
            .map(name ->
                "name " + CertificateName.client(demoCluster.plan().name(), name).uri() + "\n")
            .collect(Collectors.joining());
    put(by, "grant/" + role, names + "role " + role);
  }

  private static void put(StoreClient by, String name, String body) throws InterruptedException {
    Calls.await(
        by.facts().put(Keys.raw("stele-auth/" + name), body.getBytes(StandardCharsets.UTF_8)));
  }

  /** The client of one caller. Its watches, leases and controllers end when this is closed. */
  StoreClient as(String name) {
    return clients.computeIfAbsent(
        name,
        any ->
            terminal
                .stores()
                .open(demoCluster.endpoints(), demoCluster.plan().files(name), TIMEOUT));
  }

  @Override
  public void close() {
    clients.values().forEach(StoreClient::close);
  }
}
