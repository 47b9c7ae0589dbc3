// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import static dev.stele.client.Calls.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Expect;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.Registration;
import dev.stele.client.Selector;
import dev.stele.client.controller.Outbox;
import dev.stele.client.error.SteleException;
import dev.stele.client.informer.Informer;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.replica.Replica;
import dev.stele.client.rollout.LiveConfig;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.FutureTask;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/**
 * The contract of the whole client API: each call does its job or fails with the cause, nothing
 * starts that can never work, and no background work gives up silently.
 *
 * <p>A row is a method of a {@code *Rows} class that uses the API and verifies the result. Each
 * test here is a column, which intercepts the rows' calls. To cover a new method, call it in a row.
 */
@Tag("integration")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClientContractTest {
  private static final int THREADS = 64;
  private static final List<Method> ROWS =
      Stream.of(
              FactRows.class,
              LeaseRows.class,
              MemberRows.class,
              CacheRows.class,
              ControllerRows.class)
          .flatMap(rows -> Stream.of(rows.getDeclaredMethods()))
          .filter(row -> !Modifier.isPrivate(row.getModifiers()) && !row.isSynthetic())
          .sorted(Comparator.comparing(Method::getName))
          .toList();

  private static Nodes nodes;
  private static List<Run> plain;
  private static FutureTask<List<Run>> outage;
  private static FutureTask<List<Run>> forbidden;

  /** Two faults mostly wait for leases to expire, so they last while the other columns run. */
  @BeforeAll
  static void runRowsAndBeginFaults() throws Exception {
    nodes = new Nodes();
    plain = run("plain", ROWS, new Column());
    outage = begin(Fault.Kind.OUTAGE, Nodes.Client::setReachable);
    forbidden = begin(Fault.Kind.FORBIDDEN, Nodes.Client::setPermitted);
  }

  private static FutureTask<List<Run>> begin(
      Fault.Kind kind, BiConsumer<Nodes.Client, Boolean> setWorking) throws Exception {
    Nodes.Client client = nodes.client(kind.name().toLowerCase(Locale.ROOT));
    Fault fault = new Fault(kind, plain, client, nodes);
    LeaseOptions longest = LeaseOptions.ttl(Run.TTL.plusSeconds(1));
    String lastToExpire = await(client.store.leases().acquireAnonymous(longest)).name();
    fault.begin(() -> setWorking.accept(client, false));
    FutureTask<List<Run>> rest =
        new FutureTask<>(() -> {
          try (client) {
            Run.until(() -> await(nodes.witness.leases().get(lastToExpire)).isEmpty());
            return fault.end(() -> setWorking.accept(client, true));
          }
        });
    new Thread(rest, "contract-" + kind).start();
    return rest;
  }

  @AfterAll
  static void stop() {
    Stream.of(outage, forbidden).filter(Objects::nonNull).forEach(fault -> fault.cancel(true));
    nodes.close();
  }

  @Test
  void everyMethodHasARow() {
    verify("plain", plain, Api.methods().size());
    Set<String> missing = new TreeSet<>(Api.methods());
    missing.removeAll(calls(plain).keySet());
    assertThat(missing).as("methods that no row calls").isEmpty();
  }

  @Test
  void nullEmptyAndMalformedArguments() throws Exception {
    BadArguments column = new BadArguments();
    verify("arguments", run("arguments", ROWS, column), column.cells.size());
    assertThatThrownBy(() -> Keys.desired(null)).isInstanceOf(NullPointerException.class);
    assertThatThrownBy(() -> Registration.of("a\ud800", "host:1")).hasMessageContaining("Unicode");
  }

  @Test
  void mutableArguments() throws Exception {
    Predicate<Spy.Call> applies = Column.MutableArguments::appliesTo;
    List<Method> rows = rows(run -> run.calls.values().stream().anyMatch(applies));
    List<Run> runs = run("mutable", rows, new Column.MutableArguments());
    verify("mutable", runs, calls(runs).values().stream().filter(applies).count());
  }

  @Test
  void boundFacts() throws Exception {
    LeaseRef lease =
        await(nodes.witness.leases().grant("binding", LeaseOptions.ttl(Run.FOREVER))).lease();
    Column bound =
        new Column() {
          @Override
          Optional<LeaseRef> binding() {
            return Optional.of(lease);
          }
        };
    List<Run> runs = run("bound", rows(run -> run.hasSeed), bound);
    verify("bound", runs, requests(runs));
  }

  /** A row either shares its objects among the threads, or runs once on each. */
  @Test
  void manyThreads() throws Exception {
    Column threads =
        new Column() {
          @Override
          int threads() {
            return THREADS;
          }
        };
    try (Nodes.Client client = nodes.client("threads")) {
      List<Run> runs = run(client, rows(run -> run.hasThreads), threads);
      for (Method row : rows(run -> !run.hasThreads)) {
        runs.addAll(run(client, Stream.generate(() -> row).limit(THREADS).toList(), threads));
      }
      verify("threads", runs, requests(runs));
    }
  }

  @Test
  void slowLink() throws Exception {
    try (Nodes.Client client = nodes.client("slow")) {
      client.slowDown();
      List<Run> runs = run(client, ROWS, new Column());
      verify("slow", runs, requests(runs));
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  @Timeout(600)
  void missingPermission() throws Exception {
    List<Run> runs = forbidden.get();
    verify("forbidden", runs, runs.size());
  }

  @Test
  void closedClient() throws Exception {
    try (Nodes.Client client = nodes.client("closed")) {
      Fault fault = new Fault(Fault.Kind.CLOSED, plain, client, nodes);
      fault.begin(client.store::close);
      List<Run> runs = fault.end(() -> {});
      verify("closed", runs, runs.size());
    }
  }

  @Test
  @Timeout(120)
  void waitsEndWithTheClient() throws Exception {
    Nodes.Client client = nodes.client("waits");
    Replica replica = client.store.replica(Selector.prefix("counter/none/")).start();
    LiveConfig<String> config =
        client.store.config(Keys.config("none"), ConfigDocument::text).start();
    Informer informer = client.store.informer().select(Run.COUNTER, "none/").start();
    replica.awaitReady(Run.FOREVER);
    client.close();

    assertThat(replica.awaitChange(replica.view(), Run.FOREVER)).isEmpty();
    assertThatThrownBy(() -> config.awaitReady(Run.FOREVER)).hasMessageContaining("closed");
    assertThatThrownBy(() -> await(informer.atLeast(Long.MAX_VALUE)))
        .hasMessageContaining("closed");
    Outbox late = client.store.outbox();
    assertThatThrownBy(() -> await(late.put(Keys.json("counter/late"), "1", Expect.anything())))
        .hasMessageContaining("closed");
  }

  /** Repeats the calls of the first runs, whose client is closed by now. */
  @Test
  @Timeout(60)
  void localMethodsOfAClosedClientReturnOrSayWhyNot() {
    List<Spy.Call> local =
        calls(plain).values().stream().filter(call -> !Fault.needsStore(call.method())).toList();
    for (Spy.Call call : local) {
      try {
        call.complete();
      } catch (Exception e) {
        assertThat(e)
            .as(call.signature())
            .isInstanceOfAny(
                SteleException.class,
                IllegalStateException.class,
                IllegalMonitorStateException.class,
                CancellationException.class,
                UnsupportedOperationException.class);
      }
    }
    verify("closed, local", List.of(), local.size());
  }

  @Test
  @Order(Integer.MAX_VALUE)
  @Timeout(600)
  void outageLongerThanAnyTtl() throws Exception {
    List<Run> runs = outage.get();
    verify("outage", runs, runs.size());
  }

  private static List<Method> rows(Predicate<Run> applies) {
    return plain.stream().filter(applies).map(run -> run.row).toList();
  }

  private static List<Run> run(String identity, List<Method> rows, Column column) throws Exception {
    try (Nodes.Client client = nodes.client(identity)) {
      return run(client, rows, column);
    }
  }

  private static List<Run> run(Nodes.Client client, List<Method> rows, Column column)
      throws Exception {
    List<Run> runs = new ArrayList<>();
    rows.forEach(row -> runs.add(new Run(row, column, client, nodes)));
    runs.forEach(Run::start);
    Run.awaitStep(runs, run -> run.ended);
    return runs;
  }

  private static Map<String, Spy.Call> calls(List<Run> runs) {
    Map<String, Spy.Call> calls = new TreeMap<>();
    runs.forEach(run -> calls.putAll(run.calls));
    return calls;
  }

  private static long requests(List<Run> runs) {
    return calls(runs).values().stream().filter(call -> Fault.needsStore(call.method())).count();
  }

  private static void verify(String column, List<Run> runs, long cells) {
    System.out.println("contract column " + column + ": " + cells + " cells");
    assertThat(runs.stream().flatMap(run -> run.violations.stream()).distinct()).isEmpty();
  }
}
