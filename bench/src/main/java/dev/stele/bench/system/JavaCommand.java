// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Command lines of JVMs with default flags and without logging. */
public final class JavaCommand {
  /** Stele's libraries would slow down each lookup of one of Curator's classes. */
  private static final Pattern CURATOR_LIBRARIES =
      Pattern.compile(
          "classes|(stele-bench|curator|zookeeper|netty|metrics-core|snappy|commons-io|slf4j-api|guava)-.*");

  private JavaCommand() {}

  /** Runs {@code main} with the libraries that {@code client} and its servers need. */
  public static List<String> of(Client client, Class<?> main, String... arguments) {
    String classPath =
        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(entry ->
                client != Client.CURATOR
                    || CURATOR_LIBRARIES.matcher(new File(entry).getName()).matches())
            .collect(Collectors.joining(File.pathSeparator));
    Stream<String> jvm =
        Stream.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Dslf4j.internal.verbosity=ERROR",
            "-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider",
            "-cp",
            classPath,
            main.getName());
    return Stream.concat(jvm, Stream.of(arguments)).toList();
  }
}
