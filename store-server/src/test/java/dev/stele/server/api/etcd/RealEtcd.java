// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.server.testing.FreePorts;
import io.grpc.StatusRuntimeException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.awaitility.Awaitility;

/** One etcd process on loopback. */
final class RealEtcd implements AutoCloseable {
  private final Process process;
  final String endpoint;

  private RealEtcd(Process process, String endpoint) {
    this.process = process;
    this.endpoint = endpoint;
  }

  /** The first etcd on PATH. Skips the test if there is none. */
  static Path program() {
    Optional<Path> program =
        Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
            .map(directory -> Path.of(directory, "etcd"))
            .filter(Files::isExecutable)
            .findFirst();
    assumeTrue(program.isPresent(), "etcd is not on PATH: install etcd-server to run this test");
    return program.get();
  }

  /** Returns when etcd serves reads. */
  static RealEtcd start(Path program, Path directory) throws IOException {
    List<Integer> ports = FreePorts.find(2);
    String endpoint = "127.0.0.1:" + ports.get(0);
    String peer = "http://127.0.0.1:" + ports.get(1);
    Path log = directory.resolve("etcd.log");
    ProcessBuilder builder =
        new ProcessBuilder(
                program.toString(),
                "--data-dir=" + directory.resolve("etcd"),
                "--listen-client-urls=http://" + endpoint,
                "--advertise-client-urls=http://" + endpoint,
                "--listen-peer-urls=" + peer,
                "--initial-advertise-peer-urls=" + peer,
                "--initial-cluster=default=" + peer)
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    // As a variable, because a release that lacks the option would reject the flag.
    builder.environment().put("ETCD_UNSAFE_NO_FSYNC", "true");
    RealEtcd etcd = new RealEtcd(builder.start(), endpoint);
    try {
      Awaitility.await().atMost(EtcdStubs.TIMEOUT).until(etcd::serves);
      return etcd;
    } catch (RuntimeException e) {
      etcd.close();
      throw new IllegalStateException("etcd did not start: " + Files.readString(log), e);
    }
  }

  /** On a new connection, because a failed one backs off. */
  private boolean serves() {
    try (EtcdStubs stubs = new EtcdStubs(endpoint)) {
      return stubs.kv().range(EtcdStubs.get("any").build()).hasHeader();
    } catch (StatusRuntimeException e) {
      return false;
    }
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
