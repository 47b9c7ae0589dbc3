// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ScriptedStore;
import dev.stele.client.ClusterStatus;
import dev.stele.client.Got;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

final class ContextCommandTest {
  private final CliRun cli = new CliRun();
  @TempDir private Path home;

  @BeforeEach
  void atHome() {
    cli.environment.put("HOME", home.toString());
  }

  @Test
  void commandsTalkToTheContextInUse() {
    assertThat(endpoints()).startsWith("127.0.0.1:7400,");
    ok("context", "add", "prod", "--endpoints", "a:1,b:2");
    assertThat(endpoints()).startsWith("127.0.0.1:7400,");
    assertThat(ok("context", "use", "prod")).isEqualTo("commands use context prod\n");
    assertThat(endpoints()).startsWith("a:1,b:2 ");
    ok("context", "use", "--none");
    assertThat(endpoints()).startsWith("127.0.0.1:7400,");
  }

  @Test
  void variablesWinOverTheContextInUseAndFlagsOverBoth() {
    ok("context", "add", "prod", "--endpoints", "a:1");
    ok("context", "add", "test", "--endpoints", "b:1");
    ok("context", "use", "prod");
    cli.environment.put("STELE_CONTEXT", "test");
    assertThat(endpoints()).startsWith("b:1 ");
    assertThat(endpoints("--context", "prod")).startsWith("a:1 ");
    assertThat(endpoints("--endpoints", "c:1")).startsWith("c:1 ");
    assertThat(ok("context", "use", "prod")).contains("but STELE_CONTEXT is set");
    cli.environment.remove("STELE_CONTEXT");
    cli.environment.put("STELE_ENDPOINTS", "d:1");
    assertThat(endpoints()).startsWith("d:1 ");
    assertThat(endpoints("--context", "prod")).startsWith("a:1 ");
    // Which of them was meant can't be told, and the wrong cluster would be changed.
    cli.environment.put("STELE_CONTEXT", "test");
    assertThat(refused("get", "a/b")).contains("STELE_CONTEXT", "STELE_ENDPOINTS", "unset one");
  }

  @Test
  void showsWhichClusterIsTargeted() {
    assertThat(ok("context", "list"))
        .isEqualTo(
            "commands connect to 127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420 (the default)\n");
    ok("context", "add", "test", "--endpoints", "b:1");
    ok("context", "add", "prod", "--endpoints", "a:1,b:2");
    ok("context", "use", "prod");
    assertThat(ok("context", "list"))
        .isEqualTo(
            """
            USED  CONTEXT  ENDPOINTS
            *     prod     a:1,b:2
                  test     b:1
            commands connect to a:1,b:2 (context prod, from 'stele context use')
            """);
    assertThat(ok("context", "list", "-o", "json"))
        .isEqualTo(
            "{\"contexts\":[{\"name\":\"prod\",\"endpoints\":\"a:1,b:2\"},"
                + "{\"name\":\"test\",\"endpoints\":\"b:1\"}],\"target\":{\"context\":\"prod\","
                + "\"endpoints\":\"a:1,b:2\",\"origin\":\"'stele context use'\"}}\n");
    assertThat(ok("context", "show")).startsWith("commands connect to a:1,b:2 (context prod");
    assertThat(ok("context", "show", "test")).isEqualTo("context test: b:1\n");
    cli.store.answer(new ClusterStatus(1, 1, List.of(), false, ScriptedStore.info(), List.of()));
    assertThat(ok("cluster", "status")).startsWith("context prod\ncluster c-1");
    cli.store.answer(new ClusterStatus(1, 1, List.of(), false, ScriptedStore.info(), List.of()));
    assertThat(ok("cluster", "status", "-o", "json")).endsWith(",\"context\":\"prod\"}\n");
  }

  @Test
  void anUnknownContextIsNamedWithTheNextStep() {
    assertThat(refused("get", "a/b", "--context", "prod"))
        .contains("--context: unknown context 'prod' (there are none yet)")
        .contains("add it with 'stele context add prod --endpoints HOST:PORT,…'");
    ok("context", "add", "test", "--endpoints", "b:1");
    assertThat(refused("context", "use", "prod")).contains("known: test");
    assertThat(refused("context", "remove", "prod")).contains("known: test");
    assertThat(refused("context", "add", "test", "--endpoints", "c:1")).contains("--replace");
    ok("context", "add", "test", "--endpoints", "c:1", "--replace");
    assertThat(refused("context", "add", "x", "--endpoints", "nowhere")).contains("host:port");
    assertThat(refused("context", "add", "a.b", "--endpoints", "c:1"))
        .contains("invalid context name");
    assertThat(refused("context", "use")).contains("--none");
  }

  @Test
  void aRemovedContextIsNoLongerInUse() {
    ok("context", "add", "prod", "--endpoints", "a:1");
    ok("context", "use", "prod");
    ok("context", "remove", "prod");
    assertThat(endpoints()).startsWith("127.0.0.1:7400,");
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs POSIX permissions")
  void fileIsOwnerOnlyAndKeepsUnknownFields() throws IOException {
    cli.environment.put("XDG_CONFIG_HOME", home.resolve("config").toString());
    ok("context", "add", "prod", "--endpoints", "a:1");
    Path file = home.resolve("config/stele/contexts");
    Files.writeString(file, Files.readString(file) + "prod.token = a = b\n");
    ok("context", "add", "test", "--endpoints", "b:1");
    assertThat(Files.readString(file)).contains("prod.token = a = b\n");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file.getParent())))
        .isEqualTo("rwx------");
    try (Stream<Path> files = Files.list(file.getParent())) {
      assertThat(files).containsExactlyInAnyOrder(file, file.resolveSibling(".contexts.lock"));
    }
    ok("context", "remove", "prod");
    assertThat(Files.readString(file)).doesNotContain("token");
  }

  @Test
  void corruptFileIsReportedButExplicitEndpointsWork() throws IOException {
    Path file = home.resolve(".config/stele/contexts");
    Files.createDirectories(file.getParent());
    Files.writeString(file, "# mine\nprod.endpoints = a:1\nwhat is this\n");
    assertThat(refused("get", "a/b")).contains(file.toString(), "line 3");
    assertThat(refused("context", "add", "x", "--endpoints", "b:1")).contains("line 3");
    assertThat(endpoints("--endpoints", "c:1")).startsWith("c:1 ");
    Files.writeString(file, "current = gone\n");
    assertThat(refused("get", "a/b")).contains(file.toString(), "unknown context 'gone'");
  }

  @Test
  void contextsNeedAHomeDirectory() {
    cli.environment.remove("HOME");
    assertThat(endpoints()).startsWith("127.0.0.1:7400,");
    assertThat(refused("context", "add", "x", "--endpoints", "b:1")).contains("HOME");
  }

  /** Where a command went. */
  private String endpoints(String... flags) {
    cli.store.answer(new Got<>(Optional.empty(), ScriptedStore.info()));
    String[] command =
        Stream.concat(Stream.of("get", "a/b"), Stream.of(flags)).toArray(String[]::new);
    assertThat(cli.run(command).err()).contains("a/b does not exist");
    return cli.store.opened.get(cli.store.opened.size() - 1);
  }

  private String ok(String... command) {
    Result result = cli.run(command);
    assertThat(result.err()).isEmpty();
    assertThat(result.code()).isZero();
    return result.out();
  }

  private String refused(String... command) {
    Result result = cli.run(command);
    assertThat(result.code()).isEqualTo(2);
    return result.err();
  }

  @Test
  void endpointsSelectAmongAContextsNodes() {
    ok("context", "add", "prod", "--endpoints", "a:1,b:2");

    assertThat(endpoints("--context", "prod", "--endpoints", "b:2")).startsWith("b:2 ");
    assertThat(refused("get", "a/b", "--context", "prod", "--endpoints", "b:2,c:3"))
        .contains("(a:1,b:2)", "--ca");
  }
}
