// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Stream;

/**
 * A build, laid out like the Linux archive: its launcher, its linked Java runtime, and class
 * archives made by those two. It is kept in {@code bench/target}, and updated when its inputs
 * change.
 */
final class Installation {
  /** The Java version of released archives. Locally, the running JDK is linked. */
  private static final int SHIPPED_JAVA = 25;

  private final Path tree;
  private final Path home;

  /**
   * @param tree the checkout, as a real path
   * @param home the directory of the installation
   */
  Installation(Path tree, Path home) {
    this.tree = tree;
    this.home = home;
  }

  /** Brings it up to date, and returns its launcher. */
  Path update(Map<String, String> environment) throws IOException, InterruptedException {
    Path sources = tree.resolve("cli/package/src/main");
    Path launcher = Files.createDirectories(home.resolve("bin")).resolve("stele");
    Files.copy(
        sources.resolve("bin/stele"),
        launcher,
        StandardCopyOption.REPLACE_EXISTING,
        StandardCopyOption.COPY_ATTRIBUTES);
    link("lib", "cli/target/stele/lib");
    link("config", "config");
    // Nodes also start if these commands fail; inspect() reports what they lack.
    run(
        sources.resolve("runtime/link").toString(),
        home.resolve("runtime").toString(),
        System.getProperty("java.home"));
    // The launcher makes archives only on request, and then always.
    String inputs = tree + " " + environment.get("STELE_JAVA") + " " + modificationTimes(launcher);
    Path stamp = home.resolve("archived-from");
    if (!Files.exists(stamp) || !Files.readString(stamp).equals(inputs)) {
      run(launcher.toString(), "--archive-classes");
      Files.writeString(stamp, inputs);
    }
    return launcher;
  }

  private void link(String name, String target) throws IOException {
    Files.deleteIfExists(home.resolve(name));
    Files.createSymbolicLink(home.resolve(name), home.relativize(tree.resolve(target)));
  }

  private List<String> modificationTimes(Path launcher) throws IOException {
    try (Stream<Path> jars = Files.list(home.resolve("lib"))) {
      return Stream.concat(jars.sorted(), Stream.of(launcher, home.resolve("runtime.made")))
          .map(file -> file + " " + file.toFile().lastModified())
          .toList();
    }
  }

  private void run(String... command) throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(Redirect.appendTo(home.resolve("log").toFile()))
            .start();
    try {
      process.waitFor();
    } finally {
      process.descendants().forEach(ProcessHandle::destroy);
      process.destroy();
    }
  }

  /**
   * The JVM of a running node.
   *
   * @param differences from what the archive ships
   */
  record Jvm(String version, List<String> differences) {}

  /** Inspects the running process, because a JVM silently ignores an incompatible class archive. */
  Jvm inspect(long pid, Map<String, String> environment) {
    try {
      Path process = Path.of("/proc", Long.toString(pid));
      return inspect(
          process.resolve("exe").toRealPath(),
          Files.readString(process.resolve("maps")),
          environment);
    } catch (IOException unreadable) {
      return new Jvm("unknown", List.of("cannot inspect the node's process: " + unreadable));
    }
  }

  Jvm inspect(Path java, String mappedFiles, Map<String, String> environment) throws IOException {
    Properties release = new Properties();
    try (var in = Files.newInputStream(java.resolveSibling("../release").normalize())) {
      release.load(in);
    }
    String version = release.getProperty("JAVA_VERSION", "unknown").replace("\"", "");
    List<String> differences = new ArrayList<>();
    if (!(version + ".").startsWith(SHIPPED_JAVA + ".")) {
      differences.add(
          "the nodes ran Java "
              + version
              + " instead of "
              + SHIPPED_JAVA
              + ", which is looked for in /usr/lib/jvm and JAVA_HOME");
    }
    if (!java.startsWith(home)) {
      differences.add("the nodes did not run the linked runtime");
    }
    if (!mappedFiles.contains("/server-" + version + ".jsa")) {
      differences.add("the nodes ran without their class archive");
    }
    for (String name : SteleCluster.JVM_VARIABLES) {
      if (!environment.getOrDefault(name, "").isEmpty()) {
        differences.add(name + " is '" + environment.get(name) + "'");
      }
    }
    return new Jvm(version, differences);
  }
}
