// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.auth.Role;
import dev.stele.client.auth.RoleGrant;
import dev.stele.client.auth.Tenant;
import dev.stele.server.testing.StoreExtension;
import dev.stele.tls.TlsFiles;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The client's roles, grants and tenants are what the server and the CLI understand. */
@Tag("integration")
final class TypedPermissionsTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).secure().build();

  @Test
  void theServerAcceptsEveryField() throws Exception {
    TlsFiles files = STORE.admin("root");
    try (StoreClient admin =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(Duration.ofMinutes(1))
            .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
            .build()) {
      store(admin, Tenant.key("plain"), Tenant.unlimited());
      store(
          admin,
          Tenant.key("acme"),
          Tenant.unlimited()
              .withEtcdPrefix("/acme/")
              .withMaxFacts(1)
              .withMaxBytes(2)
              .withMaxLeases(3)
              .withMaxWritesPerSecond(4)
              .withMaxWrittenBytesPerSecond(5));
      store(
          admin,
          Role.key("acme"),
          Role.empty().tenant("acme").read("cluster").readWrite("etcd:/a/"));
      store(
          admin,
          RoleGrant.key("acme"),
          RoleGrant.to("token:ci", "anonymous")
              .withRole("acme")
              .withMaxWritesPerSecond(1)
              .withMaxLeases(2)
              .withMaxWatches(3)
              .withMaxConnections(4));
      assertThat(admin.cluster().tenants().join().get(0).limits())
          .isEqualTo(
              Map.of("facts", 1L, "bytes", 2L, "leases", 3L, "writes", 4L, "written-bytes", 5L));
    }
  }

  private static <T> void store(StoreClient admin, FactKey<T> key, T body) {
    admin.facts().put(key, body).join();
    assertThat(admin.facts().get(key).join().fact().orElseThrow().body()).isEqualTo(body);
  }

  @Test
  void etcdTargetsAreEncodedAsByTheCli() {
    for (String key : List.of("", "/", "a", "/registry/", "/a//b", "a!b~c/", "/é=")) {
      assertThat(Role.empty().read("etcd:" + key).rules())
          .containsExactly(EtcdRules.encode("read etcd:" + key));
      assertThat(Role.empty().read("/" + key).rules())
          .containsExactly(EtcdRules.encode("read /" + key));
    }
  }

  @Test
  void noLineIsAddedOrLost() {
    assertThatIllegalArgumentException().isThrownBy(() -> Role.empty().read("desired/a\nwrite /"));
    assertThatIllegalArgumentException().isThrownBy(() -> Role.empty().read("etcd:/a/*"));
    assertThatIllegalArgumentException().isThrownBy(() -> RoleGrant.to("token:a\nrole admin"));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Tenant.key("a").kind().codec().decode("newer 1".getBytes(UTF_8)));
  }
}
