// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** JVMs that tests start. */
public final class ChildJvm {
  /**
   * None lives long enough to gain from the second compiler, or from a collector with threads.
   * Verifying classes, and collecting whenever they outgrow their space, take a quarter of a start.
   */
  private static final List<String> QUICK =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-XX:+UseSerialGC",
          "-XX:-UsePerfData",
          "-XX:MetaspaceSize=128m",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:-BytecodeVerificationRemote");

  private ChildJvm() {}

  /** One that runs {@code main} on this JVM's class path. Its errors are part of its output. */
  public static ProcessBuilder of(List<String> flags, Class<?> main, String... arguments) {
    return of(flags, System.getProperty("java.class.path"), main, arguments);
  }

  /** The same on another class path. */
  public static ProcessBuilder of(
      List<String> flags, String classPath, Class<?> main, String... arguments) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(QUICK);
    // As in the launcher: the JVM would print warnings into the output that tests read.
    command.add("--enable-native-access=ALL-UNNAMED");
    command.add("--sun-misc-unsafe-memory-access=allow");
    command.addAll(flags);
    command.addAll(List.of("-cp", classPath, main.getName()));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command).redirectErrorStream(true);
  }
}
