// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.kind.KindPolicy;
import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.sandbox.Disk;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Real faults of three server processes each produce their finding in {@code stele doctor}. */
@Tag("long")
@EnabledOnOs(OS.LINUX)
final class DoctorIT {
  private static final Duration MAX_WAIT = Duration.ofSeconds(90);

  @Test
  void eachFaultHasItsFinding(@TempDir Path logs) throws Exception {
    assumeTrue(Sandbox.best() == Sandbox.ADMINISTRATOR, "needs root, and namespaces");
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    Path output = logs.resolve("output");
    ProcessBuilder builder =
        Sandbox.ADMINISTRATOR.around(
            List.of(
                java,
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                Faults.class.getName(),
                logs.toString()));
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    Process run = builder.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    try {
      assertThat(run.waitFor(10, TimeUnit.MINUTES)).isTrue();
    } finally {
      run.destroyForcibly();
      System.out.println(Files.readString(output));
    }
    assertThat(run.exitValue()).as(Files.readString(output)).isZero();
  }

  /** Runs inside the sandbox, whose nodes and disks end with it. */
  static final class Faults {
    private static final String BODY = "planted-body-91be";

    private final Path script = Path.of("..", "stele").toAbsolutePath().normalize();
    private final Path certificates = Sandbox.root(System.getenv()).resolve("certificates");
    private final SandboxCluster cluster;

    private Faults(Path logs) throws IOException {
      cluster =
          SandboxCluster.create(
              new SandboxCluster.Plan(
                  script,
                  System.getenv(),
                  3,
                  List.of("raft.election-timeout-min=1s", "raft.election-timeout-max=2s"),
                  Map.of(Sandbox.JAVA_OPTIONS, "-XX:-UsePerfData -XX:TieredStopAtLevel=1"),
                  logs,
                  /* mountDisks= */ true,
                  /* preload= */ true,
                  /* older= */ false,
                  /* stubborn= */ false,
                  /* secure= */ true,
                  /* etcd= */ false));
    }

    public static void main(String[] args) throws Exception {
      Faults faults = new Faults(Path.of(args[0]));
      faults.cluster.start();
      faults.healthy();
      faults.cutLink();
      faults.slowDisks();
      faults.expiringCertificateAndWrongClock();
      faults.fullDisk();
      faults.bundle(Path.of(args[0], "bundle.zip"));
    }

    private Finished stele(String... command) {
      Finished finished =
          new Launcher(script)
              .with(
                  Map.of(
                      "STELE_ENDPOINTS", String.join(",", cluster.endpoints()),
                      "STELE_CA", certificates.resolve("ca.crt").toString(),
                      "STELE_CERT", certificates.resolve("n1.crt").toString()))
              .run(MAX_WAIT, command);
      System.out.println(
          "$ stele " + String.join(" ", command) + "\n" + finished.output() + finished.errors());
      return finished;
    }

    private void awaitDoctor(int exitCode, String... texts) {
      await()
          .atMost(MAX_WAIT)
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofSeconds(2))
          .untilAsserted(() -> {
            Finished doctor = stele("doctor");
            assertThat(doctor.output()).contains(texts);
            assertThat(doctor.exitCode()).isEqualTo(exitCode);
          });
    }

    private void write(int count) {
      StoreClientBuilder builder =
          StoreClient.builder()
              .endpoints(cluster.endpoints())
              .requestTimeout(Duration.ofSeconds(30));
      cluster.identify(builder, "n1");
      try (StoreClient client = builder.build()) {
        client.facts().put(Keys.kind("note"), KindPolicy.bytes()).join();
        for (int i = 0; i < count; i++) {
          client
              .facts()
              .raw()
              .put(
                  Keys.bytes("note/" + i), BODY.getBytes(StandardCharsets.UTF_8), PutOptions.none())
              .join();
        }
      }
    }

    private void healthy() {
      assertThat(stele("doctor").exitCode()).as("just started").isZero();
      write(200);
      assertThat(stele("doctor").exitCode()).as("after writes").isZero();
    }

    /** Between the followers, where no alert and no status shows it. */
    private void cutLink() throws IOException {
      String leader = stele("cluster", "status", "-o", "json").json().get("leader").asString();
      List<ServerNode> followers =
          cluster.nodes().stream().filter(node -> !node.id().equals(leader)).toList();
      cluster.network().cut(followers.get(0).number(), followers.get(1).number());
      awaitDoctor(
          1,
          "link-down: Calls between running nodes fail: "
              + followers.get(0)
              + ", "
              + followers.get(1),
          "1 problem found");
      cluster.network().heal();
      awaitDoctor(0, "no problems found");
    }

    /** Two of them, so that every quorum has one. */
    private void slowDisks() throws IOException {
      cluster.syncs().slow(1, Duration.ofMillis(300));
      cluster.syncs().slow(2, Duration.ofMillis(300));
      write(30);
      cluster.syncs().heal(1);
      cluster.syncs().heal(2);
      awaitDoctor(1, "slow-disk: The disk is slow on n1, n2\n");
      // The longest stage comes first.
      assertThat(stele("cluster", "slow", "--limit=5").output())
          .containsPattern("Facts/Put .* OK +\\d+ms +commit \\d{3,}ms.* note/");
    }

    private void expiringCertificateAndWrongClock() throws IOException {
      Instant since = Instant.now().minus(Duration.ofDays(87));
      CertificateIssuer issuer = CertificateIssuer.create("jepsen", since, Duration.ofDays(3_650));
      Path authority = certificates.resolve("second-ca.crt");
      PemFiles.write(authority, List.of(issuer.certificate()), true);
      Files.writeString(
          certificates.resolve("ca.crt"), Files.readString(authority), StandardOpenOption.APPEND);
      CertificateIssuer.Issued issued =
          issuer.node(
              CertificateName.node("jepsen", "n2"),
              List.of(cluster.network().host(2)),
              since,
              Duration.ofDays(90));
      PemFiles.write(certificates.resolve("n2.key"), issued.key(), true);
      PemFiles.write(certificates.resolve("n2.crt"), List.of(issued.certificate()), true);
      cluster.clocks().set(3, Duration.ofSeconds(30));
      awaitDoctor(
          1,
          "certificate: A certificate expires soon or cannot be loaded on n2\n",
          "clock-skew",
          "n3 is at least");
      cluster.clocks().set(3, Duration.ZERO);
    }

    /** Leaves 16 MiB: at the last byte, the node exits with its next write. */
    private void fullDisk() throws IOException {
      Disk disk = cluster.disk(cluster.node("n3"));
      Sandbox.Tools.run(
          "fallocate",
          "-l",
          Long.toString(disk.free() - (16 << 20)),
          disk.root().resolve("other").toString());
      awaitDoctor(1, "CRITICAL disk-low: Disk space is low on n3\n");
    }

    private void bundle(Path file) throws IOException {
      cluster.node("n3").signal("STOP");
      Finished doctor = stele("doctor", "--bundle=" + file);
      assertThat(doctor.output()).contains("node-down: No response from n3");
      assertThat(doctor.errors()).contains("the bundle lacks nodes/n3/");
      StringBuilder all = new StringBuilder();
      try (ZipInputStream zip = new ZipInputStream(Files.newInputStream(file))) {
        while (zip.getNextEntry() != null) {
          all.append(new String(zip.readAllBytes(), StandardCharsets.UTF_8));
        }
      }
      assertThat(all.toString())
          .contains("API listener started", "cluster.secret = ********")
          .doesNotContain(BODY, "known-to-this-sandbox-only", "PRIVATE KEY");
    }
  }
}
