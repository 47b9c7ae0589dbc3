// SPDX-License-Identifier: Apache-2.0
package dev.stele.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.testing.LocalCluster;
import java.io.File;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The packaged jar runs a cluster whatever versions of its libraries an application has. */
@Tag("integration")
final class IsolationIT {
  private static final String DONE = "the cluster survived its leader";
  private static final String PROPERTY = "system property ";

  static Path jarOf(String type) throws Exception {
    Class<?> loaded = Class.forName(type, false, IsolationIT.class.getClassLoader());
    return Path.of(loaded.getProtectionDomain().getCodeSource().getLocation().toURI());
  }

  private static List<String> entries(String type) throws Exception {
    try (JarFile jar = new JarFile(jarOf(type).toFile())) {
      return jar.stream().map(ZipEntry::getName).toList();
    }
  }

  @Test
  void everyClassAndServiceOfTheNodeHasOurPrefix() throws Exception {
    List<String> names = entries(StoreServer.class.getName());
    assertThat(names.stream().filter(name -> name.endsWith(".class")))
        .filteredOn(name -> !name.matches("dev/stele/(server/(?!testing)|embedded/).*"))
        .as("classes without a relocation in store-server/embedded/pom.xml")
        .isEmpty();
    assertThat(names).noneMatch(name -> name.matches("META-INF/services/(?!dev.stele).+"));
  }

  @Test
  void thisJarHasOnlyTheClusters() throws Exception {
    assertThat(entries(QuietLogs.class.getName()).stream().filter(name -> name.endsWith(".class")))
        .contains("dev/stele/server/testing/StoreExtension.class")
        .allMatch(
            name -> name.matches("dev/stele/(server/)?testing/(failover/|controller/)?[^/]*"));
  }

  @Test
  void aSecureClusterRunsBesideOldProtobufGrpcAndSlf4j(@TempDir Path temp) throws Exception {
    assertThat(runApplication(temp, "target/application/*"))
        .contains(DONE)
        .as("what SLF4J itself reports")
        .doesNotContain("SLF4J(W)", "SLF4J(E)")
        .as("the system properties of the application's own Netty")
        .doesNotContain(PROPERTY + "io.netty.")
        .contains(PROPERTY + "dev.stele.embedded.inside.io.netty.jfr.enabled");
  }

  @Test
  void aNodeRefusesToStartOnSlf4j1(@TempDir Path temp) throws Exception {
    assertThat(runApplication(temp, "target/unsupported/*"))
        .contains("stele-embedded needs SLF4J 2")
        .doesNotContain(DONE, "NoSuchMethodError");
  }

  private static String runApplication(Path temp, String libraries) throws Exception {
    List<String> classPath = new ArrayList<>(List.of(libraries, "target/test-classes"));
    for (String type :
        List.of(
            QuietLogs.class.getName(),
            StoreServer.class.getName(),
            "dev.stele.snapshot.SnapshotReader",
            "dev.stele.tls.TlsFiles",
            "com.github.luben.zstd.Zstd",
            "org.rocksdb.RocksDB",
            "org.apache.ratis.thirdparty.io.netty.channel.Channel")) {
      classPath.add(jarOf(type).toString());
    }
    Path output = temp.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                // For the application's SLF4J, not for the copy inside the node.
                "-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider",
                "-cp",
                String.join(File.pathSeparator, classPath),
                Application.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean exited = process.waitFor(5, TimeUnit.MINUTES);
      String printed = Files.readString(output);
      assertThat(exited).as(printed).isTrue();
      return printed;
    } finally {
      process.destroyForcibly();
    }
  }

  /** Uses Raft, gRPC, TLS and metrics. */
  static final class Application {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private Application() {}

    public static void main(String[] arguments) throws Exception {
      try (LocalCluster cluster =
          LocalCluster.start(3, Map.of("tls.mode", "require", "cluster.auth", "enforce"))) {
        cluster.kill(cluster.awaitLeader(TIMEOUT));
        cluster.client("reader", List.of("read desired/"));
        String http = cluster.node(cluster.awaitLeader(TIMEOUT)).httpAddress().toString();
        try (var metrics = URI.create("http://" + http + "/metrics").toURL().openStream();
            Stream<String> lines = new String(metrics.readAllBytes(), UTF_8).lines()) {
          boolean served = lines.anyMatch(line -> line.startsWith("stele_"));
          System.out.println(served ? DONE : "no metrics");
        }
      }
      System.getProperties().keySet().forEach(name -> System.out.println(PROPERTY + name));
    }
  }
}
