// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.cli.output.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** The guide for other languages and its three programs, against the processes of a dev cluster. */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class OtherLanguagesIT {
  /** Each program is named after its file's extension, and has its own lease and keys. */
  private static final List<String> LANGUAGES = List.of("sh", "py", "mjs");

  /** With so many replicas, the command pauses its program, which has just checked its lease. */
  private static final int PAUSE = 99;

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final Map<String, Process> programs = new TreeMap<>();
  @TempDir private Path directory;
  private Console console;

  /** The node that the test itself talks to. */
  private int node;

  @AfterEach
  void stop() throws Exception {
    for (Process program : programs.values()) {
      List<ProcessHandle> children = program.descendants().toList();
      program.destroyForcibly();
      children.forEach(ProcessHandle::destroyForcibly);
    }
    if (console != null) {
      console.stopNodes();
    }
  }

  @Test
  void theProgramsSurviveTheLeaderAndAPausedOneIsFenced() throws Exception {
    assumeTrue(
        Stream.of("curl", "jq", "python3", "node").allMatch(Console::isInstalled),
        "needs curl, jq, python3 and node");
    console = new Console(directory);
    Console.Result started = console.type("stele dev --detach");
    assertThat(started.output()).contains("JSON API at " + url(0));
    awaitAnswer("cluster/status", "{}");
    assertThat(console.follow("docs/guides/other-languages.md")).isEqualTo(4);

    int leader = leader();
    node = (leader + 1) % 3;
    desire(1);
    start(leader);
    awaitRollouts();
    Map<String, Long> tokens = tokens();

    String pid = Files.readString(directory.resolve(".stele/dev/n" + leader + "/pid"));
    ProcessHandle.of(Long.parseLong(pid.split(" ", -1)[0])).orElseThrow().destroyForcibly();
    desire(2);
    awaitRollouts();
    assertThat(tokens()).isEqualTo(tokens).doesNotContainValue(0L);

    Map<String, Long> rolledOut = revisions("rollout/%s/web", "/fact/modRevision");
    desire(PAUSE);
    eventually(() -> assertThat(tokens().values()).containsOnly(0L));
    for (String name : LANGUAGES) {
      Process program = programs.get(name);
      console.type("kill -CONT " + program.pid());
      assertThat(program.waitFor(60, TimeUnit.SECONDS)).as(name).isTrue();
      assertThat(output(name))
          .as("%s, which exited with %s", name, program.exitValue())
          .contains("facts/put failed: FENCED");
      assertThat(program.exitValue()).as(name).isNotZero();
    }
    assertThat(revisions("rollout/%s/web", "/fact/modRevision")).isEqualTo(rolledOut);
    assertTheShellReportsASilentFailure();
  }

  /** Python and Node print an exception by themselves. */
  private void assertTheShellReportsASilentFailure() throws Exception {
    Path script = Manual.ROOT.resolve("docs/examples/scheduler.sh");
    Console.Result failed = console.type("'%s' sh false %s".formatted(script, url(node)));
    assertThat(failed.code()).isEqualTo(1);
    assertThat(failed.output()).containsPattern("line \\d+ failed with status 1");
  }

  /** Each begins at the leader, so that its watch and its connection break with it. */
  private void start(int leader) throws IOException {
    Path command = directory.resolve("scale");
    Files.writeString(command, "#!/bin/sh\n[ $2 != " + PAUSE + " ] || kill -STOP $PPID\n");
    assertThat(command.toFile().setExecutable(true)).isTrue();
    String urls = String.join(" ", url(leader), url((leader + 1) % 3), url((leader + 2) % 3));
    for (String name : LANGUAGES) {
      Path program = Manual.ROOT.resolve("docs/examples/scheduler." + name);
      programs.put(
          name,
          console.start(
              "exec '%s' %s scale %s".formatted(program, name, urls), directory.resolve(name)));
    }
  }

  private String output(String name) throws IOException {
    return Files.readString(directory.resolve(name));
  }

  private int leader() {
    awaitAnswer("facts/get", "{'key':'desired/prod/web'}");
    return await()
            .until(
                () -> awaitAnswer("cluster/hello", "{}").at("/header/leader").asString(),
                id -> !id.isEmpty())
            .charAt(1)
        - '0';
  }

  /** The condition makes retries safe. */
  private void desire(int replicas) {
    for (String name : LANGUAGES) {
      String key = "'key':'desired/" + name + "/web'";
      long revision = awaitAnswer("facts/get", "{" + key + "}").at("/fact/modRevision").asLong();
      awaitAnswer(
          "facts/txn",
          "{'compares':[{%s,'modRevision':%s}],'then':[{'put':{%s,'body':{'replicas':%s}}}]}"
              .formatted(key, Long.toString(revision), key, Integer.toString(replicas)));
    }
  }

  private void awaitRollouts() {
    Map<String, Long> desired = revisions("desired/%s/web", "/fact/modRevision");
    eventually(() -> {
      for (String name : LANGUAGES) {
        if (!programs.get(name).isAlive()) {
          throw new IllegalStateException(name + " exited: " + output(name));
        }
      }
      assertThat(revisions("rollout/%s/web", "/fact/body/toRevision")).isEqualTo(desired);
    });
  }

  /** 0 for a lease that is not held. */
  private Map<String, Long> tokens() {
    return revisions("lease/controllers/%s", "/fact/modRevision");
  }

  private Map<String, Long> revisions(String keyPattern, String field) {
    Map<String, Long> revisions = new TreeMap<>();
    for (String name : LANGUAGES) {
      JsonNode response =
          awaitAnswer("facts/get", "{'key':'" + keyPattern.replace("%s", name) + "'}");
      revisions.put(name, response.at(field).asLong());
    }
    return revisions;
  }

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(60)).pollInSameThread().untilAsserted(assertion);
  }

  /** Retries while there is no leader. Single quotes stand for double ones. */
  private JsonNode awaitAnswer(String path, String json) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(url(node) + "/v1/" + path))
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(json.replace('\'', '"')))
            .build();
    return await()
        .atMost(Duration.ofSeconds(60))
        .pollDelay(Duration.ZERO)
        .pollInSameThread()
        .until(
            () -> {
              HttpResponse<String> response = http.send(request, BodyHandlers.ofString());
              assertThat(response.statusCode()).as(response.body()).isIn(200, 429, 503, 504);
              return response.statusCode() == 200 ? Json.read(response.body()) : null;
            },
            Objects::nonNull);
  }

  private String url(int node) {
    return console.withPorts("http://127.0.0.1:" + (7404 + 10 * node));
  }
}
