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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Types the console sessions of the README and the quick start into bash. Each command must exit
 * with 0, or with the code in its comment, and print the lines shown, where "…" stands for any
 * text.
 */
final class QuickStartIT {
  private static final Pattern SESSION = Pattern.compile("(?s)```console\n(.*?)```");
  private static final Pattern STEP = Pattern.compile("(?s)([^\n]*<<'END'\n.*?\nEND|[^\n]*)\n(.*)");
  private static final Pattern EXIT_CODE = Pattern.compile("# exit code (\\d)");
  private static final String DEFAULT_ENDPOINTS = "127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420";

  @TempDir Path directory;
  private String endpoints;

  /** The real launcher on free ports, because a developer may be using the default ones. */
  @BeforeEach
  void installLauncher() throws IOException {
    int port = FreePorts.findRow(23);
    endpoints = "127.0.0.1:" + port + ",127.0.0.1:" + (port + 10) + ",127.0.0.1:" + (port + 20);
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

  @AfterEach
  void stopNodes() throws Exception {
    type("[[ ! -d .stele/dev ]] || stele dev --stop");
  }

  @ParameterizedTest
  @ValueSource(strings = {"README.md", "docs/guides/quick-start.md"})
  void theCommandsPrintWhatThePageShows(String page) throws Exception {
    List<String> steps = new ArrayList<>();
    SESSION
        .matcher(Files.readString(Manual.ROOT.resolve(page)))
        .results()
        .forEach(session -> steps.addAll(List.of(session.group(1).split("(?m)^\\$ ", -1))));
    steps.removeIf(String::isEmpty);
    assertThat(steps).hasSizeGreaterThan(4);
    for (String step : steps) {
      Matcher parts = STEP.matcher(step);
      assertThat(parts.matches()).as(step).isTrue();
      Matcher code = EXIT_CODE.matcher(parts.group(1));
      Result result = type(parts.group(1));
      assertThat(result.code())
          .as("%s%s", step, result.output())
          .isEqualTo(code.find() ? Integer.parseInt(code.group(1)) : 0);
      assertThat(result.output()).as(step).containsPattern(expected(parts.group(2)));
    }
  }

  /** The lines in order. Other lines, such as progress messages, can come between them. */
  private Pattern expected(String shown) {
    return Pattern.compile(
        shown
            .replace(DEFAULT_ENDPOINTS, endpoints)
            .lines()
            .filter(line -> !line.isBlank() && !line.equals("…"))
            .map(line -> Arrays.stream(line.split("…", -1)).map(Pattern::quote))
            .map(parts -> parts.collect(joining(".*", "^", "$")))
            .collect(joining("(?s:.*?)")),
        Pattern.MULTILINE);
  }

  private Result type(String command) throws Exception {
    Path output = Files.createTempFile(directory, "output", "");
    ProcessBuilder bash =
        new ProcessBuilder("bash", "-c", command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    Map<String, String> environment = bash.environment();
    environment.keySet().removeIf(name -> name.startsWith("STELE_"));
    environment.put("PATH", directory + ":" + environment.get("PATH"));
    environment.put("XDG_CONFIG_HOME", directory.toString());
    environment.put("STELE_ENDPOINTS", endpoints);
    environment.put("STELE_NO_BUILD", "1");
    Process process = bash.start();
    try {
      assertThat(process.waitFor(5, TimeUnit.MINUTES)).as(command).isTrue();
    } finally {
      process.destroy();
    }
    return new Result(process.exitValue(), Files.readString(output));
  }

  private record Result(int code, String output) {}
}
