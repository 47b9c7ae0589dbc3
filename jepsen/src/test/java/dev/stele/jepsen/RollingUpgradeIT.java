// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static dev.stele.jepsen.cluster.ServerTrio.NODES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.cli.ExitCode;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import dev.stele.jepsen.cluster.ReleaseBuilds;
import dev.stele.jepsen.cluster.ServerTrio;
import dev.stele.server.core.model.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * The rolling upgrade of the documentation, with real processes under load, each stopped as a
 * supervisor does it. No acknowledged write is lost or done twice, no client gets an error, and
 * writes never pause for longer than an election. Each cluster begins with the latest release,
 * which is built from the repository's history.
 */
@Tag("integration")
final class RollingUpgradeIT {
  private static final int BASE_PORT = 18_200;

  /** The highest feature level of the latest release. */
  private static final int RELEASED_LEVEL = 8;

  private static final int CLIENTS = 16;
  private static final Map<String, String> ENVIRONMENT = Map.of("STELE_SERVER_HEAP", "256m");

  /** Longer than three restarts take, on a busy machine too. */
  private static final Duration LOAD = Duration.ofSeconds(90);

  /** Longer than the rest of {@link #LOAD}, three more restarts, and some commands. */
  private static final Duration SECURED_LOAD = Duration.ofSeconds(140);

  private static final Duration MAX_WAIT = Duration.ofMinutes(2);

  /** An election: 1.3 s on a machine that is the cluster's own. {@code -Dstall.millis=1300}. */
  private static final int LONGEST_STALL_MILLIS = Integer.getInteger("stall.millis", 4_000);

  @TempDir Path directory;

  private final Launcher launcher =
      new Launcher(Path.of("..", "stele").toAbsolutePath()).with(ENVIRONMENT);

  private final List<Running> nodes = new ArrayList<>();
  private final Path releasedScript = ReleaseBuilds.latest();
  private final Launcher released = new Launcher(releasedScript).with(ENVIRONMENT);

  /** Users keep the file that they have. */
  private final Path config = releasedScript.resolveSibling("config/server.yaml");

  /** The nodes' setting {@code tls.mode}; empty for none. */
  private String tls = "";

  private boolean listensEverywhere;

  /** The settings that the doctor has asked for. */
  private final List<String> advised = new ArrayList<>();

  @AfterEach
  void endThem() {
    nodes.forEach(node -> node.process().destroy());
    nodes.forEach(node -> node.await(MAX_WAIT));
  }

  /**
   * The only one in the short run. Its nodes listen on 0.0.0.0, so it needs a network of its own.
   */
  @Test
  void anOpenClusterIsUpgradedOnTheDoctorsAdviceWhileClientsRun() throws Exception {
    List<String> isolated =
        List.of("-rn", "--", "sh", "-c", "ip link set lo up && exec \"$@\"", "sh");
    Launcher unshare = new Launcher(Path.of("/usr/bin/unshare"));
    if (!Files.isExecutable(Path.of("/usr/bin/unshare"))
        || unshare.run(MAX_WAIT, words(isolated, "true")).exitCode() != 0) {
      upgradeAndRollBack();
      return;
    }
    Finished run =
        unshare.run(
            MAX_WAIT.multipliedBy(4),
            words(
                isolated,
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                RollingUpgradeIT.class.getName(),
                directory.toString()));
    assertThat(run.exitCode()).as(run.errors()).isZero();
  }

  /** Runs in the network namespace. */
  static void main(String[] arguments) throws Exception {
    RollingUpgradeIT test = new RollingUpgradeIT();
    test.directory = Path.of(arguments[0]);
    test.listensEverywhere = true;
    try {
      test.upgradeAndRollBack();
    } finally {
      test.endThem();
    }
  }

  private void upgradeAndRollBack() throws Exception {
    startReleased(1);
    try (UpgradeClients clients = clients()) {
      if (listensEverywhere) {
        assertThat(doctor(ExitCode.REFUSED))
            .contains("n2: api.listen", "set raft.allow-unauthenticated-network: true");
        advised.add("raft.allow-unauthenticated-network=true");
      }
      doctor(ExitCode.OK);
      replace(clients, 0, launcher, 0);
      replace(clients, 0, released, 0);
      replace(clients, 1, launcher, 0);
      replace(clients, 0, launcher, 0);
      assertEqualHashes();
      assertThat(level()).as("the last node holds the level back").isOne();
      replace(clients, 2, launcher, 0);
      awaitLevel(Limits.FEATURE_LEVEL_MAX);
      clients.stopAndCheck();
    }
    assertEqualHashes();
  }

  @Test
  @Tag("long")
  void aSecuredClusterIsUpgradedOnTheDoctorsAdviceWhileClientsRun() throws Exception {
    makeCertificates();
    tls = "require";
    startReleased(0);
    try (UpgradeClients withoutCertificate = clients()) {
      withoutCertificate.awaitProgress();
      assertThat(doctor(ExitCode.REFUSED))
          .contains(
              "anonymous at 127.0.0.1 is connected",
              "Give each of them a certificate or an access token")
          .doesNotContain("write /");
      // This client cannot present a credential, so the operator opens the cluster.
      asNode(
          "auth",
          "role",
          "set",
          "everything",
          "read /",
          "write /",
          "write kind/",
          "read cluster",
          "write cluster");
      asNode("auth", "grant", "everything", "anonymous");
      doctor(ExitCode.OK);
      for (int node = 0; node < NODES; node++) {
        replace(withoutCertificate, node, launcher, 0);
      }
      withoutCertificate.stopAndCheck();
    }
  }

  /** Its clients run until they are stopped, however slow the machine is. */
  private UpgradeClients clients() {
    StoreClientBuilder builder = StoreClient.builder().endpoints(endpoints());
    return new UpgradeClients(
        tls.isEmpty() ? builder : builder.tls(Path.of(file("ca.crt"))), Duration.ofMinutes(1));
  }

  private String doctor(int exitCode) {
    List<String> command = new ArrayList<>(List.of("doctor", "--before", "upgrade"));
    advised.forEach(setting -> command.add("--set=" + setting));
    Finished checked =
        (tls.isEmpty() ? launcher : launcher.with(client("n0")))
            .runHere(words(command, "--endpoints", endpoints(), "--timeout=60s"));
    assertThat(checked.exitCode()).as(checked.toString()).isEqualTo(exitCode);
    return checked.output();
  }

  private static String[] words(List<String> first, String... more) {
    return Stream.concat(first.stream(), Stream.of(more)).toArray(String[]::new);
  }

  @Test
  @Tag("long")
  void aHeldClusterIsRolledBackAndItsOlderNodesApplyTheRaise() throws Exception {
    startReleased(1);
    try (UpgradeClients clients = clients()) {
      replace(clients, 0, launcher, 1);
      replace(clients, 0, released, 0);
      replace(clients, 1, released, 0);
      assertThat(level()).isOne();
      replace(clients, 2, launcher, 0);
      assertThat(operator("cluster", "transfer", "n2").exitCode()).isZero();
      awaitLevel(RELEASED_LEVEL);
      clients.awaitProgress();
      clients.stopAndCheck();
    }
    Finished hashed = released.run(MAX_WAIT, "hash", "--endpoints", endpoints(), "--timeout=60s");
    assertThat(hashed.exitCode()).as(hashed.toString()).isZero();

    nodes.get(2).process().destroy();
    nodes.remove(2).await(MAX_WAIT);
    Finished refused = start(launcher, 2, 1).await(MAX_WAIT);
    assertThat(refused.exitCode()).isNotZero();
    assertThat(refused.output() + refused.errors())
        .contains("feature level " + RELEASED_LEVEL + ",", "levels up to 1");
  }

  @Test
  @Tag("long")
  void nodesOfTheLatestReleaseAreReplacedByInstalledOnesUnderLoad() throws IOException {
    Launcher installed = installed();
    startReleased(0);
    List<Running> loads = List.of(startLoad(released, 0, 2, LOAD), startLoad(launcher, 1, 2, LOAD));
    for (int which = 0; which < loads.size(); which++) {
      awaitWrites(loads.get(which), which);
    }
    replaceAll(installed);
    assertThat(loads).as("the load outlasts the restarts").allMatch(it -> it.process().isAlive());
    loads.forEach(load -> assertNothingLost(load.await(LOAD.plus(MAX_WAIT))));
    assertEqualHashes();
  }

  /** The steps of {@code docs/operations/security.md} for an open cluster without permissions. */
  @Test
  @Tag("long")
  void aClusterAtAnOldLevelIsSecuredUnderLoad() {
    startReleased(2);
    Running old = startLoad(released, 0, 2, LOAD);
    awaitWrites(old, 0);
    makeCertificates();
    tls = "allow";
    replaceAll(launcher);
    // Clients change one by one: old ones keep working until TLS is required.
    Running next = startLoad(launcher.with(client("alice")), 1, 2, SECURED_LOAD);
    assertNothingLost(old.await(LOAD.plus(MAX_WAIT)));
    tls = "require";
    replaceAll(launcher);
    assertThat(next.process().isAlive()).as("the load outlasts the restarts").isTrue();
    asNode("cluster", "level", "--raise");
    asNode("auth", "grant", "admin", "carol");
    asNode("auth", "mode", "observe");
    asNode("auth", "role", "set", "loader", "read config/", "write config/");
    asNode("auth", "grant", "loader", "alice");
    asNode("auth", "mode", "enforce");
    assertThat(next.process().isAlive()).as("the load outlasts the change of mode").isTrue();
    assertNothingLost(next.await(SECURED_LOAD.plus(MAX_WAIT)));

    assertRefused("FORBIDDEN", launcher.with(client("bob")));
    assertRefused("TLS only", launcher);
  }

  private void makeCertificates() {
    cert("ca", "--cluster", "stele");
    for (int i = 0; i < NODES; i++) {
      cert("node", "n" + i, "--host", "127.0.0.1");
    }
    cert("client", "alice");
    cert("client", "bob");
  }

  private void cert(String... arguments) {
    List<String> command = new ArrayList<>(List.of("cert"));
    command.addAll(List.of(arguments));
    command.addAll(List.of("--dir", directory.toString()));
    Finished made = launcher.run(MAX_WAIT, command.toArray(String[]::new));
    assertThat(made.exitCode()).as(made.toString()).isZero();
  }

  /** The variables of a client with a certificate. */
  private Map<String, String> client(String name) {
    return Map.of(
        "STELE_CA", file("ca.crt"),
        "STELE_CERT", file(name + ".crt"),
        "STELE_SERVER_HEAP", "256m");
  }

  private String file(String name) {
    return directory.resolve(name).toString();
  }

  /** Runs a command with a node's certificate, which may do everything. */
  private void asNode(String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    // The load leaves commands little of the processors.
    arguments.addAll(List.of("--endpoints", endpoints(), "--timeout", "60s"));
    Finished done = launcher.with(client("n0")).run(MAX_WAIT, arguments.toArray(String[]::new));
    assertThat(done.exitCode()).as(done.toString()).isZero();
  }

  private void assertRefused(String why, Launcher client) {
    Finished refused =
        client.run(
            MAX_WAIT, "put", "config/upgrade-1/x", "--json", "{}", "--endpoints", endpoints());
    assertThat(refused.exitCode()).isNotZero();
    assertThat(refused.errors()).contains(why);
  }

  /** The launcher of the archive that the build has packed, which the Debian package holds too. */
  private Launcher installed() throws IOException {
    Path packed = Path.of("..", "cli/package/target");
    String otherwise = "mvn -Dfast -Parchives,linux-x64 package makes archives";
    assumeTrue(Files.isDirectory(packed), otherwise);
    try (Stream<Path> files = Files.list(packed)) {
      Optional<Path> found =
          files.filter(file -> file.toString().matches(".*-linux-\\w+\\.tar\\.gz")).findAny();
      assumeTrue(found.isPresent(), otherwise);
      Path archive = found.orElseThrow();
      Path home = Files.createDirectory(directory.resolve("installed"));
      String[] unpack = {"-xzf", archive.toString(), "--strip-components=1", "-C", home.toString()};
      assertThat(new Launcher(Path.of("tar")).run(MAX_WAIT, unpack).exitCode()).isZero();
      return new Launcher(home.resolve("bin/stele")).with(ENVIRONMENT);
    }
  }

  private void startReleased(int maxLevel) {
    for (int i = 0; i < NODES; i++) {
      nodes.add(start(released, i, maxLevel));
    }
    awaitReady();
  }

  private void replace(UpgradeClients clients, int node, Launcher build, int maxLevel)
      throws Exception {
    nodes.get(node).process().destroy();
    nodes.get(node).await(MAX_WAIT);
    nodes.set(node, start(build, node, maxLevel));
    awaitReady();
    clients.awaitProgress();
  }

  private int level() {
    return operator("cluster", "level").json().get("featureLevel").asInt();
  }

  private void awaitLevel(int expected) {
    await().atMost(MAX_WAIT).until(() -> level() == expected);
  }

  private void assertEqualHashes() {
    // A node that needs more than a second counts as not responding.
    Finished hashed =
        await()
            .atMost(MAX_WAIT)
            .until(() -> operator("hash"), it -> it.exitCode() != ExitCode.UNAVAILABLE);
    assertThat(hashed.json().get("equal").asBoolean()).as(hashed.toString()).isTrue();
  }

  /** A load that is still starting gives up when its first request meets a node that stops. */
  private void awaitWrites(Running load, int which) {
    String prefix = "config/upgrade-" + which + "/";
    await()
        .atMost(MAX_WAIT)
        .pollInterval(Duration.ofSeconds(1))
        .failFast(
            () -> assertThat(load.process().isAlive()).as(() -> ServerTrio.log(load)).isTrue())
        .until(() -> operator("list", prefix, "--limit", "1").output().contains(prefix));
  }

  private void replaceAll(Launcher next) {
    for (int i = 0; i < NODES; i++) {
      nodes.get(i).process().destroy();
      assertThat(nodes.get(i).await(MAX_WAIT).errors()).doesNotContain(" ERROR ");
      nodes.set(i, start(next, i, 0));
      awaitReady();
    }
  }

  private static void assertNothingLost(Finished loaded) {
    assertThat(loaded.exitCode()).as(loaded.toString()).isZero();
    JsonNode report = loaded.json();
    System.out.println("rolling upgrade of three processes: " + report);
    assertThat(report.get("verification").get("holds").asBoolean()).as(report.toString()).isTrue();
    assertThat(report.get("verification").get("acknowledged").asLong()).isGreaterThan(500);
    assertThat(report.get("errors")).as(report.toString()).isEmpty();
    assertThat(report.get("longestGapMillis").asInt()).isLessThan(LONGEST_STALL_MILLIS);
  }

  /** {@code level} 0: all that it knows. */
  private Running start(Launcher build, int node, int level) {
    List<String> settings = new ArrayList<>(advised);
    if (listensEverywhere) {
      settings.add("api.listen=" + trio().endpoint(node).replace("127.0.0.1", "0.0.0.0"));
    }
    settings.add("node.max-feature-level=" + level);
    // The loads read all of it at their end.
    settings.add("compaction.keep-revisions=0");
    if (!tls.isEmpty()) {
      settings.add("tls.mode=" + tls);
      settings.add("tls.ca=" + file("ca.crt"));
      settings.add("tls.cert=" + file("n" + node + ".crt"));
      settings.add("tls.key=" + file("n" + node + ".key"));
    }
    return trio().start(build, config, node, settings);
  }

  private ServerTrio trio() {
    return new ServerTrio(directory, BASE_PORT);
  }

  private String endpoints() {
    return trio().endpoints();
  }

  private void awaitReady() {
    for (int i = 0; i < NODES; i++) {
      trio().awaitReady(i, nodes.get(i));
    }
  }

  /** One of {@code count} loads that share the clients, on keys of its own. */
  private Running startLoad(Launcher build, int which, int count, Duration duration) {
    return build.start(
        "bench",
        "put",
        "--endpoints",
        endpoints(),
        "--clients",
        Integer.toString(CLIENTS / count),
        "--prefix",
        "config/upgrade-" + which + "/",
        "--duration",
        duration.toSeconds() + "s",
        "--warmup",
        "1s",
        "--verify",
        "-o",
        "json");
  }

  private Finished operator(String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.addAll(List.of("--endpoints", endpoints(), "--timeout", "60s", "-o", "json"));
    return launcher.runHere(arguments.toArray(String[]::new));
  }
}
