// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.ExampleNetwork.host;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.springframework.beans.factory.config.YamlPropertiesFactoryBean;
import org.springframework.core.io.FileSystemResource;
import org.springframework.util.FileSystemUtils;

/**
 * Plays the StatefulSet of the embedding example's manifest: each pod is a process on a host of its
 * own, with the manifest's variables. Runs in the project's directory, {@linkplain
 * ExampleNetwork#sandboxed sandboxed}, and gives the cluster no command.
 */
final class ScaledExample implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);
  private static final Duration LIFE = Duration.ofDays(365);
  private static final int VOTERS = 3;
  private static final int PODS = 7;
  private static final int SPARE_HOST = PODS;
  private static final Path SECRET = Path.of("secret");

  private final CertificateIssuer issuer = CertificateIssuer.create("stele", Instant.now(), LIFE);
  private final List<Path> logs = IntStream.range(0, PODS).mapToObj(ScaledExample::log).toList();
  private final List<JobRuns> jobs =
      List.of(new JobRuns("report", logs), new JobRuns("cleanup", logs));
  private final Map<Integer, Process> pods = new TreeMap<>();
  private final Map<Integer, Integer> moved = new HashMap<>();
  private final HttpClient http = HttpClient.newHttpClient();

  public static void main(String[] arguments) throws Exception {
    new ExampleNetwork(PODS + 1);
    try (ScaledExample example = new ScaledExample()) {
      example.prepare();
      example.run();
    }
  }

  private void run() throws Exception {
    scaleTo(VOTERS);
    scaleTo(PODS);
    for (int pod = 0; pod < PODS; pod++) {
      assertThat(get(pod, "actuator/health/steleNode").body().contains("\"CLIENT\""))
          .isEqualTo(pod >= VOTERS);
    }
    Instant scaled = Instant.now();
    await("a job on a client")
        .atMost(TIMEOUT)
        .until(() -> jobs.get(1).startedAfter(scaled).stream().anyMatch(pod -> pod >= VOTERS));
    scaleTo(VOTERS);
    for (int pod = VOTERS - 1; pod >= 0; pod--) {
      stop(pod);
      start(pod);
      awaitWork("a restart of pod " + pod);
    }
    replace(1);
    // The quorum now depends on the replacement's vote.
    stop(0);
    awaitWork("a stop of pod 0");
    for (Path log : logs) {
      assertThat(Files.readString(log)).doesNotContain("Stele ignores");
    }
    List<Long> tokens = jobs.get(1).tokens();
    assertThat(tokens).hasSizeGreaterThan(PODS).isSorted().doesNotHaveDuplicates();
    int reports = jobs.get(0).startedAfter(Instant.EPOCH).size();
    System.out.println(
        reports + " and " + tokens.size() + " job runs did not overlap, and no token fell");
  }

  /** Only the new pod is told its address. */
  private void replace(int pod) throws Exception {
    assertThat(pods.remove(pod).destroyForcibly().waitFor(1, TimeUnit.MINUTES)).isTrue();
    jobs.forEach(job -> job.killed(pod));
    assertThat(FileSystemUtils.deleteRecursively(volume(pod))).isTrue();
    moved.put(pod, SPARE_HOST);
    write(
        name(pod),
        issuer.node(
            CertificateName.node("stele", name(pod)),
            List.of(host(SPARE_HOST)),
            Instant.now(),
            LIFE));
    start(pod);
    awaitWork("the replacement of pod " + pod);
  }

  private void scaleTo(int replicas) throws Exception {
    while (pods.size() > replicas) {
      stop(pods.size() - 1);
    }
    while (pods.size() < replicas) {
      start(pods.size());
    }
    awaitWork("scaling to " + replicas);
  }

  /** All pods are ready, and both jobs run. */
  private void awaitWork(String event) throws IOException {
    Instant begun = Instant.now();
    pods.forEach((pod, process) ->
        await("pod " + pod + " after " + event)
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofSeconds(1))
            .ignoreExceptionsInstanceOf(IOException.class)
            .until(() -> {
              if (!process.isAlive()) {
                throw new IllegalStateException(Files.readString(log(pod)));
              }
              return get(pod, "actuator/health/readiness").statusCode() == 200;
            }));
    Instant ready = Instant.now();
    for (JobRuns job : jobs) {
      await("jobs after " + event).atMost(TIMEOUT).until(() -> job.startedAfter(ready).size() > 1);
      job.assertNoOverlap();
    }
    System.out.println("ready " + Duration.between(begun, ready).toSeconds() + " s after " + event);
  }

  private void prepare() throws IOException {
    Files.createDirectories(SECRET);
    Files.writeString(SECRET.resolve("cluster-secret"), "only-for-this-test\n");
    PemFiles.write(SECRET.resolve("ca.crt"), List.of(issuer.certificate()), true);
    write(
        "machines",
        issuer.client(CertificateName.client("stele", "machines"), Instant.now(), LIFE));
    StringBuilder hosts = new StringBuilder("127.0.0.1 localhost\n");
    for (int pod = 0; pod < PODS; pod++) {
      Files.writeString(log(pod), "");
      hosts.append(host(pod) + " " + address(pod) + " " + name(pod) + "\n");
      if (pod < VOTERS) {
        write(
            name(pod),
            issuer.node(
                CertificateName.node("stele", name(pod)),
                List.of(address(pod)),
                Instant.now(),
                LIFE));
      }
    }
    Files.writeString(Path.of("hosts"), hosts);
  }

  private static void write(String name, CertificateIssuer.Issued issued) throws IOException {
    PemFiles.write(SECRET.resolve(name + ".key"), issued.key(), true);
    PemFiles.write(SECRET.resolve(name + ".crt"), List.of(issued.certificate()), true);
  }

  private void start(int pod) throws IOException {
    int machine = moved.getOrDefault(pod, pod);
    ProcessBuilder process =
        new ProcessBuilder(
                ExampleNetwork.at(
                    machine,
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-XX:TieredStopAtLevel=1",
                    "-Xmx512m",
                    "-Djdk.net.hosts.file=hosts",
                    "-jar",
                    "target/machines.jar"))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log(pod).toFile()));
    Map<String, String> variables = process.environment();
    variables.keySet().removeIf(name -> name.startsWith("STELE_"));
    manifestVariables()
        .forEach((name, value) ->
            variables.put(
                name,
                value
                    .replace("$(POD_NAMESPACE)", "test")
                    .replace(address(pod), machine == pod ? address(pod) : host(machine))
                    .replace("/etc/machines", SECRET.toString())
                    .replace("/var/lib/machines", volume(pod).toString())));
    variables.put("HOSTNAME", name(pod));
    variables.put("STELE_EMBEDDED_SETTINGS_RAFT_MIN_FREE_SPACE", "0B");
    variables.put("STELE_EMBEDDED_SETTINGS_STORAGE_RESERVE", "0B");
    pods.put(pod, process.start());
  }

  private static Map<String, String> manifestVariables() {
    YamlPropertiesFactoryBean yaml = new YamlPropertiesFactoryBean();
    yaml.setResources(new FileSystemResource("kubernetes.yaml"));
    Properties manifest = yaml.getObject();
    Map<String, String> variables = new HashMap<>();
    for (String key : manifest.stringPropertyNames()) {
      if (key.matches(".*\\.env\\[\\d+]\\.value")) {
        variables.put(
            manifest.getProperty(key.replace(".value", ".name")), manifest.getProperty(key));
      }
    }
    return variables;
  }

  private void stop(int pod) throws InterruptedException {
    pods.get(pod).destroy();
    assertThat(pods.get(pod).waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    pods.remove(pod);
  }

  private HttpResponse<String> get(int pod, String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://" + host(moved.getOrDefault(pod, pod)) + ":8080/" + path);
    return http.send(
        HttpRequest.newBuilder(uri).timeout(Duration.ofSeconds(30)).build(),
        BodyHandlers.ofString());
  }

  private static String name(int pod) {
    return "machines-" + pod;
  }

  private static String address(int pod) {
    return name(pod) + ".machines.test.svc";
  }

  private static Path volume(int pod) {
    return Path.of("volume-" + pod);
  }

  private static Path log(int pod) {
    return Path.of(name(pod) + ".log");
  }

  @Override
  public void close() {
    pods.values().forEach(Process::destroyForcibly);
  }
}
