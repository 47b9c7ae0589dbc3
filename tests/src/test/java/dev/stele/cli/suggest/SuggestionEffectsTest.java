// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.suggest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.function.Predicate.not;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ExitCode;
import dev.stele.cli.command.fact.CliUser;
import dev.stele.cli.output.Json;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the suggestions for the commands of effects.txt, which describes its own syntax. */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class SuggestionEffectsTest {

  private static final Duration MAX_WAIT = Duration.ofSeconds(60);
  private static final Pattern NEEDS_NO_RIGHTS =
      Pattern.compile(
          ".* --help|.* --cert .*|(whoami|cluster health|context|snapshot (verify|restore)).*");

  @TempDir static Path directory;
  private static SeededStore store;
  private static EtcdOracle etcd;
  private static final Map<String, String> VARIABLES = new HashMap<>();
  private static Map<String, String> seeded = Map.of();
  private static boolean isSeeded;
  private static boolean isEtcdSeeded;
  private static boolean hasQuorum = true;

  @BeforeAll
  static void start() throws Exception {
    store = new SeededStore(directory);
    etcd = new EtcdOracle(directory.resolve("oracle"));
    VARIABLES.put("$ENDPOINT", store.cluster.endpoints().get(0));
    VARIABLES.put("$CLOSED", "127.0.0.1:" + FreePorts.find());
    VARIABLES.put("$CA", store.admin.authorities().toString());
    VARIABLES.put("$CERT", store.admin.certificate().orElseThrow().toString());
    VARIABLES.put("$KEY", store.admin.key().orElseThrow().toString());
    Files.writeString(directory.resolve("web.json"), "{\"port\":1}");
    Files.writeString(directory.resolve("all.jsonl"), "{\"key\":\"/new\",\"text\":\"imported\"}");
    Files.writeString(
        directory.resolve("txn.json"), "{\"then\":[{\"delete\":{\"key\":\"/zoo\"}}]}");
    Path handler = directory.resolve("handler");
    VARIABLES.put("$HANDLER", handler.toString());
    Files.writeString(
        handler,
        "#!/bin/sh\n{ echo \"args:$*\"; [ -n \"$STELE_LEASE\" ] || cat; } >>\"${0%r}d\"\n");
    assertThat(handler.toFile().setExecutable(true)).isTrue();
  }

  @AfterAll
  static void stop() {
    if (store != null) {
      store.close();
    }
    if (etcd != null) {
      etcd.close();
    }
  }

  private static List<String> lines() throws IOException {
    try (InputStream in = SuggestionEffectsTest.class.getResourceAsStream("effects.txt")) {
      return new String(in.readAllBytes(), UTF_8)
          .lines()
          .filter(it -> it.matches("[^#].*"))
          .toList();
    }
  }

  @Test
  void everyRewriteHasACase() throws IOException {
    List<Rewrite> all = Rewrite.all();
    List<Rewrite> unused = new ArrayList<>(all);
    for (String line : lines()) {
      if (line.contains(" | ")) {
        Invocation now =
            Invocation.parse(
                words(line.split(" \\| ", -1)[0].replaceAll("\\$(REV|TOKEN)", "7")),
                flag -> all.stream().anyMatch(it -> it.takesValue(flag)));
        for (Rewrite rewrite : all) {
          Optional<Invocation> next = rewrite.apply(now, new HashSet<>());
          next.ifPresent(any -> unused.remove(rewrite));
          now = next.orElse(now);
        }
      }
    }
    assertThat(unused).map(Rewrite::pattern).isEmpty();
  }

  @TestFactory
  Stream<DynamicTest> eachSuggestionHasTheEffectOfItsOriginal() throws IOException {
    return lines().stream()
        .map(line ->
            DynamicTest.dynamicTest(
                line,
                () -> assertTimeoutPreemptively(MAX_WAIT.multipliedBy(3), () -> follow(line))));
  }

  private static void follow(String line) throws Exception {
    if (!isSeeded) {
      VARIABLES.put("$REV", Long.toString(store.seed()));
      seeded = store.state();
      isSeeded = true;
    }
    if (line.startsWith("@")) {
      changeCluster(line);
      return;
    }
    if (line.startsWith("! ")) {
      Matcher token = Pattern.compile("^token (\\d+)").matcher(succeed(fill(line.substring(2))));
      if (token.find()) {
        VARIABLES.put("$TOKEN", token.group(1));
      }
      return;
    }
    try {
      check(line.split(" \\| ", -1)[0], List.of(fill(line).split(" \\| ", 2)[1].split(" ; ", -1)));
    } catch (AssertionError wrong) {
      isSeeded = !hasQuorum;
      throw new AssertionError(line + "\n" + wrong.getMessage(), wrong);
    }
  }

  private static void changeCluster(String step) throws Exception {
    LocalCluster cluster = store.cluster;
    int last = cluster.size() - 1;
    switch (step) {
      case "@learner" -> {
        NodeAddress node = cluster.address(cluster.startNewcomer());
        succeed(
            "cluster add %s --api %s --raft %s --learner"
                .formatted(node.id(), node.api(), node.raft()));
        VARIABLES.put("$OTHER", node.api());
      }
      case "@stop" -> {
        cluster.stop(last);
        hasQuorum = false;
      }
      case "@restart" -> {
        cluster.restart(last);
        assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
        hasQuorum = true;
      }
      default -> throw new IllegalArgumentException(step);
    }
  }

  private static void check(String typed, List<String> expected) throws Exception {
    Result refusal = store.run(store.admin, words(fill(typed)));
    assertThat(refusal.code()).as("typed: %s", refusal).isEqualTo(ExitCode.USAGE);
    String suggestion = suggestion(refusal.err());
    for (String note : values(expected, "note ")) {
      assertThat(refusal.err()).contains(note);
    }
    if (!expected.get(0).matches("\\d")) {
      assertThat("=> " + suggestion).isEqualTo(expected.get(0).replace("=> nothing", "=> "));
      return;
    }
    assertThat(suggestion).as(refusal.err()).isNotEmpty();
    int code = Integer.parseInt(expected.get(0));
    // Only a command that must time out keeps its short timeout, which a busy machine could exceed.
    boolean isPatient =
        code != ExitCode.UNAVAILABLE && suggestion.matches("(cluster health|status).*");
    List<String> command =
        words(
            isPatient
                ? suggestion.replaceFirst(" --timeout \\S+|$", " --timeout 60s")
                : suggestion);
    // Without a quorum, a denial must not pass for health.
    if (hasQuorum ? code == 0 && !NEEDS_NO_RIGHTS.matcher(suggestion).matches() : code != 0) {
      assertThat(store.run(store.nobody, command).code()).as("denied: " + suggestion).isNotZero();
    }

    Files.deleteIfExists(directory.resolve("handled"));
    Result result = code == 0 ? runToItsEnd(command, expected) : store.run(store.admin, command);
    assertThat(result.code()).as("%s: %s", suggestion, result).isEqualTo(code);
    String output = result.out() + handled();
    Map<String, String> state = hasQuorum ? store.state() : seeded;
    isSeeded &= state.equals(seeded);
    checkOutput(output, expected);
    checkState(state, expected);
    if (typed.startsWith("etcdctl ")) {
      compareWithEtcd(typed, new Result(code, output, ""), state, expected);
    }
  }

  private static String suggestion(String error) throws IOException {
    return error.startsWith("{")
        ? Json.read(error).path("suggestion").asString().replaceFirst("^stele ", "")
        : error
            .lines()
            .filter(it -> it.contains("Try: stele "))
            .findAny()
            .orElse("")
            .replaceFirst(".*Try: stele ", "");
  }

  /** Stops a watch once it has seen several writes of all seeds, and a lock once it is held. */
  private static Result runToItsEnd(List<String> command, List<String> expected) throws Exception {
    if (!command.get(0).equals("watch") && !command.contains("infinity")) {
      return store.run(store.admin, command);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    FutureTask<Result> task = new FutureTask<>(() -> store.run(store.admin, command, out));
    Thread thread = new Thread(task);
    thread.start();
    try {
      if (command.contains("infinity")) {
        Stream<ProcessHandle> sleeps =
            poll()
                .failFast(task::isDone)
                .until(SuggestionEffectsTest::sleeps, not(List::isEmpty))
                .stream();
        String holder = succeed("lease show " + command.get(1));
        sleeps.forEach(ProcessHandle::destroy);
        return new Result(task.get(60, TimeUnit.SECONDS).code() == 143 ? 0 : 1, holder, "");
      }
      isSeeded = false;
      poll()
          .until(() ->
              task.isDone() || hasSeen(out.toString(UTF_8) + handled(), expected, store::seed));
      return task.isDone() ? task.get() : new Result(0, out.toString(UTF_8), "");
    } finally {
      thread.interrupt();
      thread.join();
    }
  }

  private static List<ProcessHandle> sleeps() {
    return ProcessHandle.current()
        .descendants()
        .filter(it -> it.info().commandLine().orElse("").matches("\\S*sleep infinity"))
        .toList();
  }

  private static ConditionFactory poll() {
    return await().atMost(MAX_WAIT).pollInSameThread().pollInterval(Duration.ofMillis(20));
  }

  private static boolean hasSeen(String output, List<String> expected, Callable<?> write)
      throws Exception {
    String wanted = values(expected, "+").get(0);
    if (output.split(Pattern.quote(wanted), -1).length > (expected.contains("once") ? 1 : 3)) {
      return true;
    }
    if (!expected.contains("once")) {
      write.call();
    }
    return false;
  }

  private static String handled() throws IOException {
    Path file = directory.resolve("handled");
    return Files.exists(file) ? Files.readString(file) : "";
  }

  private static void checkOutput(String first, List<String> expected) {
    String output = first;
    for (String item : expected) {
      if (item.startsWith("then ")) {
        Result next = store.run(store.admin, words(item.substring("then ".length())));
        output = next.out() + next.err();
      } else if (item.startsWith("+")) {
        assertThat(output).contains(item.substring(1));
      } else if (item.startsWith("-")) {
        assertThat(output).doesNotContain(item.substring(1));
      }
    }
  }

  private static void checkState(Map<String, String> state, List<String> expected) {
    Map<String, String> wanted = new TreeMap<>(seeded);
    values(expected, "deletes ").forEach(keys -> words(keys).forEach(wanted::remove));
    for (String write : values(expected, "writes ")) {
      String[] parts = write.split(" ", 2);
      assertThat(state.get(parts[0])).as(parts[0]).startsWith(parts[1]);
      wanted.put(parts[0], state.get(parts[0]));
    }
    assertThat(state).isEqualTo(wanted);
  }

  private static void compareWithEtcd(
      String typed, Result ours, Map<String, String> state, List<String> expected)
      throws Exception {
    if (!isEtcdSeeded) {
      VARIABLES.put("etcd's revision", Long.toString(etcd.seed()));
    }
    isEtcdSeeded = false;
    String line =
        typed
            .replace("$REV", VARIABLES.get("etcd's revision"))
            .replace("$ENDPOINT", etcd.endpoint());
    List<String> command = words(fill(line.substring("etcdctl ".length())));
    boolean isWatch = command.contains("watch");
    Result theirs = isWatch ? watchEtcd(command, expected) : etcd.run(command, "typed");
    boolean isRead = command.contains("get");
    Map<String, String> before = etcdKeys(seeded);
    Map<String, String> after = isRead ? before : etcd.state();
    isEtcdSeeded = !isWatch && after.equals(before);
    List<?> original = List.of(theirs.code() == 0, seedsIn(theirs.out()), after);
    List<?> suggested = List.of(ours.code() == 0, seedsIn(ours.out()), etcdKeys(state));
    if (expected.contains("differs")) {
      assertThat(values(expected, "note ")).isNotEmpty();
      assertThat(suggested).isNotEqualTo(original);
    } else {
      assertThat(suggested).as("success, values shown and keys").isEqualTo(original);
    }
  }

  private static Result watchEtcd(List<String> command, List<String> expected) throws Exception {
    Path out = directory.resolve("watched");
    Process watch = etcd.start(command, "", out);
    try {
      poll()
          .failFast(() -> !watch.isAlive())
          .until(() -> hasSeen(Files.readString(out), expected, etcd::seed));
      return new Result(0, Files.readString(out), "");
    } finally {
      watch.destroyForcibly().waitFor();
    }
  }

  private static Map<String, String> etcdKeys(Map<String, String> state) {
    Map<String, String> keys = new TreeMap<>(state);
    keys.keySet().removeIf(key -> !key.startsWith("/"));
    return keys;
  }

  /** The values of etcd keys that the output has as words. */
  private static List<String> seedsIn(String output) {
    List<String> shown = List.of(output.split("[\\s\"]+", -1));
    return etcdKeys(SeededStore.SEEDS).entrySet().stream()
        .map(seed -> shown.contains(seed.getValue()) ? seed.getValue() : "")
        .toList();
  }

  private static List<String> values(List<String> expected, String label) {
    return expected.stream()
        .filter(it -> it.startsWith(label))
        .map(it -> it.substring(label.length()))
        .toList();
  }

  private static String succeed(String line) {
    Result result = store.run(store.admin, words(line));
    assertThat(result.code()).as("%s: %s", line, result).isZero();
    return result.out();
  }

  private static String fill(String line) {
    return Pattern.compile("\\$[A-Z]+")
        .matcher(line)
        .replaceAll(name -> Matcher.quoteReplacement(VARIABLES.get(name.group())));
  }

  private static List<String> words(String line) {
    return List.of(CliUser.words(line));
  }
}
