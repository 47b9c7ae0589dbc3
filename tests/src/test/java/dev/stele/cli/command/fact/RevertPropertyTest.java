// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static dev.stele.cli.command.fact.RevertCli.printed;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun.Result;
import dev.stele.cli.output.Json;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.auth.Tenant;
import dev.stele.client.error.RefusedException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.Seeds;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;

/** Reverts of generated histories. Set {@code revert.seed} and {@code revert.seeds} for others. */
@Tag("integration")
final class RevertPropertyTest {
  @TempDir static Path directory;
  private static LocalCluster cluster;
  private static RevertCli cli;
  private static StoreClient admin;
  private static StoreClient script;
  private static StoreClient controller;
  private static LeaseHandle lease;

  @BeforeAll
  static void start() throws Exception {
    cluster = LocalCluster.start(1, Map.of("tls.mode", "allow"));
    cli = new RevertCli(cluster.endpoints().get(0), directory);
    admin = cli.connect(cluster.admin("root"));
    script = cli.connect(cluster.client("script"));
    controller = cli.connect(cluster.client("controller"));
    lease = controller.leases().acquire("holder", LeaseOptions.ttl(RevertCli.MAX_WAIT)).join();
  }

  @AfterAll
  static void stop() {
    lease.close();
    List.of(admin, script, controller).forEach(StoreClient::close);
    cluster.close();
  }

  static LongStream seeds() {
    return LongStream.range(0, Integer.getInteger("revert.seeds", 30))
        .map(i -> Seeds.of("revert.seed") + i);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void revertReachesItsTargetOrFailsAndCanBeUndone(long seed) throws Exception {
    Scenario scenario = new Scenario(seed);
    String revert = scenario.generate();
    Map<String, String> before = state();
    Result dry = cli.run(revert + " --dry-run -o json");
    assertThat(state()).isEqualTo(before);
    boolean isRejected = dry.code() != 0 && !dry.err().contains("INCOMPLETE");

    Result real = scenario.runWithStops(revert);
    Map<String, String> after = state();
    Set<String> changed = differing(before, after);
    assertThat(changed).allMatch(key -> key.startsWith(scenario.prefix));
    assertThat(real.code() == 0)
        .as("dry run: %s; revert: %s", dry.err(), real.err())
        .isEqualTo(dry.code() == 0);
    if (isRejected) {
      assertThat(changed).isEmpty();
      assertThat(real.code()).isEqualTo(dry.code());
      // The rejection was no false alarm if the store also rejects the plan's writes.
      assertThat(scenario.storeAccepts(scenario.keys(Json.read(dry.out()).get("changes"), false)))
          .as(dry.err())
          .isFalse();
      return;
    }
    JsonNode plan = Json.read(dry.out()).get("changes");
    Set<String> skipped = scenario.keys(plan, true);
    assertThat(changed).isEqualTo(scenario.keys(plan, false));
    scenario.assertAtTarget(after, skipped);
    JsonNode result = Json.read(real.out());
    if (!changed.isEmpty()) {
      Result undo = cli.run(result.get("undo").asString().replaceFirst("stele ", "") + " --yes");
      assertThat(undo.code()).as(undo.err()).isZero();
      assertThat(differing(state(), before)).as("not undone").isEmpty();
    }
    assertThat(scenario.keys(result.get("remainingKeys"), false)).isEqualTo(skipped);
    assertThat(result.get("remaining").asInt()).isEqualTo(skipped.size());
    assertThat(real.code() == 0).as(real.err()).isEqualTo(skipped.isEmpty());
  }

  @AfterEach
  void deleteTheFacts() {
    state().keySet().stream()
        .map(key -> key.split("/", -1)[0])
        .distinct()
        .filter(kind -> !kind.matches("kind|lease"))
        .forEach(kind -> admin.facts().deleteAll(Selector.prefix(kind + "/")).join());
    admin.facts().deleteAll(Selector.prefix("kind/")).join();
  }

  /** The whole store. */
  private static Map<String, String> state() {
    Map<String, String> state = new TreeMap<>();
    for (var fact :
        admin.facts().raw().list(Selector.all(), ListOptions.defaults()).join().facts()) {
      state.put(
          fact.key().text(),
          new String(fact.body(), UTF_8) + (fact.lease().isPresent() ? " bound" : ""));
    }
    return state;
  }

  private static long revision() {
    return admin.facts().get(Keys.kind("none")).join().info().revision();
  }

  private static Set<String> differing(Map<String, String> one, Map<String, String> other) {
    return Stream.concat(one.keySet().stream(), other.keySet().stream())
        .filter(key -> !Objects.equals(one.get(key), other.get(key)))
        .collect(Collectors.toSet());
  }

  /**
   * The script writes "bad". The controller keeps that word if it finds it, as a real one would.
   */
  private static final class Scenario {
    final Random random;
    final String name;
    final boolean isEtcd;
    final boolean isByAuthor;
    final String prefix;
    final int size;

    /** The state before each key's first selected change. Null stands for an absent key. */
    final Map<String, String> target = new HashMap<>();

    /** Keys that also have a later change that is not selected. */
    final Set<String> shared = new HashSet<>();

    Map<String, String> damaged = Map.of();

    Scenario(long seed) {
      random = new Random(new SplittableRandom(seed).nextLong());
      name = "team" + Long.toHexString(seed);
      isEtcd = random.nextInt(3) == 0;
      isByAuthor = random.nextInt(3) == 0;
      prefix = isEtcd ? "stele-etcd/=/=" + name + "/=" : "app/" + name + "/";
      size = random.nextInt(3) == 0 ? 12 : 400;
    }

    /** Writes the history, and returns the command that reverts it. */
    String generate() {
      admin.facts().put(Keys.kind("app"), KindPolicy.json()).join();
      round(admin, "old");
      round(admin, "old");
      bindOne();
      long past = revision();
      int rounds = 1 + random.nextInt(4);
      for (int i = 0; i < rounds; i++) {
        boolean isScript = i == 0 || random.nextBoolean();
        Map<String, String> earlier = state();
        Set<String> written = round(isScript ? script : controller, isScript ? "bad" : "good");
        if (!isScript) {
          written.addAll(bindOne());
        }
        for (String key : written) {
          if (!isScript && isByAuthor) {
            if (target.containsKey(key)) {
              shared.add(key);
            }
          } else if (!target.containsKey(key)) {
            target.put(key, earlier.get(key));
          }
        }
        // A revert forgets changes that cancel out, so a later one has a new target.
        Map<String, String> now = state();
        target.keySet().removeIf(key -> isAtTarget(key, now) && !shared.contains(key));
      }
      tighten();
      damaged = state();
      return "revert "
          + (isEtcd ? "/" + name + "/" : prefix)
          + " --to "
          + past
          + (isByAuthor ? " --author script" : "");
    }

    private boolean isAtTarget(String key, Map<String, String> state) {
      return Objects.equals(target.get(key), state.get(key));
    }

    /** Changes about half of the keys, and one whose prefix is almost the same. */
    private Set<String> round(StoreClient author, String word) {
      Map<String, String> now = state();
      Set<String> written = new HashSet<>();
      List<Operation> operations = new ArrayList<>();
      operations.add(Operation.put(Keys.raw(prefix.replace(name, name + "x") + "a"), body(word)));
      for (int i = 0; i < size; i++) {
        String key = prefix + i;
        if (i == 0 || random.nextBoolean()) {
          written.add(key);
          operations.add(
              now.containsKey(key) && random.nextBoolean()
                  ? Operation.delete(Keys.raw(key))
                  : Operation.putUnbound(
                      Keys.raw(key),
                      body(now.getOrDefault(key, "").contains("bad") ? "bad" : word)));
        }
      }
      commit(author, operations, 100);
      return written;
    }

    private static void commit(StoreClient author, List<Operation> operations, int batch) {
      for (int i = 0; i < operations.size(); i += batch) {
        author
            .facts()
            .txn()
            .then(
                operations
                    .subList(i, Math.min(i + batch, operations.size()))
                    .toArray(Operation[]::new))
            .commit()
            .join();
      }
    }

    private byte[] body(String word) {
      return ("{\"" + word + "\":" + random.nextInt(1 << random.nextInt(30)) + "}").getBytes(UTF_8);
    }

    private List<String> bindOne() {
      if (random.nextInt(4) > 0) {
        return List.of();
      }
      String key = prefix + random.nextInt(size);
      controller
          .facts()
          .put(Keys.raw(key), body("held"), PutOptions.none().boundTo(lease.ref()))
          .join();
      return List.of(key);
    }

    /** Sets limits that the present state meets, and the past may not. */
    private void tighten() {
      Tenant tenant = Tenant.unlimited().withEtcdPrefix("/" + name + "/");
      admin.facts().put(Tenant.key(name), tenant).join();
      Map<String, Long> used =
          admin.cluster().tenants().join().stream()
              .filter(it -> it.name().equals(name))
              .findAny()
              .orElseThrow()
              .usage();
      long spare = 1L + random.nextInt(size / 6);
      KindPolicy policy = KindPolicy.json();
      switch (random.nextInt(6)) {
        case 0 -> policy = policy.withJsonSchema("{\"not\":{\"required\":[\"old\"]}}");
        case 1 -> policy = policy.withMaxFacts(used.get("facts") + spare);
        case 2 -> tenant = tenant.withMaxFacts(used.get("facts") + spare);
        case 3 -> tenant = tenant.withMaxBytes(used.get("bytes") + 20 * spare);
        default -> {}
      }
      if (random.nextBoolean()) {
        policy = policy.withBudget(new KindPolicy.WriteBudget(1_000_000, size / 4));
      }
      admin.facts().put(Tenant.key(name), tenant).join();
      admin.facts().put(Keys.kind("app"), policy).join();
    }

    /** Interrupts or kills the revert at random batches, and continues it as it advises. */
    Result runWithStops(String revert) {
      for (String line = revert; ; ) {
        long stopAt = revision() + 1 + random.nextInt(3);
        boolean kills = size > 128 && random.nextBoolean();
        AtomicBoolean stopped = new AtomicBoolean();
        Result result =
            cli.runWith(
                line + " --yes -o json",
                () -> revision() >= stopAt,
                () -> {
                  stopped.set(true);
                  if (kills) {
                    throw new IllegalStateException("killed");
                  }
                  Thread.currentThread().interrupt();
                });
        Thread.interrupted();
        if (!stopped.get()) {
          return result;
        }
        assertThat(kills || result.out().contains("\"undo\"")).as(result.err()).isTrue();
        if (result.err().contains("continue with")) {
          line = printed(result.err(), "continue with");
        } else if (!line.contains("--resume")) {
          // One transaction announces no command, and was stopped after it.
          line += " --resume " + (stopAt - 1);
        }
      }
    }

    Set<String> keys(JsonNode steps, boolean skipped) {
      Set<String> keys = new TreeSet<>();
      for (JsonNode step : steps) {
        if (step.path("action").asString().equals("skip") == skipped) {
          String key = step.get("key").asString();
          keys.add(isEtcd ? "stele-etcd/=" + key.replace("/", "/=") : key);
        }
      }
      return keys;
    }

    void assertAtTarget(Map<String, String> state, Set<String> skipped) {
      for (int i = 0; i < size; i++) {
        String key = prefix + i;
        if (skipped.contains(key)) {
          assertThat(shared.contains(key) || (target.get(key) + damaged.get(key)).contains("bound"))
              .as("%s has a reason to be skipped", key)
              .isTrue();
        } else if (shared.contains(key)) {
          assertThat(state.getOrDefault(key, "")).as(key).doesNotContain("bad");
        } else {
          assertThat(state.get(key)).as(key).isEqualTo(target.getOrDefault(key, damaged.get(key)));
        }
      }
    }

    /** Deletes all the keys first, which needs the least capacity. */
    boolean storeAccepts(Set<String> keys) {
      commit(
          admin,
          keys.stream().<Operation>map(key -> Operation.delete(Keys.raw(key))).toList(),
          size / 4);
      try {
        commit(
            admin,
            keys.stream()
                .filter(key -> target.get(key) != null)
                .<Operation>map(
                    key -> Operation.putUnbound(Keys.raw(key), target.get(key).getBytes(UTF_8)))
                .toList(),
            size / 4);
        return true;
      } catch (CompletionException rejected) {
        assertThat(rejected).hasCauseInstanceOf(RefusedException.class);
        return false;
      }
    }
  }
}
