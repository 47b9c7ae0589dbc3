// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Nodes with different locales have the same state, and refuse the same requests. */
@Tag("long")
final class UnlikeLocalesIT {
  /** Each has other digits, or another capital letter for i. */
  private static final List<String> LOCALES =
      List.of(
          "-Duser.language=fa -Duser.country=IR",
          "-Duser.language=ar -Duser.country=EG",
          "-Duser.language=tr -Duser.country=TR");

  private static final int BASE_PORT = 18_900;
  private static final Duration MAX_WAIT = Duration.ofMinutes(2);

  @TempDir Path directory;

  private final Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());
  private final List<Running> nodes = new ArrayList<>();

  @AfterEach
  void endThem() {
    nodes.forEach(node -> node.process().destroy());
    nodes.forEach(node -> node.await(MAX_WAIT));
  }

  @Test
  void refusalsThatSessionsKeepAreTheSameAtEachNode() {
    for (int i = 0; i < LOCALES.size(); i++) {
      nodes.add(start(i));
    }
    long token =
        run(0, "lease", "acquire", "i", "--holder", "me", "--ttl", "1m")
            .json()
            .get("token")
            .asLong();
    // Each node is asked, and one of them leads.
    for (int i = 0; i < LOCALES.size(); i++) {
      Finished late = run(i, "lease", "acquire", "i", "--holder", "you", "--ttl", "1m");
      assertThat(late.errors()).contains("lease i is held by me with token " + token);
      Finished wrong = run(i, "put", "config/i", "--json", "{}", "--if-revision", "1234");
      assertThat(wrong.errors()).contains("1234").doesNotContain("internal");
    }
    JsonNode compared = run(0, "hash").json();
    assertThat(compared.get("equal").asBoolean()).as("%s", compared).isTrue();
    assertThat(compared.get("nodes")).hasSize(LOCALES.size());
  }

  private Running start(int node) {
    String members =
        IntStream.range(0, LOCALES.size())
            .mapToObj(i -> "n" + i + "=" + at(i, 0) + "/" + at(i, 1))
            .collect(Collectors.joining(","));
    List<String> command = new ArrayList<>(List.of("server", "--config", "/dev/null"));
    for (String setting :
        List.of(
            "cluster.secret=0123456789abcdef",
            "cluster.nodes=" + members,
            "node.id=n" + node,
            "node.data-dir=" + directory.resolve("n" + node),
            "api.listen=" + at(node, 0),
            "raft.listen=" + at(node, 1),
            "raft.min-free-space=128MiB",
            "http.listen=" + at(node, 2))) {
      command.addAll(List.of("--set", setting));
    }
    return speaking(node).start(command.toArray(String[]::new));
  }

  private Launcher speaking(int locale) {
    return launcher.with(Map.of("STELE_JAVA_OPTS", LOCALES.get(locale)));
  }

  private static String at(int node, int listener) {
    return "127.0.0.1:" + (BASE_PORT + 10 * node + listener);
  }

  /** Runs a command at one node, in that node's locale. */
  private Finished run(int node, String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.addAll(List.of("--endpoints", at(node, 0), "--timeout", "1m", "-o", "json"));
    return speaking(node).run(MAX_WAIT, arguments.toArray(String[]::new));
  }
}
