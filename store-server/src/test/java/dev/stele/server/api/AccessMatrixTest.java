// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.ReportMembersResponse;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.api.MethodTable.Needs;
import dev.stele.server.api.MethodTable.Row;
import dev.stele.server.api.RawCall.Heard;
import dev.stele.server.api.SecuredNode.Identity;
import dev.stele.server.transport.call.Rpc;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Calls each method as each sort of caller, in each mode and by both protocols, with requests that
 * succeed for whoever may make them. {@link MethodTable} says who may. {@link AccessRoutesTest}
 * compares followers, relays and the etcd listener with that.
 */
@Tag("integration")
final class AccessMatrixTest {
  private static final String SERVED = "served";
  private static final String FORBIDDEN = "FORBIDDEN";
  private static final String UNAUTHENTICATED = "UNAUTHENTICATED";
  private static final String NO_CONNECTION = "no connection";

  /** They get no further than the handshake. */
  private static final Set<Identity> WITHOUT_CONNECTION =
      Set.of(Identity.EXPIRED, Identity.FOREIGN);

  @TempDir private static Path folder;
  private static SecuredNode secured;
  private static MethodTable table;

  @BeforeAll
  static void start() throws Exception {
    secured = new SecuredNode(folder);
    table = new MethodTable(secured);
  }

  @AfterAll
  static void stop() throws Exception {
    secured.close();
    assertThat(secured.node.faults).isEmpty();
  }

  @Test
  void eachMethodThatIsServedHasARow() {
    assertThat(table.rows().stream().map(row -> row.method().getFullMethodName()).distinct())
        .containsExactlyInAnyOrderElementsOf(
            secured.node.server().rpcs().stream()
                .map(Rpc::method)
                .map(MethodDescriptor::getFullMethodName)
                .collect(Collectors.toSet()));
  }

  @ParameterizedTest
  @EnumSource
  void eachCallerGetsTheOutcomeInTheTable(Protocol protocol) {
    checkTable(protocol, "enforce");
  }

  @ParameterizedTest
  @ValueSource(strings = {"open", "observe"})
  void rulesAreNotEnforcedInOtherModes(String mode) {
    checkTable(Protocol.GRPC, mode);
  }

  @ParameterizedTest
  @ValueSource(strings = {"open", "observe"})
  void rulesAreNotEnforcedInOtherModesOverJson(String mode) {
    checkTable(Protocol.JSON, mode);
  }

  private static void checkTable(Protocol protocol, String mode) {
    secured.permit("mode", mode);
    List<String> wrong = new ArrayList<>();
    List<Row> rows = rows(protocol);
    for (Row row : rows) {
      allow(row.rules());
      for (Identity identity : Identity.values()) {
        // A handshake is slow, and fails before the method is known.
        if (WITHOUT_CONNECTION.contains(identity) && !row.equals(rows.get(0))) {
          continue;
        }
        String expected = expected(row.needs(), identity, mode.equals("enforce"));
        String outcome = outcome(row, identity, protocol);
        if (!outcome.equals(expected)) {
          wrong.add("%s by %s: %s, not %s".formatted(row, identity, outcome, expected));
        }
      }
    }
    assertThat(wrong).isEmpty();
  }

  private static List<Row> rows(Protocol protocol) {
    return table.rows().stream().filter(row -> protocol.has(row.method())).toList();
  }

  private static String expected(Needs needs, Identity identity, boolean enforced) {
    if (WITHOUT_CONNECTION.contains(identity)) {
      return NO_CONNECTION;
    }
    if (needs.served.contains(identity)) {
      return SERVED;
    }
    if (identity == Identity.EXPIRED_TOKEN) {
      return UNAUTHENTICATED;
    }
    if (identity == Identity.REMOVED_NODE) {
      return FORBIDDEN;
    }
    if (needs == Needs.TO_BE_A_RELAY) {
      return identity == Identity.NODE ? FORBIDDEN : UNAUTHENTICATED;
    }
    if (needs == Needs.TO_BE_A_NODE || needs == Needs.TO_HAVE_BEEN_A_NODE) {
      return UNAUTHENTICATED;
    }
    if (needs == Needs.TO_BE_AN_ADMIN_IN_EVERY_MODE) {
      return FORBIDDEN;
    }
    return enforced || identity == Identity.DENIED ? FORBIDDEN : SERVED;
  }

  @ParameterizedTest
  @EnumSource
  void noneOfTheRulesOfARowCanBeLeftOut(Protocol protocol) {
    secured.permit("mode", "enforce");
    List<String> wrong = new ArrayList<>();
    for (Row row : rows(protocol)) {
      for (String missing : row.rules()) {
        List<String> others = new ArrayList<>(row.rules());
        others.remove(missing);
        allow(others);
        String outcome = outcome(row, Identity.EXACT, protocol);
        if (!outcome.equals(FORBIDDEN)) {
          wrong.add("%s without '%s': %s".formatted(row, missing, outcome));
        }
      }
    }
    assertThat(wrong).isEmpty();
  }

  private static void allow(List<String> rules) {
    if (rules.isEmpty()) {
      secured.forget("role/exact");
    } else {
      secured.permit("role/exact", String.join("\n", rules));
    }
  }

  private static String outcome(Row row, Identity identity, Protocol protocol) {
    // Otherwise the timer would close denied connections later, possibly under this call.
    secured.node.server().revocations.sweep();
    // Enough for the limits of refusals and reports.
    secured.node.nanos.addAndGet(Duration.ofSeconds(2).toNanos());
    Heard heard =
        RawCall.listen(
            secured.channel(identity, protocol), row.method(), row.request().get().toByteArray());
    Status status = heard.status();
    if (status.getCode() == Status.Code.UNAVAILABLE && heard.reason().isEmpty()) {
      // An unexpected loss is reported with its cause.
      return WITHOUT_CONNECTION.contains(identity) ? NO_CONNECTION : status.toString();
    }
    if (String.valueOf(status.getDescription()).contains("does not know the operation ''")) {
      // EtcdPeer.Forward reached its handler. Each operation checks the client's rights itself.
      return SERVED;
    }
    if (!status.isOk()) {
      return heard.reason().equals(FORBIDDEN) || heard.reason().equals(UNAUTHENTICATED)
          ? heard.reason()
          : status.toString();
    }
    return outcome(
        (Message)
            row.method()
                .getResponseMarshaller()
                .parse(new ByteArrayInputStream(heard.messages().get(0))));
  }

  /** Some answers have refusals inside. */
  static String outcome(Message message) {
    String problem = "";
    if (message instanceof WatchResponse watch) {
      problem = watch.getRefused().getProblem().getReason();
    } else if (message instanceof AnswerBatch batch) {
      problem = batch.getAnswers(0).getRefused().getMessage();
    } else if (message instanceof KeepAliveResponse renewals) {
      problem = renewals.getRenewals(0).getLost();
    } else if (message instanceof ReportMembersResponse reports) {
      problem = reports.getOutcomes(0).getWritten() > 0 ? "" : reports.toString();
    }
    if (problem.isEmpty()) {
      return SERVED;
    }
    return problem.contains("may not") ? FORBIDDEN : problem;
  }
}
