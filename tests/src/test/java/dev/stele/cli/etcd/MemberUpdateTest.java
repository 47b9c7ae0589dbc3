// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** {@code etcdctl member update}, with certificates that name only the member's current host. */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class MemberUpdateTest {
  @TempDir Path directory;

  @Test
  void membersMoveToOtherHostsAndKeepTheirIds() throws Exception {
    ServedMember.createCertificates(directory);
    try (ServedMember a = ServedMember.ofSeveral(directory, "a");
        ServedMember b = ServedMember.ofSeveral(directory, "b")) {
      assertThat(a.start().ready().etcdctl("put key value")).isEqualTo("OK");
      String id = id(a, a.peerUrl);
      // As when the only machine gets a new IP address.
      String second = restartAt(a, "127.0.0.2");
      assertThat(id(a, second)).isEqualTo(id);

      assertThat(a.etcdctl("member add b --peer-urls=" + b.peerUrl)).contains("added");
      b.start(
              "--initial-cluster=a=" + second + ",b=" + b.peerUrl,
              "--initial-cluster-state=existing")
          .ready();

      // The quorum needs the member, which still listens at its old URL.
      String third = second.replace("127.0.0.2", "127.0.0.3");
      await()
          .atMost(ServedMember.TIMEOUT)
          .untilAsserted(() ->
              assertThat(b.etcdctl("member update " + id + " --peer-urls=" + third))
                  .contains("updated"));
      assertThat(id(b, third)).isEqualTo(id);
      restartAt(a, "127.0.0.3");
      assertThat(a.etcdctl("get key --print-value-only")).isEqualTo("value");
      assertThat(b.ready().etcdctl("put key other")).isEqualTo("OK");
    }
  }

  private String restartAt(ServedMember member, String host) throws Exception {
    ServedMember.issue(
        directory,
        host,
        " -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE"
            + " -addext extendedKeyUsage=clientAuth,serverAuth -addext subjectAltName=IP:"
            + host);
    String url = member.peerUrl.replace("127.0.0.1", host);
    member.close();
    member
        .start(
            "--listen-peer-urls=" + url,
            "--initial-advertise-peer-urls=" + url,
            "--peer-cert-file=" + host + ".crt",
            "--peer-key-file=" + host + ".key")
        .ready();
    return url;
  }

  private static String id(ServedMember asked, String url) throws Exception {
    return asked
        .etcdctl("member list")
        .lines()
        .filter(row -> row.contains(url))
        .findAny()
        .orElseThrow()
        .split(",", -1)[0];
  }
}
