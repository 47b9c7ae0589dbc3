// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SecretsTest {
  private static final String BODY = "Q7MZ3K9XW2PLV8RT5NCD4HJ6FSA0YEGU";
  private static final String PEM =
      "-----BEGIN PRIVATE KEY-----\n" + BODY + "\n" + BODY + "\n-----END PRIVATE KEY-----";
  private static final List<String> SECRETS =
      List.of(
          "# public key: age1x\nAGE-SECRET-KEY-1" + BODY,
          PEM,
          "stele_" + BODY + "-_abcdefghi",
          "eyJhbGciOiJFUzI1NiJ9.e30." + BODY,
          "https://root:" + BODY + "@127.0.0.1:1");

  @TempDir private Path directory;

  private String errorOf(Map<String, String> environment, String... arguments) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(all, true, StandardCharsets.UTF_8);
    Terminal terminal =
        new Terminal(
            out,
            out,
            InputStream.nullInputStream(),
            environment,
            directory,
            false,
            Terminal.system().stores());
    assertThat(Cli.run(terminal, arguments)).isNotZero();
    return all.toString(StandardCharsets.UTF_8);
  }

  @Test
  void secretAtTheWrongOptionIsNotPrinted() {
    for (String secret : SECRETS.subList(0, 4)) {
      for (String command :
          List.of(
              "snapshot verify",
              "get a/b --ca",
              "get a/b --timeout",
              "get a/b -o json --nonsense",
              "server --config")) {
        String[] arguments =
            Stream.concat(Stream.of(command.split(" ")), Stream.of(secret)).toArray(String[]::new);
        assertThat(errorOf(Map.of(), arguments)).as(command).doesNotContain(BODY);
      }
    }
    assertThat(errorOf(Map.of(), ("cert show x " + PEM).split("\\s"))).doesNotContain(BODY);
  }

  @Test
  void passwordIsKnownByItsOptionOrVariable() {
    for (String options :
        List.of("--password hunter2", "--password=hunter2", "--user a --password-file hunter2")) {
      assertThat(errorOf(Map.of(), ("etcd import x --from 127.0.0.1:1 " + options).split(" ")))
          .contains("[redacted]")
          .doesNotContain("hunter2");
    }
    assertThat(errorOf(Map.of("STELE_CLUSTER_SECRET", "hunter2"), "server", "--config", "hunter2"))
        .doesNotContain("hunter2");
  }

  @Test
  void logLinesLoseOnlyTheirSecrets() {
    for (String secret : SECRETS) {
      for (String lineBreak : List.of("\n", " | ", "\\n")) {
        assertThat(
                Secrets.redact(
                    "{\"why\":\"" + secret.replace("\n", lineBreak) + "\",\"node\":\"n0\"}"))
            .doesNotContain(BODY)
            .endsWith("\",\"node\":\"n0\"}");
      }
    }
    String ordinary =
        "stele_raft_log_segment_load_latency_seconds_bucket_total spiffe://a/client/b https://h:1/x@y";
    assertThat(Secrets.redact(ordinary)).isEqualTo(ordinary);
  }
}
