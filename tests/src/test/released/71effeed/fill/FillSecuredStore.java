// SPDX-License-Identifier: Apache-2.0
package fill;

import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.client.rollout.Plan;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.snapshot.Recipients;
import dev.stele.tls.AccessToken;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CountDownLatch;

/**
 * Like {@link FillStore}, for a cluster with TLS and enforced permissions, on which a controller
 * has run. The argument is a directory that receives {@code data}, {@code credentials}, {@code
 * backup.snapshot}, and the same backup encrypted to {@code credentials/backup.key}.
 */
final class FillSecuredStore {
  private static final String CLUSTER = "prod";
  private static final String CLIENT = "spiffe://prod/client/";

  /** Certificates and tokens are valid from 2020 to 2119. */
  static final Instant ISSUED = Instant.parse("2020-01-01T00:00:00Z");

  static final Duration LIFE = Duration.ofDays(36_500);
  private static final String UNTIL = " until " + ISSUED.plus(LIFE).toEpochMilli();

  private final Path root;
  private final Path credentials;
  private StoreServer server;

  private FillSecuredStore(Path root) throws Exception {
    this.root = root;
    this.credentials = Files.createDirectories(root.resolve("credentials"));
  }

  public static void main(String[] arguments) throws Exception {
    new FillSecuredStore(Path.of(arguments[0])).fill();
  }

  private void fill() throws Exception {
    issueCertificates();
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(root.resolve("data"))
            .ports(FreePorts.findRow(3))
            .set("raft.segment-size", "1MiB")
            .set("storage.flush-interval", "1h")
            .set("cluster.name", CLUSTER)
            .set("tls.mode", "require")
            .set("tls.ca", credentials.resolve("ca.crt").toString())
            .set("tls.cert", credentials.resolve("n0.crt").toString())
            .set("tls.key", credentials.resolve("n0.key").toString())
            .build();
    server = FillStore.started(config);
    try (StoreClient node = connect("n0")) {
      permit(node, "grant/admin", "name " + CLIENT + "admin", "role admin");
      permit(node, "mode", "observe");
    }
    try (StoreClient admin = connect("admin")) {
      fillStore(admin);
      runControllers(admin);
    }
    server.close();

    server = FillStore.started(config);
    StoreClient admin = connect("admin");
    fillLog(admin);
    SnapshotSaver.of(admin).saveTo(root.resolve("backup.snapshot"));
    FillEtcdMember.run(credentials, "age-keygen -o backup.key");
    String recipient = FillEtcdMember.run(credentials, "age-keygen -y backup.key");
    SnapshotSaver.of(admin)
        .encryptedTo(Recipients.of(List.of(recipient)))
        .saveTo(root.resolve("backup.age"));
    // As kill -9 does.
    Runtime.getRuntime().halt(0);
  }

  private void issueCertificates() throws Exception {
    CertificateIssuer ca = CertificateIssuer.create(CLUSTER, ISSUED, LIFE);
    PemFiles.write(credentials.resolve("ca.crt"), List.of(ca.certificate()), false);
    save("n0", ca.node(CertificateName.node(CLUSTER, "n0"), List.of("127.0.0.1"), ISSUED, LIFE));
    for (String name : List.of("admin", "deployer", "team-a", "revoked", "denied", "stranger")) {
      save(name, ca.client(CertificateName.client(CLUSTER, name), ISSUED, LIFE));
    }
    save("stolen", ca.client(CertificateName.client(CLUSTER, "deployer"), ISSUED, LIFE));
  }

  private void save(String name, CertificateIssuer.Issued issued) throws Exception {
    PemFiles.write(credentials.resolve(name + ".crt"), List.of(issued.certificate()), false);
    PemFiles.write(credentials.resolve(name + ".key"), issued.key(), false);
  }

  private void fillStore(StoreClient admin) throws Exception {
    permit(admin, "role/deploy", "read desired/", "write desired/prod/", "write lease/deploy/");
    permit(admin, "role/monitor", "read desired/prod/web");
    permit(
        admin,
        "grant/deploy",
        "name " + CLIENT + "deployer",
        "name " + CLIENT + "denied",
        "name token:*",
        "name jwt:corp/@ops",
        "role deploy");
    permit(admin, "grant/teams", "name " + CLIENT + "team-*", "name jwt:corp/eve", "role monitor");
    permit(admin, "grant/revoked", "name " + CLIENT + "revoked", "role admin");
    permit(admin, "grant/small", "name " + CLIENT + "deployer", "limit leases 1");
    permit(admin, "tenant/test", "etcd /test/", "limit facts 10");
    permit(admin, "role/tester", "read tenant:test", "read etcd-range:/a:/c");
    permit(admin, "role/empty");
    permit(admin, "grant/testers", "name " + CLIENT + "team-a", "role tester", "role empty");
    permit(admin, "grant/relays", "name spiffe://prod/relay/eu", "role relay");
    permit(admin, "token/ci", token("previous"));
    permit(admin, "token/expired", token("expired") + " until " + ISSUED.toEpochMilli());
    permit(admin, "token/deleted", token("deleted"));
    String stolen =
        CertificateName.fingerprint(
            PemFiles.certificates(credentials.resolve("stolen.crt")).get(0));
    permit(admin, "deny/stolen", "sha256:" + stolen);

    ECKey key = new ECKeyGenerator(Curve.P_256).generate();
    Files.writeString(credentials.resolve("corp.jwk"), key.toJSONString());
    permit(
        admin,
        "issuer/corp",
        "iss https://id.example",
        "aud stele",
        "groups groups",
        "key " + key.toPublicJWK().toJSONString());
    try (StoreClient deployer = connect("deployer")) {
      deployer.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
      deployer.leases().grant("deploy/held", LeaseOptions.ttl(Duration.ofHours(24))).join();
    }
  }

  /** Leaves the record of an effect that has run, and a rollout that has not been carried out. */
  private static void runControllers(StoreClient admin) throws Exception {
    admin.facts().put(Keys.desired("rented/a"), DesiredState.replicas(1)).join();
    CountDownLatch rented = new CountDownLatch(1);
    try (Controller machines =
        admin
            .controller("machines")
            .of(Kinds.DESIRED, "rented/")
            .effects()
            .start(
                pass -> {
                  pass.once("rent", id -> {});
                  rented.countDown();
                  return Next.done();
                })) {
      rented.await();
    }
    admin.facts().put(Keys.config("app/all"), ConfigDocument.text("text/plain", "80")).join();
    admin
        .rollouts()
        .begin(
            "app-81",
            ConfigDocument.text("text/plain", "81"),
            Plan.first(Keys.config("app/canary"), 1).then(Keys.config("app/all"), 1))
        .join();
  }

  private void fillLog(StoreClient admin) throws Exception {
    permit(admin, "mode", "enforce");
    permit(admin, "role/monitor", "read desired/prod/web", "read cluster");
    permit(admin, "role/tester", "read tenant:test", "write tenant:test", "read etcd-range:/a:/c");
    permit(admin, "grant/backup", "name " + CLIENT + "stranger", "role backup");
    permit(admin, "token/ci", token("previous") + UNTIL, token("current"));
    permit(admin, "deny/denied", CLIENT + "denied");
    permit(admin, "deny/mallory", "jwt:corp/mallory");
    permit(admin, "deny/bob", "jwt:corp/bob issued before " + ISSUED.toEpochMilli());
    admin.facts().delete(Keys.raw("stele-auth/grant/revoked")).join();
    admin.facts().delete(Keys.raw("stele-auth/token/deleted")).join();
    try (StoreClient ci =
        StoreClient.builder()
            .endpoints(server.apiAddress().toString())
            .tls(credentials.resolve("ca.crt"))
            .tokenFile(credentials.resolve("current.token"))
            .build()) {
      ci.facts().put(Keys.desired("prod/web"), DesiredState.replicas(4)).join();
    }
  }

  /** Saves a token, and returns the line by which the store recognizes it. */
  private String token(String name) throws Exception {
    String text = "fixture-" + name;
    Files.writeString(credentials.resolve(name + ".token"), text + "\n");
    return "sha256 " + AccessToken.of(text).orElseThrow().sha256();
  }

  static void permit(StoreClient store, String name, String... lines) {
    byte[] body = String.join("\n", lines).getBytes(StandardCharsets.UTF_8);
    store.facts().raw().put(Keys.raw("stele-auth/" + name), body, PutOptions.none()).join();
  }

  private StoreClient connect(String name) {
    return StoreClient.builder()
        .endpoints(server.apiAddress().toString())
        .requestTimeout(Duration.ofSeconds(60))
        .tls(
            credentials.resolve("ca.crt"),
            credentials.resolve(name + ".crt"),
            credentials.resolve(name + ".key"))
        .build();
  }
}
