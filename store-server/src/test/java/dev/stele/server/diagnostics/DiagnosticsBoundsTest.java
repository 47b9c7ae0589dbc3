// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.ClientsResponse;
import dev.stele.proto.v1.ConnectedClient;
import dev.stele.proto.v1.DumpFile;
import dev.stele.server.common.SingleFlight;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class DiagnosticsBoundsTest {
  @Test
  void onlyTheBusiestClientsAreListed() {
    ClientTable table = new ClientTable();
    for (int i = 0; i < 2 * ClientTable.LISTED_MAX; i++) {
      table.add(
          ConnectedClient.newBuilder()
              .setHost("h" + i / 2)
              .setConnections(1)
              .setCallsPerMinute(i)
              .build());
    }
    assertThat(table.mergedWith(List.of()).getOmitted()).isZero();
    ClientsResponse other =
        ClientsResponse.newBuilder()
            .setOmitted(5)
            .addClients(ConnectedClient.newBuilder().setNode("n1"))
            .build();
    ClientsResponse merged = table.mergedWith(List.of(other)).build();
    assertThat(merged.getClientsList())
        .hasSize(ClientTable.LISTED_MAX)
        .allMatch(client -> client.getConnections() == 2);
    assertThat(merged.getClients(0).getCallsPerMinute()).isEqualTo(198 + 199);
    assertThat(merged.getOmitted()).isEqualTo(6);
  }

  @Test
  void longFileIsTruncatedWithANotice() {
    String longest = "x".repeat(NodeDump.FILE_MAX_CHARS);
    assertThat(NodeDump.file("f", longest).getProblem()).isEmpty();
    DumpFile cut = NodeDump.file("f", longest + "x");
    assertThat(cut.getText()).hasSize(NodeDump.FILE_MAX_CHARS);
    assertThat(cut.getProblem()).startsWith("truncated");
  }

  @Test
  void concurrentCallersShareARunButNotItsOldResult() {
    List<CompletableFuture<String>> runs = new ArrayList<>();
    SingleFlight<String> flight =
        new SingleFlight<>(() -> {
          runs.add(new CompletableFuture<>());
          return runs.get(runs.size() - 1);
        });
    List<CompletableFuture<String>> callers = List.of(flight.get(), flight.get());
    runs.get(0).completeExceptionally(new IllegalStateException());
    assertThat(callers).allMatch(CompletableFuture::isCompletedExceptionally);
    assertThat(flight.get()).isNotDone();
    assertThat(runs).hasSize(2);
  }
}
