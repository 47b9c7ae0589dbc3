// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.CliRun;
import dev.stele.server.boot.DataDirectory;
import dev.stele.server.common.RejoinRequest;
import dev.stele.server.common.RejoinRequest.State;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Requests that no node accepts. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class RejoinCommandTest {
  @TempDir Path data;

  @ParameterizedTest
  @CsvSource({"removed, stele cluster add", "relay, empty node.data-dir"})
  void aDirectoryThatCannotRejoinIsRefused(String belonging, String advice) throws IOException {
    open().close();
    Path marker = data.resolve("node.json");
    Files.writeString(marker, Files.readString(marker).replace("undecided", belonging));

    CliRun.Result result = rejoin();

    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains(belonging, advice);
    assertThat(data.resolve("REJOIN")).doesNotExist();
  }

  @Test
  void aRequestThatARunningNodeIgnoresIsWithdrawn() {
    try (DataDirectory paused = open()) {
      CliRun.Result result = rejoin();

      assertThat(result.code()).isEqualTo(3);
      assertThat(result.err()).contains("withdrawn");
      assertThat(paused.notes().resolve("REJOIN")).doesNotExist();
    }
  }

  @Test
  void aRequestThatAnotherCommandWithdrawsIsNoSuccess() throws IOException {
    try (DataDirectory paused = open()) {
      Files.createDirectory(data.resolve("set-aside-earlier"));
      RejoinRequest request = new RejoinRequest(paused.notes());
      CompletableFuture<CliRun.Result> command = CompletableFuture.supplyAsync(this::rejoin);
      await().until(() -> request.state() == State.WAITING);

      request.withdraw();

      assertThat(command.join().code()).isEqualTo(3);
      assertThat(command.join().err()).contains("another command");
    }
  }

  @Test
  void aRepeatedCommandDoesNotWithdrawAnAcceptedRequest() throws IOException {
    try (DataDirectory paused = open()) {
      RejoinRequest request = new RejoinRequest(paused.notes());
      request.make();
      assertThat(request.accept()).isTrue();

      CompletableFuture<CliRun.Result> command = CompletableFuture.supplyAsync(this::rejoin);

      await().during(Duration.ofSeconds(3)).until(() -> request.state() == State.ACCEPTED);
      Path moved = Files.createDirectory(data.resolve("setting-aside"));
      Files.move(data.resolve("REJOIN"), moved.resolve("REJOIN"));
      assertThat(command.join().out()).contains("has set its data aside");
    }
  }

  @Test
  void aRequestWaitsForAStoppedNodeEvenIfItsMarkerIsDamaged() throws IOException {
    open().close();
    Files.writeString(data.resolve("node.json"), "{");

    assertThat(rejoin().code()).isZero();
    assertThat(data.resolve("REJOIN")).exists();
  }

  private DataDirectory open() {
    return DataDirectory.open(data, "stele", "n0");
  }

  private CliRun.Result rejoin() {
    return new CliRun().run("cluster", "rejoin", data.toString());
  }
}
