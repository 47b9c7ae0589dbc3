// SPDX-License-Identifier: Apache-2.0
package fill;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Leaves the directory of a killed {@code stele etcd serve} with keys, users and roles. The
 * argument is a directory that also receives its certificates, its flags in {@code flags.txt}, and
 * in {@code etcdctl.txt} what etcdctl read from it.
 */
final class FillEtcdMember {
  /** A member cannot move. These ports are outside the range of {@code FreePorts}. */
  private static final String CLIENT_URL = "https://127.0.0.1:18279";

  private static final String PEER_URL = "https://127.0.0.1:18280";
  private static final String ETCDCTL =
      "etcdctl --dial-timeout=60s --command-timeout=60s --cacert=ca.crt --endpoints=" + CLIENT_URL;

  private static final List<String> FLAGS =
      List.of(
          "--name=a",
          "--data-dir=data",
          "--listen-client-urls=" + CLIENT_URL,
          "--advertise-client-urls=" + CLIENT_URL,
          "--listen-peer-urls=" + PEER_URL,
          "--initial-advertise-peer-urls=" + PEER_URL,
          "--initial-cluster=a=" + PEER_URL,
          "--cert-file=node.crt",
          "--key-file=node.key",
          "--peer-cert-file=node.crt",
          "--peer-key-file=node.key",
          "--peer-trusted-ca-file=ca.crt");

  private static final List<String> WRITES =
      List.of(
          "put /web/a 1",
          "put /private 2",
          "user add root:secret",
          "user add web:password",
          "role add web",
          "role grant-permission web readwrite /web/ --prefix",
          "user grant-role web web",
          "user grant-role root root",
          "auth enable",
          "--user=web:password put /web/b 3");

  private static final List<String> READS =
      List.of(
          "--user=root:secret get / --prefix",
          "--user=root:secret user get web",
          "--user=root:secret member list",
          "--user=web:password get /web/ --prefix",
          "--user=web:password get /private",
          "--user=web:wrong get /web/a");

  private FillEtcdMember() {}

  public static void main(String[] arguments) throws Exception {
    Path root = Files.createDirectories(Path.of(arguments[0]));
    FillStore.issueCertificate(root);
    Files.write(root.resolve("flags.txt"), FLAGS);

    List<String> command = new ArrayList<>(List.of(Path.of("stele").toAbsolutePath().toString()));
    command.addAll(List.of("etcd", "serve"));
    command.addAll(FLAGS);
    ProcessBuilder serve = new ProcessBuilder(command).directory(root.toFile()).inheritIO();
    serve.environment().put("STELE_RAFT_SEGMENT_SIZE", "1MiB");
    Process member = serve.start();
    try {
      for (String write : WRITES) {
        String output = run(root, ETCDCTL + " " + write);
        if (output.contains("exit code")) {
          throw new IllegalStateException(write + ": " + output);
        }
      }
      List<String> transcript = new ArrayList<>();
      for (String read : READS) {
        transcript.add("$ " + read);
        transcript.add(run(root, ETCDCTL + " " + read));
      }
      Files.write(root.resolve("etcdctl.txt"), transcript);
    } finally {
      member.destroyForcibly().waitFor();
    }
  }

  /** Returns the output without etcdctl's log lines, and the exit code unless that is 0. */
  static String run(Path directory, String command) throws Exception {
    Process process =
        new ProcessBuilder(command.split(" "))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    int code = process.waitFor();
    return output.replaceAll("(?m)^\\{\"level.*\n", "").strip()
        + (code == 0 ? "" : "\nexit code " + code);
  }
}
