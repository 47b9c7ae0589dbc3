// SPDX-License-Identifier: Apache-2.0
package dev.stele.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The Spring examples in the manual of 1.2.0 compile unchanged. */
final class ReleasedSpringExamplesTest {
  @Test
  void allCompile(@TempDir Path classes) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-proc:none", "-d", classes.toString()));
    new ReleasedInterface("spring-examples").files().forEach(it -> arguments.add(it.toString()));
    StringWriter messages = new StringWriter();
    PrintWriter out = new PrintWriter(messages);
    int exitCode =
        ToolProvider.findFirst("javac")
            .orElseThrow()
            .run(out, out, arguments.toArray(String[]::new));
    assertThat(exitCode).as("%s", messages).isZero();
  }
}
