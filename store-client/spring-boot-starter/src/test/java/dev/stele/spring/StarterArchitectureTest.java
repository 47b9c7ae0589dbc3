// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class StarterArchitectureTest {
  private static final Pattern PLAIN_FUTURE =
      Pattern.compile(
          "new CompletableFuture|CompletableFuture(\\.|::)(new|completed|failed|all|any|run|supply)"
              + "|\\.parallel(Stream)?\\(");

  /** Waiting for any other future may run the caller's tasks, inside the locks that it holds. */
  @Test
  void everyFutureComesFromTheClient() throws IOException {
    try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
      List<Path> sources = files.filter(Files::isRegularFile).toList();
      assertThat(sources)
          .isNotEmpty()
          .allSatisfy(file ->
              assertThat(Files.readAllLines(file))
                  .as("%s", file)
                  .noneMatch(PLAIN_FUTURE.asPredicate()));
    }
  }
}
