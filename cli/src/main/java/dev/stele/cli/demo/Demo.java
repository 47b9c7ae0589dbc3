// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.cli.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Platform;
import dev.stele.cli.Terminal;
import dev.stele.cli.demo.Ledger.Entry;
import dev.stele.client.Calls;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.NodeStatus;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Rollout;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;

/** The scenario that {@code stele demo} runs and narrates, and the check at its end. */
final class Demo {
  /** The limit for each step. One for the whole demo would fail it for a slow start of the JVMs. */
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(1);

  /** The time since the start after which the demo does not wait for the killed node. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(80);

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final Set<Rollout.Phase> ENDS =
      Set.of(Rollout.Phase.SUCCEEDED, Rollout.Phase.ROLLED_BACK);
  private static final int SOME = 40;
  private static final long POLL_MILLIS = 10;

  private final Narrator narrator;
  private final DemoCluster demoCluster;
  private final StoreClient store;
  private final DesiredStateWriter writer;
  private final Ledger ledger = new Ledger();
  private final List<ControllerProcess> controllers = new ArrayList<>();
  private final List<String> broken = new ArrayList<>();
  private CompletableFuture<Void> restarted = CompletableFuture.completedFuture(null);

  private Demo(Narrator narrator, DemoCluster demoCluster, StoreClient store) {
    this.narrator = narrator;
    this.demoCluster = demoCluster;
    this.store = store;
    this.writer = new DesiredStateWriter(store);
  }

  /** Runs the scenario, cleans up, and returns the exit code. */
  static int play(Terminal terminal) throws IOException, InterruptedException {
    Narrator narrator = new Narrator(terminal.out());
    List<String> broken;
    try (DemoCluster demoCluster = new DemoCluster(terminal, false)) {
      narrator.report("Starting three Stele nodes on this machine, each in its own process.");
      demoCluster.startNodes();
      try (StoreClient store = terminal.stores().open(demoCluster.endpoints(), TIMEOUT)) {
        Demo demo = new Demo(narrator, demoCluster, store);
        demo.play();
        broken = demo.broken;
      }
    }
    broken.forEach(promise -> narrator.report("FAILED: %s", promise));
    if (broken.isEmpty()) {
      narrator.report(
          "All guarantees held. The processes have exited, and their files are deleted.");
    }
    return broken.isEmpty() ? ExitCode.OK : ExitCode.REFUSED;
  }

  private void play() throws IOException, InterruptedException {
    narrator.report("The cluster is ready. %s is the leader.", storeLeader());
    try (writer;
        Applications applications = new Applications(store)) {
      twoControllersCompete();
      aVersionIsRolledOut(applications);
      theStoreLosesItsLeader();
      theActiveControllerIsPaused();
      theLedgerIsHeldAgainstTheStore();
    } catch (TimeoutException late) {
      broken.add(String.valueOf(late.getMessage()));
    }
  }

  private void twoControllersCompete() throws IOException, InterruptedException, TimeoutException {
    controllers.add(demoCluster.startController("ada", ledger));
    controllers.add(demoCluster.startController("bob", ledger));
    ControllerProcess active = awaitActive();
    narrator.report(
        "Two controllers start, ada and bob. They run the same program, and only one may"
            + " act at a time. %s is elected at revision %d, which is its fencing token.",
        active.name(), active.token());
    writer.start();
    await("the ledger is written", () -> ledger.size() >= SOME);
    narrator.report(
        "A client keeps changing the desired state of %d services. %s acts on each"
            + " change, and records it with its token in a ledger outside the store.",
        DesiredStateWriter.SERVICES, active.name());
  }

  private void aVersionIsRolledOut(Applications applications)
      throws InterruptedException, TimeoutException {
    narrator.title("A new version is rolled out to six applications in stages");
    Calls.await(store.facts().put(Applications.CANARIES, Applications.port("8080")));
    Calls.await(store.facts().put(Applications.OTHERS, Applications.port("8080")));
    applications.awaitReady(TIMEOUT);
    Rollout good = rollOut("9090");
    require("port 9090 is rolled out", good.phase() == Rollout.Phase.SUCCEEDED);
    require("all six have applied it, two of them first", applications.tookInOrder(9090));
    narrator.report(
        "The applications must move from port 8080 to 9090. Two canaries get the change"
            + " at revision %d. Both report success, so the other four follow at revision %d.",
        revision(Applications.CANARIES), revision(Applications.OTHERS));
    long others = revision(Applications.OTHERS);
    Rollout bad = rollOut("ninety");
    require("port 'ninety' is rolled back", bad.phase() == Rollout.Phase.ROLLED_BACK);
    require("four never see it", revision(Applications.OTHERS) == others);
    require("all six stay on 9090", applications.allHave(9090));
    narrator.report(
        "The next version has the invalid port 'ninety'. The canaries refuse it and stay"
            + " on 9090. It is rolled back at revision %d, and the other four never see it.",
        revision(Applications.CANARIES));
  }

  /** Has one of the controller processes run the rollout, and returns its outcome. */
  private Rollout rollOut(String port) throws InterruptedException, TimeoutException {
    FactKey<Rollout> key = Keys.rollout("demo/" + port);
    Calls.await(store.rollouts().begin(key.name(), Applications.port(port), Applications.plan()));
    AtomicReference<Rollout> last = new AtomicReference<>();
    await(
        "the rollout of " + port + " ends",
        () -> {
          last.set(store.facts().get(key).join().fact().orElseThrow().body());
          return ENDS.contains(last.get().phase());
        });
    return last.get();
  }

  private long revision(FactKey<?> key) throws InterruptedException {
    return Calls.await(store.facts().get(key)).fact().orElseThrow().modRevision();
  }

  private void theStoreLosesItsLeader() throws IOException, InterruptedException, TimeoutException {
    narrator.title("The store loses its leader");
    String old = storeLeader();
    writer.forgetLongestGap();
    long before = writer.written();
    demoCluster.kill(old);
    narrator.report(
        "%s is killed%s while writes are in flight.",
        old, Platform.IS_WINDOWS ? "" : " with SIGKILL");
    await("writes resume", () -> writer.written() >= before + SOME);
    narrator.report(
        "%s is the new leader. Writes stalled for at most %s. Meanwhile, %s restarts.",
        storeLeader(), Durations.show(writer.longestGap()), old);
    restarted = demoCluster.startNodesMeanwhile();
  }

  private void theActiveControllerIsPaused()
      throws IOException, InterruptedException, TimeoutException {
    narrator.title("The active controller is paused without knowing it");
    // On a busy machine, the lease can change hands at any time. So the next one to act is paused.
    AtomicBoolean taken = new AtomicBoolean();
    List<CompletableFuture<Entry>> stops =
        controllers.stream().map(each -> each.pause(taken)).toList();
    await("a controller acts", () -> stops.stream().anyMatch(CompletableFuture::isDone));
    int paused = stops.get(0).isDone() ? 0 : 1;
    ControllerProcess old = controllers.get(paused);
    ControllerProcess other = controllers.get(1 - paused);
    Entry inFlight = stops.get(paused).join();
    long token = inFlight.token();
    narrator.report(
        "%s is %s. Its last request to the ledger is still in flight:" + " %s, as of revision %d.",
        old.name(), demoCluster.controllerFault(), inFlight.service(), inFlight.revision());
    await(other.name() + " takes over", () -> other.token() > token);
    narrator.report(
        "After %s without a lease renewal, %s is elected at revision %d, and finishes the"
            + " work of %s.",
        Durations.show(DemoController.TTL), other.name(), other.token(), old.name());
    int entries = ledger.size();
    await(other.name() + " acts", () -> ledger.size() >= entries + SOME);
    old.wake();
    await(old.name() + " is fenced", () -> old.storeResponse().isPresent());
    require("the ledger rejects an old token", ledger.refused() > 0);
    narrator.report(
        "%s resumes, and acts as if it were still the leader. The ledger rejects its"
            + " delayed request: token %d is older than %d.",
        old.name(), token, other.token());
    String answer = old.storeResponse().orElseThrow();
    require("the store rejects an old token", answer.equals("FENCED"));
    narrator.report(
        "%s writes to the store with its old token. The response: %s.", old.name(), answer);
  }

  /** Waits until the latest desired state is applied. */
  private void theLedgerIsHeldAgainstTheStore() throws InterruptedException, TimeoutException {
    narrator.title("Checking the results");
    writer.close();
    boolean back = awaitRestart();
    writer.failure().ifPresent(why -> broken.add("a write failed: " + why));
    Map<String, Long> stands = new TreeMap<>();
    Calls.await(
        store
            .facts()
            .forEach(
                Kinds.DESIRED,
                DemoController.SERVICES,
                ListOptions.defaults(),
                fact -> stands.put(fact.key().name(), fact.modRevision())));
    require("the store has every acknowledged write", stands.equals(writer.last()));
    await("the last changes are reconciled", () -> ledger.last().equals(stands));
    broken.addAll(ledger.problems(stands));
    require(
        "the store has no write from a deposed controller",
        Calls.await(store.facts().get(Keys.config(DemoController.LATE))).fact().isEmpty());
    narrator.report(
        "%d writes were acknowledged, and none was lost. The ledger has %d entries, with"
            + " no duplicates, and with the latest change of each service.",
        writer.written(), ledger.size());
    if (back) {
      // A node that needs more than a second is left out of a comparison.
      AtomicReference<StateComparison> states = new AtomicReference<>();
      await(
          "all nodes report their state",
          () -> {
            states.set(store.cluster().compareStates().join());
            return states.get().complete();
          });
      require("all nodes have the same state", states.get().equal());
      narrator.report("All three nodes are healthy, and have the same state.");
    }
  }

  /** A node starts in a few seconds, or in a minute under CPU contention. */
  private boolean awaitRestart() throws InterruptedException {
    while (!restarted.isDone() && narrator.time().compareTo(MAX_WAIT) < 0) {
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    return restarted.isDone() && !restarted.isCompletedExceptionally();
  }

  private void require(String promise, boolean kept) {
    if (!kept) {
      broken.add("expected that " + promise);
    }
  }

  private String storeLeader() throws InterruptedException {
    while (true) {
      Optional<NodeStatus> leader =
          Calls.await(store.cluster().status()).nodes().stream()
              .filter(node -> node.role() == NodeStatus.Role.LEADER)
              .findFirst();
      if (leader.isPresent()) {
        return leader.get().id();
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private ControllerProcess awaitActive() throws InterruptedException, TimeoutException {
    await("a controller is elected", () -> active().isPresent());
    return active().orElseThrow();
  }

  private Optional<ControllerProcess> active() {
    // A deposed leader may not have noticed yet.
    return controllers.stream()
        .filter(each -> each.token() > 0)
        .max(Comparator.comparingLong(ControllerProcess::token));
  }

  private void await(String what, BooleanSupplier condition)
      throws InterruptedException, TimeoutException {
    Duration deadline = narrator.time().plus(STEP_TIMEOUT);
    while (!condition.getAsBoolean()) {
      if (narrator.time().compareTo(deadline) > 0) {
        throw new TimeoutException("timed out waiting until " + what);
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  /** Prints each event with the time since the start. */
  private static final class Narrator {
    private static final int WIDTH = 100;
    private static final String INDENT = " ".repeat(8);

    private final PrintStream out;
    private final long start = System.nanoTime();

    Narrator(PrintStream out) {
      this.out = out;
    }

    Duration time() {
      return Duration.ofNanos(System.nanoTime() - start);
    }

    void title(String text) {
      out.println();
      out.println(text);
      out.flush();
    }

    void report(String form, Object... values) {
      StringBuilder line =
          new StringBuilder(String.format(Locale.ROOT, "%5.1f s ", time().toMillis() / 1e3));
      for (String word : String.format(Locale.ROOT, form, values).split(" ", -1)) {
        if (line.length() + word.length() >= WIDTH) {
          out.println(line);
          line = new StringBuilder(INDENT);
        }
        line.append(' ').append(word);
      }
      out.println(line);
      if (out.checkError()) {
        // The reader is gone: behave as after Ctrl-C.
        Thread.currentThread().interrupt();
      }
    }
  }
}
