// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import javax.crypto.Cipher;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the script {@code stele} gives to the JVM, as an installed one beside its libraries. */
@Tag("integration")
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "the launcher needs bash")
final class LauncherTest {
  /** A kind's facts by default, of 256 bytes each, in a replica's memory; of the heap a quarter. */
  private static final int REPLICA_MEGABYTES = 100_000 / 1_000 * 600 / 1_000 * 4;

  @TempDir private Path folder;

  private final Map<String, String> variables = new HashMap<>();

  private List<String> flags(String... command) throws IOException, InterruptedException {
    return said(ExitCode.OK, command);
  }

  private List<String> said(int code, String... command) throws IOException, InterruptedException {
    Path script = Files.createDirectories(folder.resolve("bin")).resolve("stele");
    Files.copy(Path.of("package/src/main/bin/stele"), script);
    Files.createDirectories(folder.resolve("lib"));
    Path java = folder.resolve("java");
    Files.writeString(
        java,
        """
        #!/bin/sh
        [ "$2" != -version ] || { printf 'Picked up options\\n    java.version = 25.0.1\\n'; exit; }
        printf '%s\\n' "$@"
        """);
    assertThat(java.toFile().setExecutable(true)).isTrue();
    ProcessBuilder builder = new ProcessBuilder("bash", script.toString());
    builder.command().addAll(List.of(command));
    builder.environment().keySet().removeIf(name -> name.startsWith("STELE_"));
    builder.environment().put("STELE_JAVA", java.toString());
    // A small machine, whatever the tests run on.
    builder.environment().put("BASH_FUNC_nproc%%", "() { echo 2; }");
    builder.environment().putAll(variables);
    Process process = builder.redirectErrorStream(true).start();
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(said).isEqualTo(code);
    return said.lines().toList();
  }

  @Test
  void replicaHeapFitsAllFactsOfAKind() throws Exception {
    // Of several the last one counts.
    String heap =
        flags("replica", "run").stream()
            .filter(flag -> flag.startsWith("-Xmx"))
            .reduce((first, last) -> last)
            .orElseThrow();
    assertThat(heap).matches("-Xmx\\d+[mg]");
    int number = Integer.parseInt(heap.substring(4, heap.length() - 1));
    assertThat(heap.endsWith("g") ? number * 1_024 : number).isGreaterThan(REPLICA_MEGABYTES);
  }

  @Test
  void nodeCompilesCryptographyWithC2AndTheRestWithC1() throws Exception {
    List<String> compiled = compilations(Encryption.class).lines().toList();
    assertThat(compiled)
        .anyMatch(line -> line.matches(".* b +4 +com.sun.crypto.provider.GHASH::.*"));
    assertThat(compiled).anyMatch(line -> line.matches(".* b +4 +.*SHA2::implCompress .*"));
    assertThat(compiled).anyMatch(line -> line.matches(".* b +1 +java.lang.String::hashCode .*"));
    assertThat(compiled)
        .noneMatch(line -> line.matches(".* b +[234] +java.lang.String::hashCode .*"));
  }

  @Test
  void nodeCompilesAMethodAfterAFewCalls() throws Exception {
    assertThat(compilations(FewCalls.class))
        .contains("java.util.concurrent.CompletableFuture::complete ");
  }

  /** The JVM's log of what it compiles when it runs {@code main} with a node's flags. */
  private String compilations(Class<?> main) throws IOException, InterruptedException {
    installDirectives();
    ProcessBuilder jvm = new ProcessBuilder(System.getProperty("java.home") + "/bin/java");
    jvm.command().addAll(flags("server").stream().takeWhile(flag -> !flag.equals("-cp")).toList());
    jvm.command().addAll(List.of("-Xbatch", "-XX:+PrintCompilation", "-cp", "target/test-classes"));
    jvm.command().add(main.getName());
    Process process = jvm.redirectErrorStream(true).start();
    String log = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

    assertThat(process.waitFor()).isZero();
    return log;
  }

  /** Calls a method less often than the JVM's default threshold. */
  static final class FewCalls {
    public static void main(String[] arguments) {
      for (int i = 0; i < 80; i++) {
        new CompletableFuture<String>().complete("key");
      }
    }
  }

  /** The launcher's thresholds would keep every method interpreted. */
  @ParameterizedTest
  @CsvSource({
    "STELE_JAVA_OPTS, -XX:TieredStopAtLevel=1, true",
    "JAVA_TOOL_OPTIONS, -XX:TieredStopAtLevel=1, true",
    "JDK_JAVA_OPTIONS, -Xss1m -XX:-TieredCompilation, true",
    "_JAVA_OPTIONS, -XX:TieredStopAtLevel=3, true",
    "JAVA_TOOL_OPTIONS, -XX:+TieredCompilation -XX:TieredStopAtLevel=4, false"
  })
  void tierOptionOfTheUserReplacesTheDirectives(String variable, String options, boolean replaces)
      throws Exception {
    installDirectives();
    variables.put(variable, options);

    assertThat(flags("server").stream().noneMatch(flag -> flag.startsWith("-XX:Tier3")))
        .isEqualTo(replaces);
  }

  @Test
  void initialHeapNeverExceedsTheUsersMaximum() throws Exception {
    variables.put("STELE_JAVA_OPTS", "-Xmx64m");

    assertThat(flags("server")).noneMatch(flag -> flag.startsWith("-Xms"));
  }

  @Test
  void nodeTrimsItsNativeHeap() throws Exception {
    assertThat(flags("server")).contains("-XX:TrimNativeHeapInterval=10000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.8.0_402", "17.0.15", "24"})
  void olderJavaIsRefusedWithTheVariableThatSelectedIt(String version) throws Exception {
    write("jdk/release", "JAVA_VERSION=\"" + version + "\"");
    write("jdk/bin/java", "#!/bin/sh");
    Path java = folder.resolve("jdk/bin/java");
    assertThat(java.toFile().setExecutable(true)).isTrue();
    variables.put("STELE_JAVA", java.toString());

    assertThat(String.join("\n", said(ExitCode.USAGE, "get")))
        .contains("is Java " + version, "needs Java 25", "set STELE_JAVA");
  }

  private void installDirectives() throws IOException {
    Path directives = Path.of("config", "compiler-directives.json");
    Files.createDirectories(folder.resolve("config"));
    Files.copy(Path.of("..").resolve(directives), folder.resolve(directives));
  }

  /** Does what TLS does. */
  static final class Encryption {
    public static void main(String[] arguments) throws GeneralSecurityException {
      Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
      for (int i = 0; i < 100; i++) {
        byte[] key = MessageDigest.getInstance("SHA-256").digest(new byte[i]);
        cipher.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(key, "AES"));
        cipher.doFinal(new byte[1_024]);
      }
    }
  }

  @Test
  void nodeUnderHeavyLoadUsesC2Everywhere() throws Exception {
    variables.put("STELE_SERVER_LOAD", "heavy");
    assertThat(flags("server")).noneMatch(flag -> flag.startsWith("-XX:TieredStopAtLevel"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          3  | ''                      | ''                            | ''                  | false
          4  | ''                      | ''                            | ''                  | true
          64 | 0::/                    | cpu.max                       | max 100000          | true
          64 | 0::/                    | cpu.max                       | 400000 100000       | true
          64 | 0::/                    | cpu.max                       | 399000 100000       | false
          64 | 0::/a.slice/b           | a.slice/cpu.max               | 50000 100000        | false
          64 | 0::/a.slice/b           | a.slice/c/cpu.max             | 50000 100000        | true
          64 | 0::/a                   | a/memory.max                  | max                 | true
          64 | 0::/a                   | a/memory.max                  | 805306368           | true
          64 | 0::/a                   | a/memory.max                  | 629145600           | false
          64 | 3:cpu,cpuacct:/docker/a | cpu,cpuacct/cpu.cfs_quota_us  | -1                  | true
          64 | 3:cpu,cpuacct:/docker/a | cpu,cpuacct/cpu.cfs_quota_us  | 200000              | false
          64 | 4:memory:/a             | memory/memory.limit_in_bytes  | 9223372036854771712 | true
          64 | 4:memory:/a             | memory/memory.limit_in_bytes  | 536870912           | false
          """)
  void c2NeedsFourCpusAndMemoryWithinTheCgroupLimits(
      int cpus, String cgroup, String file, String limit, boolean c2) throws Exception {
    if (!cgroup.isEmpty()) {
      write("proc/self/cgroup", cgroup);
      write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000");
      write("sys/fs/cgroup/" + file, limit);
    }

    assertThat(
            evaluate("nproc() { echo " + cpus + "; }; suits_c2 \"$1\" && echo true || echo false"))
        .isEqualTo(String.valueOf(c2));
  }

  @ParameterizedTest
  @CsvSource({
    "'', '', 4",
    "heavy, '', 4",
    "light, '', 1",
    "'', -XX:Tier4InvocationThreshold=1000, 1"
  })
  void aLargeMachineGetsC2UnlessTheUserChooses(String load, String options, int tier)
      throws Exception {
    variables.put("STELE_SERVER_LOAD", load);
    variables.put("STELE_JAVA_OPTS", options);

    assertThat(
            evaluate(
                """
                suits_c2() { true; }
                home=$1 flags=()
                server_flags
                "$2" "${flags[@]}" -XX:+PrintFlagsFinal -version 2>&1 | grep TieredStopAtLevel
                """))
        .containsPattern("TieredStopAtLevel += " + tier);
  }

  @Test
  void aMachineWithLittleMemoryKeepsC1() throws Exception {
    write("proc/meminfo", "MemTotal:  500000 kB");

    assertThat(evaluate("nproc() { echo 4; }; suits_c2 \"$1\" || echo C1")).isEqualTo("C1");
  }

  @Test
  void openMpVariablesDoNotCountAsCpus() throws Exception {
    variables.put("OMP_NUM_THREADS", "8");

    assertThat(evaluate("nproc() { echo ${OMP_NUM_THREADS:-2}; }; suits_c2 \"$1\" || echo C1"))
        .isEqualTo("C1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"light", "heavy"})
  void messagesOfTheJvmGoToStandardError(String load) throws Exception {
    variables.put("STELE_SERVER_LOAD", load);

    assertThat(flags("server")).contains("-XX:+DisplayVMOutputToStderr");
  }

  /** Runs {@code commands} with the launcher's functions, the directory and java as arguments. */
  private String evaluate(String commands) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(
            "bash",
            "-c",
            "source package/src/main/bin/stele\n" + commands,
            "test",
            folder.toString(),
            System.getProperty("java.home") + "/bin/java");
    builder.environment().keySet().removeIf(name -> name.startsWith("STELE_"));
    builder.environment().putAll(variables);
    Process process = builder.redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output.strip();
  }

  private void write(String path, String line) throws IOException {
    Path file = folder.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, line + "\n");
  }

  @ParameterizedTest
  @CsvSource({
    "256m, '', '', Serial",
    "64m, '', '', Serial",
    "599m, heavy, '', Parallel",
    "600m, '', '', G1",
    "2g, heavy, '', G1",
    "256m, '', -XX:+UseParallelGC, Parallel",
    "256m, '', -XX:-UseParallelGC -XX:+UseG1GC, G1"
  })
  void aNodeHasOneGarbageCollector(String heap, String load, String options, String collector)
      throws Exception {
    variables.put("STELE_SERVER_HEAP", heap);
    variables.put("STELE_SERVER_LOAD", load);
    variables.put("STELE_JAVA_OPTS", options);
    assertThat(flags("server"))
        .filteredOn(flag -> flag.matches("-XX:\\+Use.*GC"))
        .containsOnly("-XX:+Use" + collector + "GC");
  }

  @Test
  void aCommandAcceptsTheCollectorThatIsMeantForANode() throws Exception {
    variables.put("STELE_JAVA_OPTS", "-XX:+UseG1GC");
    assertThat(flags("get"))
        .containsSubsequence("-XX:+UseSerialGC", "-XX:-UseSerialGC", "-XX:+UseG1GC");
  }

  @Test
  void rejectsUnknownLoadSetting() throws Exception {
    variables.put("STELE_SERVER_LOAD", "medium");
    assertThat(String.join("\n", said(ExitCode.USAGE, "server")))
        .contains("medium", "light", "heavy");
  }
}
