// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.BenchCommand;
import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.output.Json;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

final class BenchCompareCommandTest {
  @TempDir private Path folder;
  private final CliRun cli = new CliRun(BenchCommand::commands);

  /** Without variables no contender finds what it needs. */
  private Result compare(String... more) {
    List<String> args =
        new ArrayList<>(List.of("bench", "compare", "--quick", "--contenders", "stele,etcd"));
    args.addAll(List.of(more));
    return cli.in(folder).run(args.toArray(String[]::new));
  }

  @Test
  void exitsWithThreeAndReportsWhyIfNothingIsMeasured() throws IOException {
    Result result = compare("--only", "put-64,put-512", "--out", "here");
    assertThat(result.code()).isEqualTo(3);
    assertThat(result.out())
        .contains("etcd was skipped: no etcd on the PATH")
        .contains("stele was skipped: STELE_LAUNCHER");
    assertThat(result.err()).contains("stele: etcd: skipped: no etcd on the PATH");
    assertThat(Files.readString(folder.resolve("here/report.md")))
        .contains("`stele bench compare --quick --contenders stele,etcd --only")
        .contains("| put, 512 clients | ops/s | not measured | not measured |");
    assertThat(folder.resolve("here/results.csv")).isNotEmptyFile();
    assertThat(folder.resolve("here/data")).doesNotExist();
  }

  @Test
  void tlsContendersRunOnlyWhenNamed() {
    assertThat(compare().out()).doesNotContain("(TLS)");
    assertThat(compare("--contenders", "stele-tls,stele-permissions,etcd-tls").out())
        .contains("stele (TLS) was skipped", "stele (permissions) was skipped")
        .contains("etcd (TLS) was skipped");
  }

  @Test
  void removedContendersAreAcceptedAndSkipped() {
    assertThat(compare("--contenders", "zookeeper,ratis-without-a-store,grpc-echo").out())
        .contains("zookeeper was skipped: it is no longer", "grpc echo was skipped");
  }

  @Test
  void jsonOutputIsOneDocument() throws IOException {
    Result result = compare("-o", "json");
    assertThat(result.code()).isEqualTo(3);
    JsonNode document = Json.read(result.out());
    assertThat(document.get("contenders").get(1).get("missing").asString())
        .startsWith("no etcd on the PATH");
    assertThat(document.get("directory").asString())
        .startsWith(folder.resolve("bench-results") + File.separator);
  }

  @Test
  void rejectsOutOfRangeOrUnknownOptions() {
    cli.in(folder);
    Map<String, List<String>> wrong =
        Map.of(
            "unknown row 'put-7'",
            List.of("--only", "put-64,put-7"),
            "unknown system 'consul'; the systems are stele, stele-one-rpc-a-call",
            List.of("--contenders", "consul"),
            "rounds must be between 1 and 20, but is 21",
            List.of("--rounds", "21"),
            "restart-keys must be between 1 and 1000000, but is 1000001",
            List.of("--restart-keys", "1000001"),
            "warmup-seconds must be between 1 and 3600, but is 0",
            List.of("--warmup-seconds", "0"),
            "is not a built checkout",
            List.of("--baseline", "nowhere"),
            "has no generated results",
            List.of("--page", "none.md"),
            "port must be between 1024 and 30000, but is 80",
            List.of("--port", "80"));
    wrong.forEach((message, args) -> {
      Result result =
          cli.run(
              Stream.concat(Stream.of("bench", "compare"), args.stream()).toArray(String[]::new));
      assertThat(result.code()).as(message).isEqualTo(2);
      assertThat(result.err()).contains(message);
    });
    assertThat(folder).isEmptyDirectory();
  }
}
