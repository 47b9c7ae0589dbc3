// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Controller.Trouble;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.controller.Resource;
import dev.stele.client.internal.controller.Mutant;
import dev.stele.client.internal.controller.SimulatedParts;
import dev.stele.client.internal.life.LateCalls;
import dev.stele.client.internal.life.LifeRecord;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.v1.Fact;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The life of a key, from its record to the end of its cleanup, on a simulated clock. */
final class LifeTest {
  private static final FactKind<String> APP = Kinds.json("app");
  private static final FactKind<String> JOB = Kinds.json("job");
  private static final FactKind<String> STATUS = Kinds.json("status");
  private static final String RECORD = "control/lives/app/web/apps";
  private static final int AFTER_LATE_CALLS = (int) LateCalls.WINDOW.toSeconds() * 3 / 2;
  private static final int LARGEST_BODY = 256 * 1024;

  private final Random random = new Random(1);
  private final SimulatedCluster cluster = new SimulatedCluster(random, new ArrayList<>());
  private final SimulatedStore store = cluster.store;
  private final List<String> seen = new ArrayList<>();

  /** The names of the existing resources, by id. */
  private final Map<String, String> cloud = new LinkedHashMap<>();

  private final List<String> deleted = new ArrayList<>();
  private final Set<String> failing = new HashSet<>();
  private SimulatedProcess life = new SimulatedProcess(cluster.time, random, this::advance);
  private StoreClient client = cluster.client(life, "p");

  LifeTest() {
    store.faults.heal();
  }

  @AfterEach
  void close() {
    life.end();
    client.close();
    cluster.close();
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

  private void write(String key, @Nullable String body) {
    store.write(key, body);
    advanceSeconds(2);
  }

  private List<String> keys(String prefix) {
    return store.now().keySet().stream().filter(key -> key.startsWith(prefix)).toList();
  }

  private void stop(Controller controller) {
    var _ = SimulatedParts.stop(controller);
    advanceSeconds(1);
  }

  private void restart() {
    life.end();
    client.close();
    life = new SimulatedProcess(cluster.time, random, this::advance);
    client = cluster.client(life, "p");
  }

  private void restore(long revision) {
    store.restore(revision);
    restart();
  }

  /** Returns an export, and leaves an empty cluster without controllers. */
  private Map<String, Fact> moveOut() {
    Map<String, Fact> export = store.now();
    store.replace();
    store.write("kind/control", "{}");
    restart();
    return export;
  }

  private void importFrom(Map<String, Fact> export, String prefix) {
    export.keySet().stream()
        .filter(key -> key.startsWith(prefix))
        .forEach(key -> store.write(key, export.get(key).getBody()));
    advanceSeconds(2);
  }

  private ControllerBuilder<String> controller(String name, FactKind<String> kind) {
    return new SimulatedParts(client, life, life, life::leases, Mutant.NONE)
        .controller(name)
        .of(kind, "");
  }

  private ControllerBuilder<String> apps() {
    return controller("apps", APP);
  }

  private ControllerBuilder<String> withDisks(String name, FactKind<String> kind) {
    return controller(name, kind).resource("disk", this::delete);
  }

  private Controller startDisks() {
    return withDisks("apps", APP).start(this::disks);
  }

  private void create(Resource resource) throws IOException {
    if (failing.contains(resource.name())) {
      throw new IOException("the cloud is down");
    }
    cloud.put(resource.id(), resource.name());
  }

  private void delete(Resource resource) throws IOException {
    if (failing.contains(resource.name())) {
      throw new IOException("the cloud is down");
    }
    Optional.ofNullable(cloud.remove(resource.id())).ifPresent(deleted::add);
  }

  /** The body lists the names of the disks. */
  private Next disks(Pass<String> pass) throws Exception {
    if (pass.fact().isPresent()) {
      pass.setResources("disk", List.of(pass.fact().get().body().split(" ")), this::create);
    }
    return Next.done();
  }

  private Next noteLastBody(Pass<String> pass) {
    if (pass.fact().isEmpty()) {
      seen.add(pass.lastBody().orElseThrow());
    }
    return Next.done();
  }

  private static List<String> reasons(List<Trouble> keys) {
    return keys.stream().map(Trouble::reason).toList();
  }

  @Test
  void resourcesThatTakeTimeAreCreatedTogetherAndDeletedWithoutAGrowingBackoff() {
    Map<String, Long> began = new HashMap<>();
    Function<String, Resource.Action> slow =
        verb ->
            disk -> {
              long since = began.computeIfAbsent(verb + disk.id(), _ -> life.nanoTime());
              if (life.nanoTime() - since < TimeUnit.SECONDS.toNanos(2)) {
                throw new IOException("still in progress");
              }
              seen.add(verb);
            };
    apps()
        .resource("disk", slow.apply("deleted"))
        .start(pass -> {
          if (pass.fact().isPresent()) {
            pass.setResources("disk", List.of("abcdefghij".split("", 10)), slow.apply("created"));
          }
          return Next.done();
        });
    write("app/web", "1");
    advanceSeconds(4);
    assertThat(seen).hasSize(10);
    advanceSeconds(AFTER_LATE_CALLS);
    write("app/web", null);
    advanceSeconds(45);
    assertThat(keys("control/")).isEmpty();
  }

  @Test
  void aResourceStaysUntilItsReplacementExists() {
    startDisks();
    write("app/web", "a");
    failing.add("b");
    write("app/web", "b");
    assertThat(deleted).isEmpty();
    failing.clear();
    advanceSeconds(5);
    assertThat(deleted).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aResourceKeepsTheIdOfTheEffectThatItReplaces(boolean deletedInBetween) {
    Controller old =
        apps()
            .effects()
            .start(pass -> {
              pass.oncePerFact("disk", id -> cloud.put(id, "by the effect"));
              return Next.done();
            });
    write("app/web", "1");
    stop(old);
    if (deletedInBetween) {
      write("app/web", null);
    }
    withDisks("apps", APP)
        .effects()
        .start(pass -> {
          if (pass.fact().isPresent()) {
            seen.add(pass.resource("disk", this::create));
          }
          return Next.done();
        });
    advanceSeconds(2);
    assertThat(cloud.keySet()).isEqualTo(Set.copyOf(seen));
    write("app/web", null);
    assertThat(deleted).containsExactly("by the effect");
  }

  @Test
  void aCleanupNamesTheControllerThatItsChildrenWaitFor() {
    Controller jobs = controller("jobs", JOB).start(_ -> Next.done());
    Controller apps =
        apps()
            .children(JOB)
            .start(pass -> {
              pass.setChildren(JOB, Map.of("0", "1"));
              return Next.done();
            });
    write("app/web", "1");
    stop(jobs);
    write("app/web", null);
    advanceSeconds(35);
    assertThat(reasons(apps.status().stuck()))
        .singleElement()
        .asString()
        .contains("job/web/", "jobs, which is not running");
    controller("jobs", JOB).start(_ -> Next.done());
    advanceSeconds(3);
    assertThat(keys("control/")).isEmpty();
  }

  @Test
  void aNameWithoutRoomForItsRecordIsListed() {
    Controller controller = apps().start(_ -> Next.done());
    write("app/" + "x".repeat(480), "1");
    advanceSeconds(30);
    assertThat(reasons(controller.status().failing()))
        .singleElement()
        .asString()
        .contains("use a shorter name");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 66 * 1024, 66 * 1024 + 1, LARGEST_BODY})
  void aCleanupInALaterTermGetsTheLastBody(int bytes) {
    String body = "x".repeat(bytes - 1) + "y";
    Controller first = apps().start(this::noteLastBody);
    write("app/web", "z".repeat(LARGEST_BODY));
    write("app/web", body);
    assertThat(store.now().values()).allMatch(it -> it.getBody().size() <= LARGEST_BODY);
    stop(first);
    write("app/web", "never reconciled");
    write("app/web", null);
    apps().start(this::noteLastBody);
    advanceSeconds(2);
    assertThat(seen).containsExactly(body);
    assertThat(keys("control/")).isEmpty();
  }

  @Test
  void aControllerWithoutCleanupWritesNothing() {
    apps()
        .withoutCleanup()
        .start(pass -> {
          seen.add(pass.lastBody().orElse("gone"));
          return Next.done();
        });
    advanceSeconds(2);
    long revision = store.revision();
    write("app/web", "1");
    write("app/web", null);
    assertThat(seen).containsExactly("1", "gone");
    assertThat(store.revision()).isEqualTo(revision + 2);
    assertThat(store.now()).isEmpty();
    assertThatThrownBy(() -> withDisks("other", APP).withoutCleanup().start(this::disks))
        .hasMessageContaining("remove withoutCleanup");
  }

  @Test
  void atomicWritesTakeEffectTogetherOrNotAtAll() {
    store.write("job/web", "request");
    apps()
        .owns(STATUS, "")
        .owns(JOB, "")
        .start(pass -> {
          seen.add(keys("status/") + " " + keys("job/"));
          if (seen.size() == 1) {
            store.write("job/web", "changed by another writer");
          }
          pass.atomically(writes ->
              writes.put(FactKey.of(STATUS, "web"), "ready").delete(FactKey.of(JOB, "web")));
          return Next.done();
        });
    write("app/web", "1");
    assertThat(seen).startsWith("[] [job/web]", "[] [job/web]");
    assertThat(store.deletesOf("job/web"))
        .containsExactly(store.now().get("status/web").getModRevision());
  }

  @Test
  void aWakesFunctionReadsTheView() {
    store.write("app/a", "blue");
    store.write("app/b", "green");
    apps()
        .wakes(
            JOB,
            "",
            (job, view) ->
                Set.copyOf(
                    view.list(APP, "").stream()
                        .filter(app -> app.body().equals(job.body()))
                        .map(app -> app.key().name())
                        .toList()))
        .start(pass -> {
          seen.add(pass.key().name());
          return Next.done();
        });
    advanceSeconds(2);
    seen.clear();
    write("job/paint", "green");
    assertThat(seen).containsExactly("b");
  }

  @Test
  void twoThousandChildrenTakeFewRevisions() {
    Map<String, String> children =
        IntStream.range(0, 2_000).boxed().collect(toMap(i -> "" + i, _ -> "1"));
    apps()
        .children(JOB)
        .start(pass -> {
          pass.setChildren(JOB, children);
          return Next.done();
        });
    advanceSeconds(2);
    long revision = store.revision();
    write("app/web", "1");
    assertThat(keys("job/")).hasSize(2_000);
    write("app/web", null);
    assertThat(store.now()).containsOnlyKeys("kind/control");
    assertThat(store.revision() - revision).isLessThan(45);
  }

  @Test
  void twoControllersGetDifferentIdsForOneKey() {
    startDisks();
    withDisks("backups", APP).start(this::disks);
    advanceSeconds(2);
    write("app/web", "a");
    assertThat(cloud.values()).containsExactly("a", "a");
    write("app/web", null);
    assertThat(cloud).isEmpty();
  }

  @Test
  void aRenameWithoutFormerlyRepeatsNothing() {
    Controller old = startDisks();
    write("app/web", "a");
    stop(old);
    Controller renamed = withDisks("new", APP).start(this::disks);
    advanceSeconds(10);
    assertThat(cloud).hasSize(1);
    assertThat(reasons(renamed.status().stuck())).singleElement().asString().contains("formerly");
  }

  @Test
  void aProcessWithTheFormerNameLeavesANewKeyAlone() {
    withDisks("new", APP).formerly("apps").start(this::disks);
    write("app/web", "a");
    Controller old = startDisks();
    advanceSeconds(2);
    assertThat(keys("control/")).containsExactly("control/lives/app/web/new");
    assertThat(reasons(old.status().stuck())).singleElement().asString().contains("taken this key");
  }

  @Test
  void aLateFirstWriteDoesNotTakeAKeyFromTheFormerName() {
    withDisks("new", APP).formerly("apps").start(this::disks);
    store.holdsWritesOf = "control/lives/app/web/new";
    write("app/web", "a");
    startDisks();
    advanceSeconds(2);
    store.applyHeldWrites();
    advanceSeconds(10);
    assertThat(keys("control/")).containsExactly(RECORD);
  }

  @Test
  void aRestoreToBeforeTheRecordAndARenameKeepTheIds() {
    long backup = store.write("app/web", "a");
    startDisks();
    advanceSeconds(2);
    restore(backup);
    withDisks("new", APP).formerly("apps").start(this::disks);
    advanceSeconds(5);
    assertThat(keys("control/")).hasSize(1);
    assertThat(cloud).hasSize(1);
  }

  @Test
  void changesThatAreRepeatedAtOnceAfterARestoreGetTheSameIds() {
    startDisks();
    write("app/web", "a");
    long backup = store.revision();
    write("app/web", "a b");
    write("app/web", "b");
    restore(backup);
    store.write("app/web", "b");
    startDisks();
    advanceSeconds(5);
    assertThat(cloud.values()).containsExactly("b");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aResourceThatTheLostClusterDeletesIsCreatedAgain(boolean imported) {
    startDisks();
    write("app/web", "a");
    Map<String, String> before = Map.copyOf(cloud);
    if (imported) {
      Map<String, Fact> export = moveOut();
      importFrom(export, "control/");
      importFrom(export, "app/");
    } else {
      restore(store.revision());
    }
    cloud.clear();
    startDisks();
    advanceSeconds(5);
    assertThat(cloud).isEqualTo(before);
    cloud.clear();
    advanceSeconds(AFTER_LATE_CALLS);
    assertThat(cloud).as("after a delete that arrived late").isEqualTo(before);
  }

  @Test
  void anImportedRecordWaitsForItsFact() {
    startDisks();
    write("app/web", "a");
    Map<String, Fact> export = moveOut();
    Controller controller = startDisks();
    advanceSeconds(2);
    importFrom(export, "control/");
    assertThat(reasons(controller.status().stuck()))
        .singleElement()
        .asString()
        .contains("import its fact");
    importFrom(export, "app/");
    assertThat(controller.status().stuck()).isEmpty();
    assertThat(deleted).isEmpty();
    write("app/web", null);
    assertThat(cloud).isEmpty();
  }

  private Controller startOwnerOfJobs() {
    withDisks("jobs", JOB).start(this::disks);
    return withDisks("apps", APP)
        .children(JOB)
        .start(pass -> {
          pass.setChildren(JOB, Map.of("0", "child"));
          return disks(pass);
        });
  }

  @Test
  void anImportedCleanupWaitsForTheChildren() {
    startOwnerOfJobs();
    write("app/web", "owner");
    failing.add("child");
    write("app/web", null);
    Map<String, Fact> export = moveOut();
    failing.clear();
    Controller owner = startOwnerOfJobs();
    importFrom(export, RECORD);
    assertThat(reasons(owner.status().stuck()))
        .singleElement()
        .asString()
        .contains("finish the import");
    importFrom(export, "control/lives/job/");
    importFrom(export, "control/children/");
    assertThat(deleted).containsExactly("child", "owner");
    assertThat(keys("control/")).isEmpty();
  }

  @Test
  void anImportedCleanupWaitsForTheRestOfItsBody() {
    String body = "x".repeat(LARGEST_BODY);
    apps().start(_ -> Next.after(Duration.ofHours(1)));
    write("app/web", body);
    write("app/web", null);
    Map<String, Fact> export = moveOut();
    store.write(RECORD, export.get(RECORD).getBody());
    apps().start(this::noteLastBody);
    advanceSeconds(2);
    importFrom(export, RECORD + "%");
    advanceSeconds(6);
    assertThat(seen).containsExactly(body);
  }

  @Test
  void aDroppedResourceOutlastsTheFormerLifeOfAChild() {
    startOwnerOfJobs();
    write("app/web", "old");
    failing.add("child");
    write("job/web/0", null);
    write("app/web", "new");
    failing.clear();
    advanceSeconds(10);
    assertThat(deleted).containsExactly("child", "old");
  }

  @Test
  void aResourceCountsAsNewerThanAllThatItsLastAttemptCouldUse() {
    withDisks("apps", APP)
        .resource("net", this::delete)
        .start(pass -> {
          if (pass.fact().isPresent()) {
            pass.setResources("net", List.of(pass.fact().get().body()), this::create);
            pass.setResources("disk", List.of("disk"), this::create);
          }
          return Next.done();
        });
    failing.add("disk");
    write("app/web", "old");
    store.write("app/web", "new");
    advanceSeconds(1);
    failing.clear();
    advanceSeconds(AFTER_LATE_CALLS);
    write("app/web", null);
    assertThat(deleted).containsExactly("old", "disk", "new");
  }

  @Test
  void aLateWriteDoesNotDropAResourceThatIsWantedAgain() {
    FactKey<String> wish = FactKey.of(JOB, "wish");
    store.write(wish.text(), "a");
    withDisks("apps", APP)
        .wakes(JOB, "", _ -> Set.of("web"))
        .start(pass -> {
          pass.setResources(
              "disk", List.of(pass.view().get(wish).orElseThrow().body()), this::create);
          return Next.done();
        });
    write("app/web", "1");
    store.holdsWritesOf = RECORD;
    write(wish.text(), "b");
    store.holdsWritesOf = null;
    write(wish.text(), "a");
    store.applyHeldWrites();
    write("app/web", "2");
    assertThat(deleted).isEmpty();
  }

  @Test
  void namesThatComeAndGoNeverRepeatAnIdOrGrowTheRecord() {
    withDisks("apps", APP)
        .start(pass -> {
          String name = pass.fact().orElseThrow().body();
          pass.setResources("disk", List.of(name), disk -> seen.add(disk.id()));
          return Next.done();
        });
    for (int i = 0; i < 300; i++) {
      store.write("app/web", "disk" + i % 150);
      advance(TimeUnit.MILLISECONDS.toNanos(400));
    }
    assertThat(seen).hasSize(300).doesNotHaveDuplicates();
    assertThat(store.now().get(RECORD).getBody().size()).isLessThan(1_200);
  }

  @Test
  void anEffectWithAnUnknownOutcomeKeepsOnlyTheRecord() {
    Controller controller =
        apps()
            .effects()
            .children(JOB)
            .owns(STATUS, "")
            .start(pass -> {
              if (pass.fact().isPresent()) {
                pass.setChildren(JOB, Map.of("0", "1"));
                pass.put(FactKey.of(STATUS, "web"), "starting");
                pass.oncePerFact(
                    "mail",
                    _ -> {
                      throw new IOException("the call has timed out");
                    });
              }
              return Next.done();
            });
    write("app/web", "1");
    write("app/web", null);
    assertThat(store.now()).containsOnlyKeys("kind/control", RECORD);
    assertThat(reasons(controller.status().stuck())).singleElement().asString().contains("settle");
  }

  private static List<String> longNames(int count) {
    return IntStream.range(0, count).mapToObj("%0100d"::formatted).toList();
  }

  @Test
  void theLargestRecordFitsIntoAFact() {
    String type = "t".repeat(100);
    Controller controller =
        apps()
            .effects()
            .resource(type, this::delete)
            .start(pass -> {
              if (pass.fact().isPresent()) {
                pass.setResources(type, longNames(LifeRecord.MAX_ENTRIES), this::create);
                for (String action : longNames(LifeRecord.MAX_ENTRIES)) {
                  pass.oncePerFact(action, _ -> {});
                }
              }
              return Next.done();
            });
    write("app/web", "x".repeat(LARGEST_BODY));
    advanceSeconds(30);
    assertThat(cloud).hasSize(LifeRecord.MAX_ENTRIES);
    assertThat(reasons(controller.status().failing()))
        .singleElement()
        .asString()
        .contains("do not fit");
    write("app/web", null);
    assertThat(cloud).isEmpty();
    assertThat(LongStream.rangeClosed(1, store.revision()).mapToObj(store::state))
        .allMatch(
            state -> state.values().stream().allMatch(it -> it.getBody().size() <= LARGEST_BODY));
  }

  static Stream<Arguments> badNames() {
    return Stream.of(
        Arguments.of(
            String.join(" ", longNames(LifeRecord.MAX_ENTRIES + 1)), "at most 500 resources"),
        Arguments.of("a b/c", "but is 'b/c'"),
        Arguments.of("n".repeat(101), "1 to 100 letters"));
  }

  @ParameterizedTest(name = "{1}")
  @MethodSource("badNames")
  void rejectedResourcesChangeNothing(String names, String reason) {
    Controller controller = startDisks();
    write("app/web", "kept");
    write("app/web", names);
    advanceSeconds(30);
    assertThat(reasons(controller.status().failing())).singleElement().asString().contains(reason);
    assertThat(cloud.values()).containsExactly("kept");
  }

  @Test
  void aFewChildrenShareTheTransactionsOfTheRecord() {
    apps()
        .children(JOB)
        .start(pass -> {
          pass.setChildren(JOB, Map.of("0", "1", "1", "1"));
          return Next.done();
        });
    write("app/web", "1");
    assertThat(store.now().get("job/web/1").getModRevision())
        .isEqualTo(store.now().get("control/children/web/job").getModRevision());

    long before = store.revision();
    write("app/web", null);
    assertThat(keys("job/")).isEmpty();
    assertThat(keys("control/")).isEmpty();
    assertThat(store.revision() - before)
        .as("the delete, and one commit for each phase of the cleanup")
        .isEqualTo(4);
  }

  @Test
  void keysThatAreDeletedTogetherShareTheCommitsThatBeginTheirCleanups() {
    int count = 50;
    Controller first = apps().start(_ -> Next.done());
    IntStream.range(0, count).forEach(i -> store.write("app/" + i, "1"));
    advanceSeconds(2);
    stop(first);
    IntStream.range(0, count).forEach(i -> store.write("app/" + i, (String) null));

    apps().start(_ -> Next.after(Duration.ofHours(1)));
    long before = store.revision();
    advanceSeconds(5);
    assertThat(keys("control/lives/"))
        .hasSize(count)
        .allMatch(key -> store.now().get(key).getBody().toStringUtf8().contains("CLEANING"));
    assertThat(store.revision() - before)
        .as("the lease, a few batches, and for each key what its cleanup waits for")
        .isLessThan(count + 10L);
  }
}
