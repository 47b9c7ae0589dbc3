// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Types commands into bash, with the real launcher on the PATH. {@code stele dev} gets free ports,
 * because a developer may be using the default ones.
 */
final class Console {
  private static final Pattern SESSION = Pattern.compile("(?s)```console\n(.*?)```");
  private static final Pattern STEP = Pattern.compile("(?s)([^\n]*<<'END'\n.*?\nEND|[^\n]*)\n(.*)");
  private static final Pattern EXIT_CODE = Pattern.compile("# exit code (\\d+)");
  private static final Pattern DEFAULT_PORT =
      Pattern.compile("(?<=(localhost|127.0.0.1):)74[0-2]\\d");

  private final Path directory;
  private final int port = FreePorts.findRow(25);

  record Result(int code, String output) {}

  Console(Path directory) throws IOException {
    this.directory = directory;
    Path launcher = directory.resolve("stele");
    Files.writeString(
        launcher,
        """
        #!/usr/bin/env bash
        [[ $* != "dev --detach" ]] || set -- "$@" --port %s
        exec '%s' "$@"
        """
            .formatted(Integer.toString(port), Manual.ROOT.resolve("stele")));
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
  }

  static boolean isInstalled(String program) {
    return Stream.of(System.getenv("PATH").split(":", -1))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  /** Replaces the default ports of {@code stele dev} in {@code text} with the real ones. */
  String withPorts(String text) {
    return DEFAULT_PORT
        .matcher(text)
        .replaceAll(given -> Integer.toString(Integer.parseInt(given.group()) - 7400 + port));
  }

  /**
   * Types the console sessions of a page. Each command must exit with 0, or with the code in its
   * comment, and print the lines shown, where "…" stands for any text.
   *
   * @return the number of commands
   */
  int follow(String page) throws Exception {
    List<String> steps = new ArrayList<>();
    SESSION
        .matcher(withPorts(Files.readString(Manual.ROOT.resolve(page))))
        .results()
        .forEach(session -> steps.addAll(List.of(session.group(1).split("(?m)^\\$ ", -1))));
    steps.removeIf(String::isEmpty);
    for (String step : steps) {
      Matcher parts = STEP.matcher(step);
      assertThat(parts.matches()).as(step).isTrue();
      Matcher code = EXIT_CODE.matcher(parts.group(1));
      Result result = type(parts.group(1));
      assertThat(result.code())
          .as("%s%s", step, result.output())
          .isEqualTo(code.find() ? Integer.parseInt(code.group(1)) : 0);
      // The shell can report an error and still exit with 0.
      assertThat(result.output())
          .as(step)
          .containsPattern(expected(parts.group(2)))
          .doesNotContain("bash: ");
    }
    return steps.size();
  }

  /** The lines in order. Other lines, such as progress messages, can come between them. */
  private static Pattern expected(String shown) {
    return Pattern.compile(
        shown
            .lines()
            .filter(line -> !line.isBlank() && !line.equals("…"))
            .map(line -> Arrays.stream(line.split("…", -1)).map(Pattern::quote))
            .map(parts -> parts.collect(joining(".*", "^", "$")))
            .collect(joining("(?s:.*?)")),
        Pattern.MULTILINE);
  }

  Result type(String command) throws Exception {
    Path output = Files.createTempFile(directory, "output", "");
    Process process = start(command, output);
    try {
      assertThat(process.waitFor(5, TimeUnit.MINUTES)).as(command).isTrue();
    } finally {
      process.destroy();
    }
    return new Result(process.exitValue(), Files.readString(output));
  }

  Process start(String command, Path output) throws IOException {
    ProcessBuilder bash =
        new ProcessBuilder("bash", "-c", command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    Map<String, String> environment = bash.environment();
    environment.keySet().removeIf(name -> name.startsWith("STELE_"));
    environment.put("PATH", directory + ":" + environment.get("PATH"));
    environment.put("XDG_CONFIG_HOME", directory.toString());
    environment.put("STELE_ENDPOINTS", withPorts("127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420"));
    environment.put("STELE_NO_BUILD", "1");
    return bash.start();
  }

  void stopNodes() throws Exception {
    type("[[ ! -d .stele/dev ]] || stele dev --stop");
  }
}
