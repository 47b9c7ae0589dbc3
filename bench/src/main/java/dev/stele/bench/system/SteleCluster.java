// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import com.google.protobuf.ByteString;
import dev.stele.bench.load.Failure;
import dev.stele.cli.dev.ChildProcess;
import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.ReadMode;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.tls.CertificateName;
import io.grpc.Channel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A cluster of Stele servers, started by a launcher. */
public final class SteleCluster extends ProcessCluster {
  /** The limit of facts in the kind; the default is 100,000. */
  static final long MAX_FACTS = 10_000_000;

  /** The launcher's variables that change a node's JVM. */
  static final List<String> JVM_VARIABLES =
      List.of("STELE_JAVA", "STELE_JAVA_OPTS", "STELE_SERVER_HEAP", "STELE_SERVER_LOAD");

  /** Asynchronous, so that a busy disk does not lengthen the pauses. */
  private static final String GC_LOG = "-Xlog:async -Xlog:gc:stdout";

  /** The first TLS handshake of a cold JVM takes seconds on a busy machine. */
  private static final Duration PREPARE_TIMEOUT = Duration.ofSeconds(60);

  private final DevPlan plan;
  private final Security security;

  private SteleCluster(List<Launch> launches, DevPlan plan, Security security, DelayedLinks links) {
    super(launches, Endpoints.of(plan, DevNode::client), links);
    this.plan = plan;
    this.security = security;
  }

  /**
   * Starts a cluster with the JSON API on empty data, and waits until it serves.
   *
   * @param launcher the script that starts servers; absolute
   * @param environment this process's variables
   * @throws IOException when it does not start; nothing is left running then
   */
  public static Cluster startWithJson(Path launcher, Map<String, String> environment, DevPlan plan)
      throws IOException {
    return start(launcher, environment, plan, Security.NONE, DelayedLinks.none(), true);
  }

  static Cluster start(
      Path launcher,
      Map<String, String> environment,
      DevPlan plan,
      Security security,
      DelayedLinks links,
      boolean json)
      throws IOException {
    plan.saveNodes();
    List<Launch> launches = new ArrayList<>();
    if (security == Security.OPTIONAL_TLS) {
      plan.makeCertificates();
    }
    for (DevNode node : servers(plan)) {
      Map<String, String> variables = new HashMap<>(environment);
      variables.keySet().retainAll(JVM_VARIABLES);
      variables.merge("STELE_JAVA_OPTS", GC_LOG, (given, log) -> log + " " + given);
      variables.put("STELE_NO_BUILD", "1");
      variables.put("STELE_ETCD_LISTEN", node.etcd());
      if (json) {
        variables.put("STELE_WEB_LISTEN", node.web());
      }
      if (links.delays()) {
        variables.put("STELE_CLUSTER_NODES", members(plan, links));
      }
      if (security == Security.TLS) {
        // Instead of the file's "enforce": without permissions, nothing is checked.
        variables.put("STELE_CLUSTER_AUTH", "open");
      }
      if (security == Security.OPTIONAL_TLS) {
        Path certificate = plan.certificate(node.id());
        variables.put("STELE_TLS_MODE", "allow");
        variables.put("STELE_TLS_CERT", certificate.toString());
        variables.put("STELE_TLS_KEY", Endpoints.key(certificate).toString());
        variables.put("STELE_TLS_CA", Endpoints.authority(certificate).toString());
      }
      List<String> command =
          List.of(launcher.toString(), "server", "--config", node.config().toString());
      launches.add(new Launch("stele-" + node.id(), command, variables, node.directory()));
    }
    return new SteleCluster(launches, plan, security, links).start();
  }

  private static String members(DevPlan plan, DelayedLinks links) {
    return plan.all().stream()
        .map(node -> node.id() + "=" + links.to(node.client()) + "/" + links.to(node.peer()))
        .collect(Collectors.joining(","));
  }

  @Override
  public Endpoints endpoints(Client client) {
    return Endpoints.of(plan, client == Client.ETCD ? DevNode::etcd : DevNode::client);
  }

  @Override
  public Endpoints tlsEndpoints(Client client) {
    return security == Security.NONE ? endpoints(client) : endpoints(client).withTls(plan);
  }

  private static List<DevNode> servers(DevPlan plan) {
    return Stream.concat(plan.all().stream(), plan.allRelays().stream()).toList();
  }

  /** Raises the fact limit, and grants the load's clients access. */
  @Override
  void prepare() throws IOException {
    for (int node = 0; node < plan.nodes(); node++) {
      awaitReady(node);
    }
    // In a new cluster that enforces permissions, only nodes have access.
    Endpoints asAdmin = tlsEndpoints(Client.LIBRARY);
    Endpoints asNode =
        new Endpoints(
            asAdmin.addresses().subList(0, plan.nodes()),
            asAdmin.certificate().map(admin -> plan.certificate("n0")));
    try (StoreClient client =
        asNode.client().connectTimeout(PREPARE_TIMEOUT).requestTimeout(PREPARE_TIMEOUT).build()) {
      client.facts().put(Keys.kind("config"), KindPolicy.builtIn().withMaxFacts(MAX_FACTS)).join();
      for (DevNode relay : plan.allRelays()) {
        String name = CertificateName.relay(plan.name(), relay.id()).uri();
        put(client, "stele-auth/grant/" + relay.id(), "name " + name + "\nrole relay");
      }
      if (security == Security.PERMISSIONS) {
        // Not the admin role: it allows everything, so no permission lookup would happen.
        put(client, "stele-auth/role/load", "read /\nwrite /");
        long granted =
            put(client, "stele-auth/grant/load", "name " + plan.admin().uri() + "\nrole load");
        for (int node = 0; node < plan.nodes(); node++) {
          awaitRevision(node, granted);
        }
      }
    } catch (CompletionException e) {
      throw new IOException("cannot prepare the cluster: " + Failure.of(e).reason(), e);
    }
    for (int relay = 0; relay < plan.relays(); relay++) {
      awaitReady(plan.nodes() + relay);
    }
  }

  private void awaitReady(int server) throws IOException {
    String http = servers(plan).get(server).http();
    node(server).await("ready", START_TIMEOUT, () -> ChildProcess.isReady(http));
  }

  private static long put(StoreClient client, String key, String text) {
    byte[] body = text.getBytes(StandardCharsets.UTF_8);
    return client.facts().raw().put(Keys.raw(key), body, PutOptions.none()).join().revision();
  }

  @Override
  boolean leads(Channel node) {
    ResponseHeader header =
        ClusterGrpc.newBlockingStub(node)
            .withDeadlineAfter(1, TimeUnit.SECONDS)
            .hello(HelloRequest.getDefaultInstance())
            .getHeader();
    return header.getLeader().equals(header.getMember());
  }

  @Override
  long latestRevision(Channel node) {
    return revision(node, SteleRpcDriver.LINEARIZABLE, 10);
  }

  @Override
  boolean hasRevision(Channel node, long revision) {
    return revision(node, ReadMode.newBuilder().setAtLeast(revision).build(), 1) >= revision;
  }

  /** Reads a fact that does not exist, for the response header. */
  private static long revision(Channel node, ReadMode mode, int timeoutSeconds) {
    return FactsGrpc.newBlockingStub(node)
        .withDeadlineAfter(timeoutSeconds, TimeUnit.SECONDS)
        .get(
            GetRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("config/-"))
                .setRead(mode)
                .build())
        .getHeader()
        .getRevision();
  }
}
