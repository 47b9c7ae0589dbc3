// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The source tree's launcher and the installed one, with scripts in place of the JVM and Maven. */
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "the launcher needs bash")
final class LauncherIT {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
  private static final String INSTALLED = "cli/package/src/main/bin/stele";
  private static final Path LAUNCHER = ROOT.resolve(INSTALLED);
  private static final List<String> MODULES =
      List.of(
          "proto",
          "tls",
          "store-server/core",
          "snapshot",
          "store-server",
          "store-client",
          "bench",
          "jepsen",
          "cli");

  @TempDir private Path folder;

  @BeforeEach
  void makeTools() throws IOException {
    script(
        "jdk/bin/java",
        """
        printf '%s\\n' "LC_ALL=${LC_ALL-none}" "$@"
        [[ $1 != -XX:ArchiveClassesAtExit=* ]] || echo archive | tee -a "$BUILDS.archives" >"${1#*=}"
        [[ $1 != -XX:AOTCacheOutput=* ]] || echo linked >"${1#*=}"
        [[ " $* " == *" rehearse "*" -- "* ]] || exit 0
        while [[ $1 != -- ]]; do shift; done
        shift
        "$@"
        """);
    script("jdk/bin/javac", "exit 0");
    write("jdk/release", "JAVA_VERSION=\"25.0.1\"\n");
    script(
        "mvn",
        """
        # mvn -B -Dfast -pl MODULE -am -Dunshaded package
        echo "$4" >>"$BUILDS"
        mkdir -p cli/target/stele/lib "$4/target"
        cat store-server/src/main/A.java >cli/target/stele/lib/stele-cli-1.jar
        [[ $4 == cli ]] || cat {store-server,"$4"}/src/main/A.java >"$4/target/stele-$4-1.jar"
        [[ $4 == cli ]] || printf '%s' "$LIBRARY" >"$4/target/classpath"
        """);
    write("library.jar", "");
  }

  @Test
  void theJvmReadsUtf8WhateverTheLocaleIs() throws Exception {
    Files.createDirectories(folder.resolve("lib"));
    Files.createDirectories(folder.resolve("bin"));
    Files.copy(LAUNCHER, folder.resolve("bin/stele"));
    for (String locale : List.of("C", "", "POSIX", "nowhere.ISO-8859-1")) {
      assertThat(run("bin/stele", locale, "get", "js/é").lines())
          .as(locale)
          .contains("-Dstele.callers-lc-all=" + locale)
          .endsWith("get", "js/é")
          .first()
          .asString()
          .matches("LC_ALL=(C|en_US)\\.UTF-8");
    }
    assertThat(run("bin/stele", "C.UTF-8", "get", "js/é"))
        .startsWith("LC_ALL=C.UTF-8\n")
        .doesNotContain("callers-lc-all");
  }

  @Test
  void installedLauncherArchivesClassesOnlyOnRequest() throws Exception {
    install("home");
    for (String command : List.of("get", "dev", "server")) {
      assertThat(run("home/bin/stele", "C", command)).doesNotContain("-XX:SharedArchiveFile=");
    }
    assertThat(folder.resolve("home/archives")).doesNotExist();

    run("home/bin/stele", "C", "--archive-classes");
    assertThat(folder.resolve("home/archives/cds-25.0.1.jsa")).hasContent("linked");
    assertThat(run("home/bin/stele", "C", "get")).contains("/archives/cds-25.0.1.jsa");
  }

  @Test
  void aMovedInstallationKeepsItsArchives() throws Exception {
    install("home");
    run("home/bin/stele", "C", "--archive-classes");
    Path archives =
        Files.move(folder.resolve("home"), folder.resolve("a place"))
            .toRealPath()
            .resolve("archives");

    assertThat(run("a place/bin/stele", "C.UTF-8", "server").lines())
        .contains(
            "-XX:SharedArchiveFile=%s/server-25.0.1.jsa:%s/cluster-25.0.1.jsa"
                .formatted(archives, archives));
  }

  @ParameterizedTest
  @CsvSource({
    // An unpacked jar has the time of its build, which can precede the archives'.
    "home/lib/library.jar, a patch, 1000",
    "home/lib/stele-cli-2.jar, '', 1000",
    "home/lib/library.jar, '', -1000",
    // A copy that has not kept the times.
    "home/lib/stele-cli-1.jar, '', 1000",
    "jdk/lib/modules, another build, 1000",
    "jdk/release, JAVA_VERSION=25.0.2, 1000"
  })
  void archivesOfOtherClassesAreNotUsed(String file, String content, long secondsAgo)
      throws Exception {
    install("home");
    run("home/bin/stele", "C", "--archive-classes");
    write(file, content.isEmpty() ? "" : content + "\n");
    date(file, secondsAgo);

    for (String command : List.of("get", "server")) {
      assertThat(run("home/bin/stele", "C", command)).doesNotContain("-XX:SharedArchiveFile=");
    }
  }

  @Test
  void aNodeReportsOutdatedArchivesButAScriptedCommandDoesNot() throws Exception {
    install("home");
    run("home/bin/stele", "C", "--archive-classes");
    date("home/lib/stele-cli-1.jar", 1000);

    run("home/bin/stele", "C", "get");
    assertThat(said()).isEmpty();
    run("home/bin/stele", "C", "server");
    assertThat(said()).contains("starting slowly", "home/bin/stele --archive-classes");
  }

  @Test
  void failedArchivingIsReportedAndLeavesNoArchiveInUse() throws Exception {
    install("home");
    run("home/bin/stele", "C", "--archive-classes");
    script("jdk/bin/java", "echo \"$@\"; [[ $* != *rehearse* ]] || { echo 'no space'; exit 1; }");

    assertThat(start("home/bin/stele", "C", "--archive-classes").waitFor()).isEqualTo(1);
    assertThat(said()).contains("no space", "could not archive classes");
    assertThat(run("home/bin/stele", "C", "get")).doesNotContain("-XX:SharedArchiveFile=");
  }

  @Test
  void archivingNamesTheDirectoryThatItCannotWrite() throws Exception {
    install("home");
    // Root may write to any folder, but not into a file as if it were one.
    write("home/archives", "");

    assertThat(start("home/bin/stele", "C", "--archive-classes").waitFor())
        .isEqualTo(ExitCode.USAGE);
    assertThat(said()).contains("cannot write to " + folder.toRealPath().resolve("home/archives"));
  }

  @Test
  void aRebuiltTreeDoesNotUseItsOldCache() throws Exception {
    makeTree("tree");
    assertThat(run("tree/stele", "C", "dev")).contains("-XX:SharedArchiveFile=");
    editAfterTheBuild("class A { int b; }");
    assertThat(run("tree/stele", "C", "get")).doesNotContain("-XX:SharedArchiveFile=");
  }

  @Test
  void treeIsRebuiltOnContentChangeInAnyLocation() throws Exception {
    makeTree("tree");
    run("tree/stele", "C", "get");
    run("tree/stele", "C", "get");
    assertThat(builds()).hasSize(1);

    // Sources that are newer than the jar, and older ones: a copy has them as it comes.
    copy("tree", "copy");
    date("copy/cli/target/stele/lib/stele-cli-1.jar", 1_000);
    run("copy/stele", "C", "get");
    date("copy/pom.xml", 2_000);
    run("copy/stele", "C", "get");
    assertThat(builds()).hasSize(1);

    editAfterTheBuild("class A { int b; }");
    copy("tree", "stale");
    date("stale/store-server/src/main/A.java", 1_000);
    run("stale/stele", "C", "get");
    assertThat(builds()).hasSize(2);
    run("stale/stele", "C", "get");
    run("tree/stele", "C", "get");
    assertThat(builds()).hasSize(3);
  }

  @Test
  void benchmarksAndFaultTestsAreBuiltWhenTheyAreUsed() throws Exception {
    makeTree("tree");
    run("tree/stele", "C", "dev");
    write("tree/jepsen/src/main/A.java", "class A { int b; }");
    run("tree/stele", "C", "get");
    assertThat(builds()).containsExactly("cli");

    // As after a build without the launcher.
    Files.delete(folder.resolve("tree/cli/target/built"));
    Path real = folder.toRealPath();
    assertThat(run("tree/stele", "C", "bench", "put").lines())
        .contains(
            real
                + "/tree/bench/target/stele-bench-1.jar:"
                + real
                + "/tree/cli/target/stele/lib/stele-cli-1.jar:"
                + folder.resolve("library.jar"))
        .endsWith("dev.stele.bench.BenchCommand", "bench", "put");
    assertThat(said()).contains("building").doesNotContain("archiving classes");
    run("tree/stele", "C", "jepsen", "list");
    run("tree/stele", "C", "bench", "put");
    run("tree/stele", "C", "jepsen", "list");
    run("tree/stele", "C", "get");
    assertThat(builds()).containsExactly("cli", "bench", "jepsen");

    editAfterTheBuild("class A { int c; }");
    run("tree/stele", "C", "bench", "put");
    assertThat(said()).contains("building", "archiving classes");
    run("tree/stele", "C", "get");
    run("tree/stele", "C", "jepsen", "list");
    assertThat(builds()).containsExactly("cli", "bench", "jepsen", "bench", "jepsen");
  }

  @Test
  void treeArchivesClassesOnlyForCommandsThatGainFromIt() throws Exception {
    makeTree("a tree");
    for (String command : List.of("--version", "demo", "get", "server", "dev --stop")) {
      run("a tree/stele", "C", command.split(" ", -1));
      assertThat(folder.resolve("builds.archives")).as(command).doesNotExist();
    }
    run("a tree/stele", "C", "dev", "--detach");
    assertThat(run("a tree/stele", "C", "get")).contains("-XX:SharedArchiveFile=");
    assertThat(builds()).hasSize(1);
  }

  @Test
  void olderJdkIsRefusedBeforeTheBuild() throws Exception {
    makeTree("tree");
    write("jdk/release", "JAVA_VERSION=\"21.0.1\"\n");

    assertThat(start("tree/stele", "C", "get").waitFor()).isEqualTo(ExitCode.USAGE);
    assertThat(said()).contains("Java 21.0.1", "needs Java 25");
    assertThat(folder.resolve("builds")).doesNotExist();
  }

  @Test
  void olderMavenIsNamedAsTheCause() throws Exception {
    makeTree("tree");
    script("mvn", "echo '[ERROR] The plugin a:b:1 requires Maven version 3.9.0'; exit 1");

    assertThat(start("tree/stele", "C", "get").waitFor()).isEqualTo(ExitCode.USAGE);
    assertThat(said()).contains("needs Maven 3.10").doesNotContain("3.9.0", "network");
  }

  @Test
  void treeIsBuiltWithTheJdkBehindAStub() throws Exception {
    makeTree("tree");
    Files.move(folder.resolve("jdk"), folder.resolve("real jdk"));
    script(
        "jdk/bin/java",
        "printf '    java.%s\\n' 'version = 25.0.1' 'home = " + folder + "/real jdk' >&2");
    run("tree/stele", "C", "get");
    assertThat(builds()).hasSize(1);
  }

  @Test
  void aCopiedTreeIsBuiltOnlyWhereItsLibrariesAreMissing() throws Exception {
    makeTree("tree");
    run("tree/stele", "C", "bench", "put");
    copy("tree", "copy");
    date("copy/bench/target/stele-bench-1.jar", 1_000);
    run("copy/stele", "C", "bench", "put");
    assertThat(builds()).containsExactly("bench");

    Files.delete(folder.resolve("library.jar"));
    run("copy/stele", "C", "get");
    assertThat(builds()).containsExactly("bench");
    run("copy/stele", "C", "bench", "put");
    assertThat(builds()).containsExactly("bench", "bench");
  }

  @Test
  void anInstalledSteleSaysWhyItHasNoBenchmarks() throws Exception {
    Files.createDirectories(folder.resolve("lib"));
    Files.createDirectories(folder.resolve("bin"));
    Files.copy(LAUNCHER, folder.resolve("bin/stele"));
    Process process = start("bin/stele", "C", "bench", "list");
    assertThat(process.getInputStream().readAllBytes()).isEmpty();
    assertThat(process.waitFor()).isEqualTo(2);
    assertThat(said().lines()).singleElement().asString().contains("needs a source tree");
  }

  @Test
  void anInstalledSteleRunsOnlyTheFaultTestsOfItsOwnVersion() throws Exception {
    write("lib/stele-cli-2.jar", "");
    write("jepsen/stele-jepsen-1.jar", "");
    Files.createDirectories(folder.resolve("bin"));
    Files.copy(LAUNCHER, folder.resolve("bin/stele"));
    Path home = folder.toRealPath();

    assertThat(start("bin/stele", "C", "jepsen", "list").waitFor()).isEqualTo(2);
    assertThat(said()).contains("tar -xzf stele-jepsen-2.tar.gz -C '" + home + "'");

    Files.move(
        home.resolve("jepsen/stele-jepsen-1.jar"), home.resolve("jepsen/stele-jepsen-2.jar"));
    assertThat(run("bin/stele", "C", "jepsen", "list").lines())
        .endsWith(
            home + "/jepsen/*:" + home + "/lib/stele-cli-2.jar",
            "dev.stele.jepsen.JepsenCommand",
            "jepsen",
            "list");
  }

  @Test
  void bothLaunchersWorkThroughSymbolicLinks() throws Exception {
    makeTree("tree");
    write("home/lib/stele-cli-1.jar", "");
    Files.copy(LAUNCHER, Files.createDirectories(folder.resolve("home/bin")).resolve("stele"));
    for (String launcher : List.of("tree/stele", "home/bin/stele")) {
      Files.deleteIfExists(folder.resolve("link"));
      Files.createSymbolicLink(folder.resolve("link"), Path.of(launcher));
      assertThat(run("link", "C", "get").lines()).endsWith("dev.stele.cli.Main", "get");
    }
  }

  private void install(String home) throws IOException {
    write(home + "/lib/stele-cli-1.jar", "");
    write(home + "/lib/library.jar", "");
    Files.copy(LAUNCHER, Files.createDirectories(folder.resolve(home + "/bin")).resolve("stele"));
  }

  private void makeTree(String tree) throws IOException {
    write(tree + "/pom.xml", "<project/>");
    for (String module : MODULES) {
      write(tree + "/" + module + "/pom.xml", "<project/>");
      write(tree + "/" + module + "/src/main/A.java", "class A {}");
    }
    write(tree + "/" + INSTALLED, Files.readString(LAUNCHER));
    Files.copy(ROOT.resolve("stele"), folder.resolve(tree).resolve("stele"));
  }

  /** BusyBox compares whole seconds, and these builds take less. */
  private void editAfterTheBuild(String source) throws IOException {
    Instant next = Instant.now().truncatedTo(ChronoUnit.SECONDS).plusMillis(1_050);
    await().until(() -> Instant.now().isAfter(next));
    write("tree/store-server/src/main/A.java", source);
  }

  private void copy(String from, String to) throws IOException {
    Path source = folder.resolve(from);
    try (Stream<Path> files = Files.walk(source)) {
      for (Path file : files.toList()) {
        Files.copy(file, folder.resolve(to).resolve(source.relativize(file)));
      }
    }
  }

  private void date(String file, long secondsAgo) throws IOException {
    Files.setLastModifiedTime(
        folder.resolve(file), FileTime.from(Instant.now().minusSeconds(secondsAgo)));
  }

  /** The modules that Maven was asked for. */
  private List<String> builds() throws IOException {
    return Files.readAllLines(folder.resolve("builds"));
  }

  private void script(String file, String lines) throws IOException {
    write(file, "#!/bin/bash\n" + lines);
    Files.setPosixFilePermissions(
        folder.resolve(file), PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private void write(String file, String text) throws IOException {
    Path path = folder.resolve(file);
    Files.createDirectories(path.getParent());
    Files.writeString(path, text);
  }

  /** What was printed. The bytes of a word stand in a file: this JVM's locale must not matter. */
  private String run(String launcher, String locale, String... words) throws Exception {
    Process process = start(launcher, locale, words);
    String printed = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as("%s%s", printed, said()).isZero();
    return printed;
  }

  /** What the last command printed to standard error. */
  private String said() throws IOException {
    return Files.readString(folder.resolve("said"), StandardCharsets.UTF_8);
  }

  private Process start(String launcher, String locale, String... words) throws IOException {
    write("words", String.join("\n", words) + "\n");
    String command =
        "IFS=$'\\n' read -r -d '' -a words <\"$0/words\";"
            + " exec \"$0/$1\" \"${words[@]}\" 2>\"$0/said\"";
    ProcessBuilder builder = new ProcessBuilder("bash", "-c", command, folder.toString(), launcher);
    Map<String, String> variables = builder.environment();
    variables.remove("STELE_NO_BUILD");
    variables.remove("JAVA_HOME");
    variables.remove("LANG");
    variables.remove("LC_CTYPE");
    variables.put("LC_ALL", locale);
    variables.put("STELE_JAVA", folder.resolve("jdk/bin/java").toString());
    variables.put("BUILDS", folder.resolve("builds").toString());
    variables.put("LIBRARY", folder.resolve("library.jar").toString());
    variables.put("PATH", folder + ":" + variables.get("PATH"));
    return builder.start();
  }
}
