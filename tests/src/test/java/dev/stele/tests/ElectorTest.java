// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.Calls;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Elector;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.LeaderInfo;
import dev.stele.client.controller.LeaderWatch;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Term;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Electors and controllers on real threads: terms follow one another, and closing leaves nothing.
 */
@Tag("integration")
final class ElectorTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final FactKind<String> RUNNING = Kinds.json("running");

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  @AutoClose private final StoreClient client = PatientClient.connect(STORE.endpoints());
  @AutoClose private final StoreClient other = PatientClient.connect(STORE.endpoints());
  private final BlockingQueue<Term> terms = new LinkedBlockingQueue<>();

  private Term nextTerm() throws InterruptedException {
    Term term = terms.poll(30, TimeUnit.SECONDS);
    assertThat(term).isNotNull();
    return term;
  }

  @Test
  void anyClientReadsAndFollowsTheLeader() throws Exception {
    BlockingQueue<Optional<LeaderInfo>> seen = new LinkedBlockingQueue<>();
    try (LeaderWatch watch = other.watchLeader("search", seen::add)) {
      assertThat(seen.poll(30, TimeUnit.SECONDS)).isEmpty();
      client.leases().grant("search-2", LeaseOptions.ttl(TIMEOUT)).join();
      assertThat(other.leader("search-2").join().orElseThrow().address()).isEmpty();
      for (String address : List.of("a:80", "é".repeat(512))) {
        try (Elector elector =
            client
                .elector("search")
                .address(address)
                .start(term -> new CountDownLatch(1).await())) {
          LeaderInfo leader = seen.poll(30, TimeUnit.SECONDS).orElseThrow();
          assertThat(leader.address()).contains(address);
          await().atMost(TIMEOUT).until(() -> elector.status().token().orElse(0) == leader.token());
          assertThat(other.leader("search").join()).contains(leader).isEqualTo(watch.leader());
        }
        assertThat(seen.poll(30, TimeUnit.SECONDS)).isEmpty();
        assertThat(other.leader("search").join()).isEmpty();
      }
    }
    for (String invalid : List.of("", "a".repeat(1025), "\ud800")) {
      assertThatThrownBy(() -> client.elector("search").address(invalid))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void anUnreachableStoreIsNotReportedAsNoLeader() throws Exception {
    client.leases().grant("mail", LeaseOptions.ttl(Duration.ofHours(1)).holder("m1")).join();
    BlockingQueue<Optional<LeaderInfo>> seen = new LinkedBlockingQueue<>();
    ClientLink link = STORE.link("follower");
    link.cut();
    try (StoreClient follower = StoreClient.connect(link.endpoints());
        LeaderWatch watch = follower.watchLeader("mail", seen::add)) {
      assertThatThrownBy(watch::leader).isInstanceOf(UnavailableException.class);
      link.heal();
      assertThat(seen.poll(30, TimeUnit.SECONDS).orElseThrow().holder()).isEqualTo("m1");
    }
  }

  @Test
  void nextTermWaitsForWorkThatIgnoresLeaseLoss() throws Exception {
    CountDownLatch returns = new CountDownLatch(1);
    try (Elector elector =
        client
            .elector("controllers/billing")
            .start(term -> {
              terms.add(term);
              awaitUninterruptibly(returns);
            })) {
      Term first = nextTerm();
      other.leases().release(first.lease().ref()).join();
      await().atMost(TIMEOUT).until(() -> elector.status().state() == ElectorState.ENDING);
      assertThatThrownBy(() -> Calls.await(write(first))).isInstanceOf(FencedException.class);
      assertThat(terms).isEmpty();
      returns.countDown();
      assertThat(nextTerm().lease().token()).isGreaterThan(first.lease().token());
    }
  }

  private static CompletableFuture<?> write(Term term) {
    return term.facts().put(Keys.desired("web"), DesiredState.replicas(1), Expect.absent());
  }

  private static void awaitUninterruptibly(CountDownLatch latch) {
    boolean interrupted = false;
    while (true) {
      try {
        latch.await();
        break;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void aLeaderThatThrowsLeadsAgain() throws Exception {
    try (Elector elector =
        client
            .elector("controllers/billing")
            .start(term -> {
              terms.add(term);
              throw new StackOverflowError("too deep");
            })) {
      nextTerm();
      var pausing =
          await().atMost(TIMEOUT).until(elector::status, it -> it.state() == ElectorState.PAUSING);
      assertThat(pausing.trouble().orElseThrow()).contains("too deep");
      nextTerm();
    }
  }

  @Test
  void closingInterruptsTheLeaderAndGivesTheLeaseUp() throws Exception {
    Elector elector =
        client
            .elector("controllers/billing")
            .start(term -> {
              terms.add(term);
              new CountDownLatch(1).await();
            });
    nextTerm();
    elector.close();
    await().atMost(TIMEOUT).until(() -> other.leases().get("controllers/billing").join().isEmpty());
    assertThat(elector.status().state()).isEqualTo(ElectorState.CLOSED);
  }

  @Test
  void controllerReconcilesAndLeaksNoThread() {
    other.facts().declare(RUNNING, KindPolicy.json()).join();
    other.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
    Controller controller =
        client
            .controller("web")
            .of(Kinds.DESIRED, "prod/")
            .owns(RUNNING, "prod/")
            .start(pass -> {
              DesiredState wanted = pass.fact().orElseThrow().body();
              pass.put(FactKey.of(RUNNING, pass.key().name()), String.valueOf(wanted.replicas()));
              return Next.done();
            });
    awaitRunning("3");
    other.facts().put(Keys.desired("prod/web"), DesiredState.replicas(5)).join();
    awaitRunning("5");
    assertThat(controller.status().election().state()).isEqualTo(ElectorState.LEADING);
    assertThat(controller.status().failing()).isEmpty();
    controller.close();
    assertThat(controller.status().election().state()).isEqualTo(ElectorState.CLOSED);
    assertThat(controller.status().running()).isZero();
  }

  private void awaitRunning(String replicas) {
    FactKey<String> key = FactKey.of(RUNNING, "prod/web");
    await()
        .atMost(TIMEOUT)
        .until(() ->
            other.facts().get(key).join().fact().map(Fact::body).equals(Optional.of(replicas)));
  }
}
