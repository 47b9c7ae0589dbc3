// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.cli.Cli;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Exchanges backups with the real {@code age}. */
@Tag("integration")
final class EncryptedBackupTest {
  private static final int FACTS = 200;

  @TempDir private static Path directory;
  private static LocalCluster cluster;
  private static String recipient;

  @BeforeAll
  static void saveAnEncryptedBackup() throws Exception {
    assumeTrue(Files.isExecutable(Path.of("/usr/bin/age")), "needs age");
    for (String name : List.of("own", "second", "wrong")) {
      tool("age-keygen -o " + name + ".key");
    }
    recipient = tool("age-keygen -y own.key");
    cluster = LocalCluster.start(1);
    succeeds("kind set blob --type bytes");
    try (StoreClient client = connect(Duration.ofMinutes(1))) {
      Random random = new Random(1);
      List<CompletableFuture<?>> puts = new ArrayList<>();
      for (int i = 0; i < FACTS; i++) {
        byte[] body = new byte[2_000];
        random.nextBytes(body);
        puts.add(client.facts().raw().put(Keys.raw("blob/k" + i), body, PutOptions.none()));
      }
      puts.forEach(CompletableFuture::join);
    }
    succeeds(
        "snapshot save backup.age --recipient "
            + recipient
            + " --recipient "
            + tool("age-keygen -y second.key"));
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  private static StoreClient connect(Duration timeout) {
    return StoreClient.builder()
        .endpoints(cluster.endpoints().get(0))
        .requestTimeout(timeout)
        .build();
  }

  private static String tool(String line) throws Exception {
    Process process =
        new ProcessBuilder(line.split(" ", -1))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output.strip();
  }

  private static Result stele(String line) {
    return stele(line, timeout -> connect(Duration.ofMinutes(1)));
  }

  private static Result stele(String line, Function<Duration, StoreClient> clients) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            new PrintStream(out, true, StandardCharsets.UTF_8),
            new PrintStream(err, true, StandardCharsets.UTF_8),
            InputStream.nullInputStream(),
            Map.of(),
            directory,
            false,
            (endpoints, timeout) -> clients.apply(timeout));
    int code = Cli.run(terminal, line.split(" ", -1));
    return new Result(
        code, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
  }

  private static String succeeds(String line) {
    Result result = stele(line);
    assertThat(result.code()).as(result.err()).isZero();
    return result.out();
  }

  @Test
  void ageDecryptsOurBackupAndWeRestoreItsFiles() throws Exception {
    tool("age -d -i second.key -o plain backup.age");
    assertThat(succeeds("snapshot verify plain")).endsWith("sound\n");
    String state = restoredState("plain");
    assertThat(restoredState("backup.age")).isEqualTo(state);

    String other = tool("age-keygen -y second.key");
    tool("age -r " + other + " -r " + recipient + " -o theirs.age plain");
    assertThat(restoredState("theirs.age")).isEqualTo(state);
    tool("age --armor -r " + recipient + " -o theirs.pem plain");
    assertThat(restoredState("theirs.pem")).isEqualTo(state);
  }

  private static String restoredState(String file) throws IOException {
    String out =
        succeeds("snapshot restore " + file + " --identity own.key -o json --data data-" + file);
    assertThat(Json.read(out).get("facts").asInt()).isGreaterThanOrEqualTo(FACTS);
    return Json.read(out).get("hash").asString();
  }

  @ParameterizedTest
  @CsvSource({
    "backup.age, is encrypted with age",
    "backup.age --identity wrong.key, wrong identity",
    "backup.age --identity missing.key, cannot read",
    "backup.age --identity backup.age, line 1 is not an X25519 secret key",
    "cut.age --identity own.key, is truncated"
  })
  void aFailureNamesItsCauseAndLeavesNothingBehind(String arguments, String cause)
      throws IOException {
    byte[] whole = Files.readAllBytes(directory.resolve("backup.age"));
    Files.write(directory.resolve("cut.age"), Arrays.copyOf(whole, whole.length - 1));
    for (String command : List.of("verify ", "restore --data none ")) {
      Result result = stele("snapshot " + command + arguments);
      assertThat(result.code()).isNotZero();
      assertThat(result.out() + result.err()).contains(cause);
      assertThat(result.err().contains("Use another snapshot"))
          .isEqualTo(command.startsWith("restore") && arguments.startsWith("cut"));
    }
    assertThat(directory.resolve("none")).doesNotExist();
  }

  @Test
  void anInvalidRecipientWritesNothing() {
    for (String command : List.of("save none", "publish none --once")) {
      Result result = stele("snapshot " + command + " --recipient " + recipient + "q");
      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err()).contains("--recipient", "not an X25519 public key");
      assertThat(directory.resolve("none")).doesNotExist();
    }
  }

  @Test
  void aReplicaStartsFromAnEncryptedPlaceWithoutAStore() throws Exception {
    Path place = directory.resolve("place");
    succeeds("snapshot publish place --once --recipient " + recipient);
    tool(
        "age -d -i own.key -o published place/"
            + Files.readString(place.resolve("latest")).strip());
    // The timeout also bounds decrypting and loading the snapshot.

    Result result =
        stele(
            "replica run --once --timeout 10s --selector blob/ --to-file out.json --identity own.key --from "
                + place,
            timeout ->
                StoreClient.builder()
                    .endpoints("127.0.0.1:" + FreePorts.findRow(1))
                    .requestTimeout(timeout)
                    .build());
    assertThat(result.out()).as(result.err()).contains(FACTS + " facts");
  }
}
