// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.stele.cli.Terminal;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A node of {@code stele etcd serve} in this process, with certificates like kubeadm's. */
final class ServedMember implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  final String name;
  final String clientUrl;
  final String peerUrl;
  final Path data;
  final Map<String, String> environment =
      new HashMap<>(
          Map.of(
              "STELE_RAFT_MIN_FREE_SPACE",
              "0B",
              "STELE_STORAGE_RESERVE",
              "0B",
              "STELE_NODE_STOP_TIMEOUT",
              "1s"));
  private final Path directory;
  private final List<String> ownFlags = new ArrayList<>();
  private @Nullable StoreServer server;

  /**
   * @param directory has the files of {@link #createCertificates}
   */
  ServedMember(Path directory, String name) {
    int port = FreePorts.findRow(4);
    this.directory = directory;
    this.name = name;
    clientUrl = "https://127.0.0.1:" + port;
    peerUrl = "https://127.0.0.1:" + (port + 1);
    data = directory.resolve(name + ".etcd");
  }

  /**
   * A member that will have peers. With the default timeout, a busy machine causes elections, and
   * etcdctl does not repeat a change that one interrupts.
   */
  static ServedMember ofSeveral(Path directory, String name) {
    ServedMember member = new ServedMember(directory, name);
    member.ownFlags.add("--election-timeout=2000");
    return member;
  }

  static Terminal terminal(Path directory, Map<String, String> environment) {
    return terminal(directory, environment, OutputStream.nullOutputStream());
  }

  static Terminal terminal(Path directory, Map<String, String> environment, OutputStream output) {
    PrintStream printed = new PrintStream(output, true, StandardCharsets.UTF_8);
    return new Terminal(
        printed,
        printed,
        InputStream.nullInputStream(),
        environment,
        directory,
        false,
        (endpoints, timeout) -> {
          throw new AssertionError("no client is needed");
        });
  }

  /** One CA for all: {@code node} for the members, and {@code root} and {@code app} for clients. */
  static void createCertificates(Path directory) throws IOException, InterruptedException {
    String leaf =
        " -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth";
    issue(directory, "ca", "");
    issue(directory, "node", leaf + ",serverAuth -addext subjectAltName=IP:127.0.0.1");
    issue(directory, "root", leaf);
    issue(directory, "app", leaf);
  }

  static void issue(Path directory, String name, String options)
      throws IOException, InterruptedException {
    String command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -keyout NAME.key -out NAME.crt -subj /CN=NAME";
    assertThat(run(directory, command.replace("NAME", name) + options)).doesNotContain("exit code");
  }

  /** Returns the output, which ends with the exit code unless that is 0. */
  static String run(Path directory, String command) throws IOException, InterruptedException {
    Path log = Files.createTempFile(directory, "command", ".log");
    Process process;
    try {
      process =
          new ProcessBuilder(
                  Stream.of(command.split(" +", -1))
                      .map(word -> word.equals("\"\"") ? "" : word)
                      .toList())
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(log.toFile())
              .start();
    } catch (IOException missing) {
      return abort("SKIPPED: " + command.split(" ", -1)[0] + " is not on the PATH");
    }
    try {
      assertThat(process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).as(command).isTrue();
      // etcdctl logs each failed attempt as JSON.
      return Files.readString(log).replaceAll("(?m)^\\{\"level.*\n", "").strip()
          + (process.exitValue() == 0 ? "" : "\nexit code " + process.exitValue());
    } finally {
      process.destroyForcibly();
    }
  }

  static String etcdctl(Path directory, String url, String certificate, String arguments)
      throws IOException, InterruptedException {
    return run(directory, "etcdctl" + options(url, certificate) + arguments);
  }

  /** The connection options of etcdctl, between spaces. */
  static String options(String url, String certificate) {
    String tls =
        certificate.isEmpty()
            ? ""
            : " --cert=%s.crt --key=%s.key".formatted(certificate, certificate);
    return " --dial-timeout=30s --command-timeout=30s --cacert=ca.crt --endpoints="
        + url
        + tls
        + " ";
  }

  String etcdctl(String arguments) throws IOException, InterruptedException {
    return etcdctl(directory, clientUrl, "root", arguments);
  }

  /** Returns once the node listens. */
  ServedMember start(String... more) throws IOException, InterruptedException {
    List<String> flags =
        new ArrayList<>(
            List.of(
                "--name=" + name,
                "--listen-client-urls=" + clientUrl,
                "--listen-peer-urls=" + peerUrl,
                "--initial-advertise-peer-urls=" + peerUrl,
                "--cert-file=node.crt",
                "--key-file=node.key",
                "--trusted-ca-file=ca.crt",
                "--peer-cert-file=node.crt",
                "--peer-key-file=node.key",
                "--peer-trusted-ca-file=ca.crt"));
    flags.addAll(ownFlags);
    flags.addAll(List.of(more));
    return startWith(flags);
  }

  /** The same for a single member whose native API takes a client without TLS. */
  ServedMember startWithoutPeerTls(String... more) throws IOException, InterruptedException {
    String plain = peerUrl.replace("https", "http");
    return startWith(
        Stream.concat(
                Stream.of(
                    "--name=" + name,
                    "--listen-client-urls=" + clientUrl,
                    "--listen-peer-urls=" + plain,
                    "--initial-advertise-peer-urls=" + plain,
                    "--cert-file=node.crt",
                    "--key-file=node.key"),
                Stream.of(more))
            .toList());
  }

  /** The same with exactly these flags. */
  ServedMember startWith(List<String> flags) throws IOException, InterruptedException {
    server =
        StoreServer.start(
            EtcdServeCommand.prepare(terminal(directory, environment), flags).config());
    return this;
  }

  StoreServer server() {
    return Objects.requireNonNull(server);
  }

  ServedMember ready() throws InterruptedException {
    assertThat(server().awaitReady(TIMEOUT)).as("%s is ready", name).isTrue();
    return this;
  }

  /** For a failed assertion, because etcd's errors omit their cause. */
  String state() {
    return name + ": " + server().leadership().standing() + ", " + server().leadership().health();
  }

  /** Stops the node, and deletes its data. */
  void wipe() throws IOException {
    close();
    DurableFiles.REAL.delete(data);
  }

  @Override
  public void close() {
    if (server != null) {
      server.kill();
    }
  }
}
