// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.FactFilter;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.ElectorBuilder;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.internal.controller.Mutant;
import dev.stele.client.internal.controller.SimulatedParts;
import dev.stele.client.internal.life.HandOver;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys that move between the filters of one controller, on a simulated clock. */
final class HandOverTest {
  private static final FactKind<String> APP = Kinds.json("app");
  private static final FactKind<String> JOB = Kinds.json("job");
  private static final FactKind<String> STATUS = Kinds.json("status");
  private static final String WEB = "app/web";
  private static final String UNDECIDED = "7";
  private static final int POLL = (int) HandOver.POLL.toSeconds() + 1;
  private static final int TTL = (int) ElectorBuilder.DEFAULT_TTL.toSeconds() + 1;

  private final Random random = new Random(1);
  private final List<String> violations = new ArrayList<>();
  private final SimulatedCluster cluster = new SimulatedCluster(random, violations);
  private final SimulatedStore store = cluster.store;
  private final SimulatedProcess life = new SimulatedProcess(cluster.time, random, this::advance);
  private final StoreClient client = cluster.client(life, "p");
  private final SimulatedParts parts =
      new SimulatedParts(client, life, life, life::leases, Mutant.NONE);

  /** What the agents have done, without repetitions in a row. */
  private final List<String> log = new ArrayList<>();

  private final List<String> cleanups = new ArrayList<>();
  private final Map<String, Set<String>> cached = new HashMap<>();
  private final List<Long> tokens = new ArrayList<>();
  private boolean cleanupFails;

  HandOverTest() {
    store.faults.heal();
  }

  @AfterEach
  void close() {
    life.end();
    client.close();
    cluster.close();
    assertThat(violations).isEmpty();
  }

  private void advance(long nanos) {
    for (long left = nanos; left > 0; left -= 20_000_000) {
      cluster.time.advance(Duration.ofNanos(Math.min(left, 20_000_000)));
      cluster.nodes.forEach(node -> node.step(0));
      life.step();
    }
  }

  private void advanceSeconds(int seconds) {
    advance(TimeUnit.SECONDS.toNanos(seconds));
  }

  private static String on(String host) {
    return "{\"host\":\"" + host + "\"}";
  }

  private void write(String key, @Nullable String body) {
    store.write(key, body);
    advanceSeconds(1);
  }

  private List<String> keys() {
    return store.now().keySet().stream().filter(key -> !key.startsWith("kind/")).toList();
  }

  private void note(String event) {
    if (log.isEmpty() || !log.getLast().equals(event)) {
      log.add(event);
    }
  }

  /** The host "all" has no filter. */
  private ControllerBuilder<String> agent(String name, String host) {
    FactFilter mine = host.equals("all") ? FactFilter.all() : FactFilter.equal("host", host);
    return parts
        .controller(name)
        .of(APP, "")
        .where(mine)
        .owns(STATUS, "")
        .where(STATUS, mine)
        .children(JOB)
        .resource("disk", _ -> note(host + " deletes"))
        .sweep(Duration.ofHours(1), Set::of)
        .onHandOver(_ -> note(host + " hands over"));
  }

  private Controller start(String host) {
    return start(host, agent("agent", host));
  }

  private Controller start(String host, ControllerBuilder<String> builder) {
    Controller started = builder.start(pass -> reconcile(host, pass));
    advanceSeconds(1);
    return started;
  }

  private Next reconcile(String host, Pass<String> pass) throws Exception {
    tokens.add(pass.token());
    if (pass.fact().isEmpty()) {
      if (cleanupFails) {
        fail("still cleaning up");
      }
      cleanups.add(host + " " + pass.lastBody().orElse("unknown"));
      return Next.done();
    }
    note(host + " runs");
    var _ = pass.resource("disk", _ -> note(host + " creates"));
    pass.setChildren(JOB, Map.of("0", "{}"));
    pass.put(FactKey.of(STATUS, pass.key().name()), on(host));
    Set<String> keys = new TreeSet<>();
    pass.view().forEach(fact -> keys.add(fact.key().text()));
    cached.put(host, keys);
    return Next.done();
  }

  private void stop(Controller controller) {
    var _ = SimulatedParts.stop(controller);
    advanceSeconds(1);
  }

  private void create(String host) {
    write(WEB, on(host));
    assertThat(log).contains(host + " creates");
    log.clear();
  }

  @Test
  void aKeyMovesWithAllThatItOwnsAndItsTokenRises() {
    // So the second holder has the lower lease token.
    start("b");
    start("a");
    create("a");
    long child = store.now().get("job/web/0").getCreateRevision();
    write(WEB, on("b"));
    assertThat(store.now().get("status/web").getBody().toStringUtf8()).isEqualTo(on("b"));
    write(WEB, on("a"));
    assertThat(log).containsExactly("a hands over", "b runs", "b hands over", "a runs");
    assertThat(store.now().get("job/web/0").getCreateRevision()).isEqualTo(child);
    write(WEB, null);
    advanceSeconds(POLL);
    assertThat(cleanups).containsExactly("a " + on("a"));
    assertThat(tokens).isSorted();
    assertThat(Set.copyOf(tokens)).hasSize(3);
    assertThat(keys()).isEmpty();
  }

  @Test
  void anAgentCachesOnlyItsOwnKeysRecordsAndStatuses() {
    Controller a = start("a");
    start("b");
    write("app/other", on("b"));
    write(WEB, on("a"));
    assertThat(cached.get("a"))
        .contains("control/lives/app/web/agent", "status/web")
        .doesNotContain("app/other", "control/lives/app/other/agent", "status/other");
    assertThat(a.status().problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aKeyThatLeftWhileNoProcessRanIsHandedOver(boolean successorStartsFirst) {
    Controller a = start("a");
    create("a");
    stop(a);
    write(WEB, on("b"));
    store.compact();
    start(successorStartsFirst ? "b" : "a");
    advanceSeconds(TTL);
    start(successorStartsFirst ? "a" : "b");
    advanceSeconds(POLL);
    assertThat(log)
        .isEqualTo(successorStartsFirst ? List.of("b runs") : List.of("a hands over", "b runs"));
    assertThat(cleanups).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 200_000})
  void aKeyThatNoFilterTakesIsCleanedUpByItsLastHolder(int padding) {
    String last = "{\"host\":\"a\",\"pad\":\"" + "x".repeat(padding) + "\"}";
    start("a");
    Controller b = start("b");
    write(WEB, last);
    write(WEB, on("nobody"));
    advanceSeconds(2 * POLL);
    assertThat(cleanups).isEmpty();
    assertThat(b.status().problems()).isEmpty();
    write(WEB, null);
    advanceSeconds(POLL);
    assertThat(cleanups).containsExactly("a " + last);
    assertThat(log).endsWith("a hands over", "a deletes");
    assertThat(keys()).isEmpty();
  }

  @Test
  void anAgentThatRestartsStopsItsKeyBeforeTheSuccessorStartsIt() {
    Controller a = start("a");
    Controller b = start("b");
    create("a");
    stop(a);
    write(WEB, on("b"));
    advanceSeconds(TTL - 4);
    assertThat(b.status().stuck()).isEmpty();
    start("a");
    advanceSeconds(TTL);
    assertThat(log).containsExactly("a hands over", "b runs");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "all"})
  void aSweepCleansUpAKeyThatWasDeletedWhileTheFilterChanged(String former) {
    Controller old = start(former);
    create(former);
    stop(old);
    write(WEB, null);
    start("b", agent("agent", "b").sweep(Duration.ofHours(1), () -> Set.of("web")));
    advanceSeconds(TTL);
    assertThat(cleanups).containsExactly("b " + on(former));
    assertThat(log).containsExactly("b deletes");
    assertThat(keys()).isEmpty();
  }

  /** The lease of a sharded controller outlasts its processes. */
  @ParameterizedTest
  @ValueSource(strings = {"a", "all", "sharded"})
  void aKeyThatIsDeletedWhileItsSuccessorWaitsIsCleanedUp(String former) {
    ControllerBuilder<String> builder = agent("agent", former);
    Controller old = start(former, former.equals("sharded") ? builder.shards(2) : builder);
    advanceSeconds(TTL);
    create(former);
    stop(old);
    write(WEB, on("b"));
    start("b");
    write(WEB, null);
    assertThat(log).isEmpty();
    advanceSeconds(POLL);
    assertThat(cleanups).containsExactly("b " + on(former));
    assertThat(log).containsExactly("b deletes");
    assertThat(keys()).isEmpty();
  }

  @Test
  void aSweepLeavesTheCleanupToAHolderThatRuns() {
    start("a");
    create("a");
    write(WEB, on("nobody"));
    write(WEB, null);
    start("b", agent("agent", "b").sweep(Duration.ofHours(1), () -> Set.of("web")));
    advanceSeconds(POLL);
    assertThat(log).containsExactly("a hands over", "b hands over", "a deletes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "all"})
  void aRecordThatIsRevertedWithoutItsKeyIsCleanedUpInTheSameTerm(String host) {
    String record = "control/lives/app/web/agent";
    plain()
        .where(host.equals("all") ? FactFilter.all() : FactFilter.equal("host", host))
        .start(pass -> {
          if (pass.fact().isEmpty()) {
            cleanups.add(host);
          }
          return Next.done();
        });
    write(WEB, on(host));
    String body = store.now().get(record).getBody().toStringUtf8();
    write(WEB, null);
    assertThat(keys()).isEmpty();
    write(record, body);
    // The revert may be about to put the key back too.
    advanceSeconds(POLL / 2);
    assertThat(cleanups).hasSize(1);
    advanceSeconds(POLL);
    assertThat(keys()).isEmpty();
  }

  /** A rule names one key, or a prefix that ends with a slash. */
  @Test
  void oneRuleCoversTheLeasesOfAllFilters() {
    start("a");
    start("b");
    assertThat(store.leases.names())
        .hasSize(2)
        .allMatch(name -> name.startsWith("controllers/agent/"));
  }

  @Test
  void aKeyThatComesBackContinues() {
    start("a");
    create("a");
    write(WEB, on("nobody"));
    write(WEB, on("a"));
    write(WEB, on("nobody"));
    assertThat(log).containsExactly("a hands over", "a runs", "a hands over");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aKeyThatIsCreatedAgainElsewhereGetsANewLife(boolean holderRuns) {
    Controller a = start("a");
    start("b");
    create("a");
    if (!holderRuns) {
      stop(a);
    }
    store.write(WEB, (String) null);
    write(WEB, on("b"));
    advanceSeconds(TTL);
    String cleaner = holderRuns ? "a" : "b";
    assertThat(cleanups).containsExactly(cleaner + " " + on("a"));
    assertThat(log).startsWith(cleaner + " deletes", "b runs", "b creates");
  }

  @Test
  void theSuccessorWaitsUntilTheHandOverHasReturned() {
    boolean[] stops = {false};
    start(
        "a",
        agent("agent", "a")
            .onHandOver(_ -> {
              if (!stops[0]) {
                throw new IOException("still stopping");
              }
            }));
    Controller b = start("b");
    create("a");
    write(WEB, on("b"));
    advanceSeconds(15);
    assertThat(log).isEmpty();
    assertThat(b.status().stuck().getFirst().reason()).contains("host=\"a\"", "has not handed");
    stops[0] = true;
    advanceSeconds(POLL);
    assertThat(log).containsExactly("b runs");
    assertThat(b.status().stuck()).isEmpty();
  }

  @Test
  void aSuccessorBlamesNoFilterForADeletedKey() {
    start("a", agent("agent", "a").onHandOver(_ -> fail("still stopping")));
    Controller b = start("b");
    create("a");
    write(WEB, on("b"));
    advanceSeconds(1);
    cleanupFails = true;
    write(WEB, null);
    advanceSeconds(POLL);
    assertThat(b.status().stuck().getFirst().reason()).contains("still holds", "cleanup list");
  }

  private static void fail(String why) throws IOException {
    throw new IOException(why);
  }

  @Test
  void overlappingFiltersDoNotFightAndAFilterCanBeAddedAndRemoved() {
    Controller all = start("all");
    write(WEB, on("a"));
    log.clear();
    Controller a = start("a");
    advanceSeconds(15);
    assertThat(a.status().stuck()).hasSize(1);
    stop(all);
    advanceSeconds(6);
    start("all");
    assertThat(log).containsExactly("a runs");
    stop(a);
    advanceSeconds(TTL);
    assertThat(log).containsExactly("a runs", "all runs");
    assertThat(tokens).isSorted();
  }

  @Test
  void aRenamedControllerTakesAKeyFromAnotherFilter() {
    Controller a = start("a");
    create("a");
    stop(a);
    write(WEB, on("b"));
    start("b", agent("runner", "b").formerly("agent"));
    advanceSeconds(TTL);
    assertThat(log).containsExactly("b runs");
    assertThat(keys())
        .filteredOn(it -> it.contains("lives"))
        .containsExactly("control/lives/app/web/runner");
  }

  @Test
  void aSweepCleansUpOnlyWhatIsDeleted() {
    start("b");
    create("b");
    write("app/unassigned", on("nobody"));
    List<String> handed = new ArrayList<>();
    start(
        "a",
        agent("agent", "a")
            .onHandOver(handed::add)
            .sweep(Duration.ofHours(1), () -> Set.of("web", "unassigned", "gone")));
    assertThat(handed).containsExactlyInAnyOrder("web", "unassigned");
    assertThat(cleanups).containsExactly("a unknown");
    assertThat(log).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anUndecidedKeyIsReportedAndStays(boolean restarts) {
    Controller a = start("a");
    start("b");
    create("a");
    write(WEB, UNDECIDED);
    if (restarts) {
      stop(a);
      a = start("a", agent("agent", "a").named("a"));
    }
    advanceSeconds(POLL);
    assertThat(log).isEmpty();
    assertThat(a.status().problems().toString()).contains(WEB);
    write(WEB, on("b"));
    advanceSeconds(POLL + 5);
    assertThat(log).containsExactly("a hands over", "b runs");
    assertThat(a.status().problems()).isEmpty();
    assertThat(a.status().stuck()).isEmpty();
    assertThat(cleanups).isEmpty();
  }

  @Test
  void namedAgentsReportAMoveAsApplied() {
    start("a", agent("agent", "a").named("a"));
    start("b", agent("agent", "b").named("b"));
    create("a");
    long moved = store.write(WEB, on("b"));
    advanceSeconds(3);
    assertThat(store.applied.values()).hasSize(2).allMatch(it -> it >= moved);
  }

  @Test
  void aLateWriteOfTheFormerHolderHasNoEffect() {
    start("a");
    store.holdsWritesOf = "status/web";
    write(WEB, on("a"));
    write(WEB, on("nobody"));
    write(WEB, null);
    advanceSeconds(2 * POLL);
    store.applyHeldWrites();
    assertThat(keys()).isEmpty();
  }

  @Test
  void optionsThatCannotHandOverAreRefused() {
    FactFilter mine = FactFilter.equal("host", "a");
    Map.of(
            "remove withoutCleanup", plain().where(mine).withoutCleanup(),
            "remove everywhere", plain().where(mine).everywhere(Duration.ofMinutes(1)),
            "add sweep", plain().where(mine).onHandOver(_ -> {}),
            "does not select", plain().where(JOB, mine),
            "must see all", plain().where(mine).children(JOB).where(JOB, mine),
            "has all keys", plain().owns(STATUS, "").where(STATUS, mine))
        .forEach((why, builder) ->
            assertThatThrownBy(() -> builder.start(_ -> Next.done()))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining(why));
  }

  private ControllerBuilder<String> plain() {
    return parts.controller("agent").of(APP, "");
  }
}
