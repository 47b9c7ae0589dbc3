// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code etcdctl endpoint health --cluster} skips a member that is listed without client URLs. */
@Tag("integration")
final class MemberListTest {
  @TempDir Path directory;

  @Test
  void aStoppedMemberKeepsItsLastClientUrlsAtMembersThatNeverAskedIt() throws Exception {
    ServedMember.createCertificates(directory);
    try (ServedMember a = ServedMember.ofSeveral(directory, "a");
        ServedMember b = ServedMember.ofSeveral(directory, "b");
        ServedMember c = ServedMember.ofSeveral(directory, "c")) {
      String cluster =
          "--initial-cluster=a=%s,b=%s,c=%s".formatted(a.peerUrl, b.peerUrl, c.peerUrl);
      a.start(cluster);
      b.start(cluster);
      c.start(cluster);
      await()
          .atMost(ServedMember.TIMEOUT)
          .untilAsserted(() -> {
            assertThat(a.etcdctl("member list")).contains(", b, ", ", c, ");
            assertThat(b.etcdctl("member list")).contains(", a, ");
          });

      c.close();
      b.close();
      b.start(cluster).ready();
      assertListed(b, c.clientUrl);

      long before = revision(a);
      String changed = c.clientUrl.replace("127.0.0.1", "localhost");
      c.start(cluster, "--advertise-client-urls=" + changed);
      // A list would ask the member itself, so wait for the write of its fact instead.
      await().atMost(ServedMember.TIMEOUT).ignoreExceptions().until(() -> revision(a) > before);
      c.close();
      assertListed(a, changed);
      assertListed(b, changed);
    }
  }

  private static void assertListed(ServedMember asked, String url) {
    await()
        .atMost(ServedMember.TIMEOUT)
        .untilAsserted(() -> assertThat(asked.etcdctl("member list")).contains(url));
  }

  private static long revision(ServedMember asked) throws Exception {
    String fields = asked.etcdctl("get key --write-out=fields");
    return Long.parseLong(fields.replaceAll("(?s).*\"Revision\" : (\\d+).*", "$1"));
  }
}
