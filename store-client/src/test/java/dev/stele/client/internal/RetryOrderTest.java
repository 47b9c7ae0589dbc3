// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.ChannelFactory;
import dev.stele.client.internal.transport.DiscoveredNodes;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.RetryPolicy;
import dev.stele.client.internal.transport.RetryPolicy.Rules;
import dev.stele.client.internal.transport.Route;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The order in which requests, renewals and watches try the endpoints during an outage. */
final class RetryOrderTest {
  private static final List<String> NODES = List.of("a:1", "b:1", "c:1", "d:1", "e:1");

  private final FakeScheduler time = new FakeScheduler();

  enum Fault {
    NO_LEADER(1),
    REFUSED(1),
    CONNECT_TIMEOUT(1_000),
    SILENT(5_000);

    private final int millis;

    Fault(int millis) {
      this.millis = millis;
    }
  }

  @ParameterizedTest
  @EnumSource
  void triesEveryConfiguredNodeBeforeItRepeatsOne(Fault atLeader) {
    for (Rules rules : List.of(Rules.urgent(Route.LEADER), Rules.watch(null, 0))) {
      for (String leader : NODES) {
        for (Fault atOthers : Fault.values()) {
          Endpoints endpoints = endpoints(NODES);
          endpoints.hint(leader);
          assertThat(attempts(endpoints, rules, 5, it -> it.equals(leader) ? atLeader : atOthers))
              .as("%s, leader %s, %s", rules, leader, atOthers)
              .containsExactlyInAnyOrderElementsOf(NODES);
        }
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void returnsToAProxyAfterEachUnreachableDiscoveredNode(Fault atProxy) {
    List<String> tried =
        attempts(
            endpoints(List.of("proxy:1")),
            Rules.urgent(Route.LEADER),
            10,
            it -> NODES.contains(it) ? Fault.CONNECT_TIMEOUT : atProxy);
    assertThat(tried).isEqualTo(NODES.stream().flatMap(it -> Stream.of("proxy:1", it)).toList());
  }

  @Test
  void staysWithDiscoveredNodesThatRespond() {
    List<String> tried =
        attempts(
            endpoints(List.of("a:1")),
            Rules.urgent(Route.LEADER),
            5,
            it -> it.equals("a:1") ? Fault.SILENT : Fault.NO_LEADER);
    assertThat(tried).isEqualTo(NODES);
  }

  @Test
  void goesStraightToALeaderOfANewTerm() {
    Endpoints endpoints = endpoints(NODES);
    Function<String, Fault> faults =
        it -> {
          if (it.equals("d:1")) {
            endpoints.observe(endpoints.at("b:1"), FakeCluster.header("b:1", "b:1", 2, 10));
          }
          return Fault.NO_LEADER;
        };
    assertThat(attempts(endpoints, Rules.urgent(Route.LEADER), 5, faults)).endsWith("d:1", "b:1");
  }

  private Endpoints endpoints(List<String> configured) {
    DiscoveredNodes nodes = new DiscoveredNodes(true);
    nodes.learn(NODES);
    ChannelFactory none =
        endpoint -> {
          throw new AssertionError("the policy opens no connection");
        };
    return new Endpoints(configured, nodes, none, time);
  }

  private List<String> attempts(
      Endpoints endpoints, Rules rules, int count, Function<String, Fault> faults) {
    RetryPolicy policy = new RetryPolicy(endpoints, time, rules);
    List<String> tried = new ArrayList<>();
    while (tried.size() < count) {
      EndpointConnection endpoint = policy.next(time.nanoTime());
      tried.add(endpoint.address());
      Fault fault = faults.apply(endpoint.address());
      time.advance(Duration.ofMillis(fault.millis));
      boolean responded = fault == Fault.NO_LEADER;
      UnavailableException cause =
          new UnavailableException(
              responded ? Reason.NOT_LEADER : Reason.NO_QUORUM, fault.name(), null, null);
      policy.failed(endpoint, new CallFailure(cause, true, !responded, "", 0), time.nanoTime());
    }
    return tried;
  }
}
