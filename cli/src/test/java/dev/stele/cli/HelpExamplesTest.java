// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.cli.output.Results;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.testing.FreePorts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/**
 * Runs every example of every {@code --help} in bash, against a secured node. There, {@code stele}
 * calls back into this JVM. {@code help-examples.sh} has what each example needs, or why it cannot
 * run.
 */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class HelpExamplesTest {
  private static final Path SCRIPT =
      Manual.ROOT.resolve("cli/src/test/resources/dev/stele/cli/help-examples.sh");
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);

  /** An indented line that calls stele, with its here-document or continuation lines. */
  private static final Pattern EXAMPLE =
      Pattern.compile("(?m)^  (?:\\S.*[ (])?stele (?:.*<<'END'(?s:.*?)^  END|(?:.*\\\\\\n)*.*)");

  private static final Pattern EVERYDAY =
      Pattern.compile(
          "stele (put|get|list|patch|edit|delete|watch|history|txn|export|import|diff|revert|kind) ");

  @TempDir private Path directory;
  private StoreServer node;
  private int port;

  @AfterEach
  void stop() {
    if (node != null) {
      node.close();
    }
  }

  private void start() throws Exception {
    Process tools = new ProcessBuilder("bash", "-c", "hash jq age-keygen").start();
    assumeTrue(tools.waitFor() == 0, "jq or age-keygen is not on the PATH");
    port = FreePorts.findRow(7);
    bash("files", "");
    Path config = directory.resolve("files/server.yaml");
    node = StoreServer.start(ConfigLoader.load(ConfigSources.none().withFile(config)).config());
    assertThat(node.awaitReady(MAX_WAIT)).isTrue();
    bash("facts", "");
  }

  private static Stream<String> examples() {
    return commands(Cli.commands(Terminal.system()))
        .map(command -> command.getCommandSpec().usageMessage())
        .flatMap(help -> Stream.of(help.description(), help.footer()))
        .map(lines -> String.join("\n", lines).replace("%n", "\n").replace("%%", "%"))
        .flatMap(text -> EXAMPLE.matcher(text).results())
        .map(example -> example.group().stripIndent())
        .distinct();
  }

  private static Stream<CommandLine> commands(CommandLine command) {
    return Stream.concat(
        Stream.of(command),
        command.getSubcommands().values().stream().flatMap(HelpExamplesTest::commands));
  }

  @Test
  void findsTheExamplesOfEveryForm() {
    assertThat(examples())
        .hasSizeGreaterThan(150)
        .contains("source <(stele completion bash)")
        .anyMatch(example -> example.endsWith("}\nEND"))
        .anyMatch(example -> example.contains("\\\n"));
  }

  @TestFactory
  Stream<DynamicTest> everydayCommands() throws Exception {
    return run("here", examples().filter(EVERYDAY.asPredicate()));
  }

  /** Only checks the syntax of those that need a process or cannot run. */
  @Tag("long")
  @TestFactory
  Stream<DynamicTest> allCommands() throws Exception {
    return run("here", examples());
  }

  @Tag("long")
  @TestFactory
  Stream<DynamicTest> commandsThatNeedAProcess() throws Exception {
    return run("processes", examples());
  }

  private Stream<DynamicTest> run(String mode, Stream<String> examples) throws Exception {
    start();
    return DynamicTest.stream(examples, example -> example, example -> bash(mode, example));
  }

  private void bash(String mode, String example) throws Exception {
    Path log = directory.resolve("log");
    ProcessBuilder builder =
        new ProcessBuilder("bash", SCRIPT.toString(), mode, example)
            .directory(directory.toFile())
            .redirectError(log.toFile());
    Map<String, String> environment = builder.environment();
    environment.keySet().retainAll(List.of("PATH"));
    environment.put("PORT", Integer.toString(port));
    environment.put("JAVA_HOME", System.getProperty("java.home"));
    environment.put("CLASSPATH", System.getProperty("java.class.path"));
    Process bash = builder.start();
    try (BufferedReader calls = bash.inputReader(UTF_8);
        Writer codes = bash.outputWriter(UTF_8)) {
      for (String call = calls.readLine(); call != null; call = calls.readLine()) {
        codes.append(serve(Path.of(call)) + "\n").flush();
      }
      int code = bash.waitFor();
      String output = new String(Files.readAllBytes(log), UTF_8);
      assertThat(code).as("%s%n%s(see %s)", example, output, SCRIPT.getFileName()).isZero();
      output.lines().filter(line -> line.startsWith("not run")).forEach(System.out::println);
    } finally {
      bash.descendants().forEach(ProcessHandle::destroyForcibly);
      bash.destroyForcibly();
    }
  }

  /** Runs the command whose arguments, environment and streams are files in {@code call}. */
  private static int serve(Path call) throws IOException {
    String[] args = words(call.resolve("args")).toArray(String[]::new);
    Map<String, String> environment =
        words(call.resolve("env"))
            .map(variable -> variable.split("=", 2))
            .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    try (PrintStream out = Results.to(Files.newOutputStream(call.resolve("out")), () -> false);
        PrintStream err = new PrintStream(call.resolve("err").toFile(), UTF_8);
        InputStream in = Files.newInputStream(call.resolve("in"))) {
      Path where = Path.of(environment.get("PWD"));
      Terminal terminal = new Terminal(out, err, in, environment, where, false, new Patient());
      if (environment.containsKey("SYNTAX_ONLY")) {
        CommandRunner.equip(terminal, Cli.selectable(args)).parseArgs(args);
        return ExitCode.OK;
      }
      return Cli.run(terminal, args);
    }
  }

  private static Stream<String> words(Path file) throws IOException {
    return Pattern.compile("\0").splitAsStream(Files.readString(file));
  }

  /** The default timeout is too short for a starved machine. */
  private static final class Patient implements Terminal.Connector {
    @Override
    public StoreClient open(String endpoints, Duration timeout) {
      throw new AssertionError("the test's node needs TLS: " + endpoints);
    }

    @Override
    public StoreClient open(String endpoints, ClientFiles tls, Duration timeout) {
      return Terminal.Connector.super.open(endpoints, tls, MAX_WAIT);
    }
  }
}
