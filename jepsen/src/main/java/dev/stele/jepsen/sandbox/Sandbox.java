// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * The environment of a run's nodes. Whatever the run creates there is gone when it ends, however
 * that happens.
 *
 * <p>Mostly it has namespaces for network, mounts and processes: no address, mount or process of
 * the machine is touched. If this user may create none, the nodes are on loopback, in their own
 * process group.
 */
public enum Sandbox {
  /** Namespaces in which disks can be mounted. */
  ADMINISTRATOR,
  /** Namespaces of an ordinary user. */
  USER,
  /** No namespaces. */
  LOOPBACK;

  /** Set for processes in a sandbox. */
  private static final String INSIDE = "STELE_JEPSEN_INSIDE";

  private static final String FOLDER = "STELE_JEPSEN_FOLDER";

  /** Flags of the JVMs of servers and clients, in their environment. */
  public static final String JAVA_OPTIONS = "STELE_JAVA_OPTS";

  /** The user's {@link #JAVA_OPTIONS}, without those that the sandbox adds. */
  private static final String USERS_OPTIONS = "STELE_JEPSEN_USERS_JAVA_OPTS";

  private static final String ONLY_C1 = "-XX:TieredStopAtLevel=1";

  private static final List<String> AS_ROOT =
      List.of("--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child");

  /**
   * Runs a command in its own process group. When the command ends, or this shell gets a signal,
   * the group is killed and its folder removed. The subshell that does so has a group of its own
   * too, so that it survives a SIGKILL to the caller's.
   */
  private static final String GUARDED =
      "set -m; (trap : TERM INT HUP; set -m; \"$@\" <&0 & set +m; wait $!; code=$?;"
          + " kill -KILL -- -$! 2>/dev/null; rm -rf \"$0\"; exit $code) <&0 & set +m;"
          + " trap 'kill $!' TERM INT HUP; wait $!; code=$?; wait; exit $code";

  /** So that two runs at a time mostly have different addresses. */
  private static final int PREFIXES = 100;

  /** The folder for temporary files of a run with namespaces; in memory, and invisible outside. */
  static final Path ROOT = Path.of("/run");

  public static boolean isInside(Map<String, String> environment) {
    return environment.containsKey(INSIDE);
  }

  /** The best sandbox that this user may create. */
  public static Sandbox best() {
    Sandbox kind = isRoot() ? ADMINISTRATOR : USER;
    List<String> probe = kind.unshare();
    probe.add("true");
    try {
      Tools.run(probe);
      return kind;
    } catch (IOException refused) {
      // Most containers forbid it, even to root.
      return LOOPBACK;
    }
  }

  private static boolean isRoot() {
    try {
      return (Integer) Files.getAttribute(Path.of("/proc/self"), "unix:uid") == 0;
    } catch (IOException | UnsupportedOperationException notLinux) {
      return false;
    }
  }

  private List<String> unshare() {
    List<String> unshare = new ArrayList<>(List.of("unshare"));
    if (this == USER) {
      unshare.addAll(List.of("--user", "--map-root-user"));
    }
    unshare.addAll(AS_ROOT);
    return unshare;
  }

  /**
   * Runs {@code command} in a sandbox, and returns its exit code.
   *
   * @param light whether the load is too light or too short for the optimizing compiler to pay off
   */
  public int run(List<String> command, boolean light)
      throws IOException, InterruptedException, SandboxException {
    ProcessBuilder builder = around(command);
    builder.environment().put("STELE_NO_BUILD", "1");
    if (light) {
      builder.environment().merge(JAVA_OPTIONS, ONLY_C1, (given, more) -> more + " " + given);
    }
    Process process = builder.start();
    // The sandbox ends when this stream is closed, even if this process is killed.
    try (OutputStream alive = process.getOutputStream()) {
      return process.waitFor();
    } finally {
      process.destroy();
    }
  }

  /**
   * A process that runs {@code command} in a sandbox, with the output of this process. The command
   * has to end when its standard input does, so that it does not outlive this process.
   *
   * @throws SandboxException when this machine lacks a program
   */
  public ProcessBuilder around(List<String> command) throws IOException, SandboxException {
    ProcessBuilder builder =
        new ProcessBuilder()
            .redirectOutput(ProcessBuilder.Redirect.INHERIT)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    Map<String, String> environment = builder.environment();
    Tools.withAdministratorsPath(environment);
    environment.put(INSIDE, name());
    environment.put(USERS_OPTIONS, environment.getOrDefault(JAVA_OPTIONS, ""));
    List<String> whole;
    if (this == LOOPBACK) {
      Path folder = Files.createTempDirectory("stele-jepsen");
      String prefix = "127." + (PREFIXES + ProcessHandle.current().pid() % PREFIXES);
      Path hosts = folder.resolve("hosts");
      Files.writeString(hosts, LoopbackNetwork.names(prefix, Network.HARNESS));
      environment.put(FOLDER, folder.toString());
      environment.put(LoopbackNetwork.PREFIX, prefix);
      environment.merge(
          JAVA_OPTIONS, LoopbackNetwork.javaOption(hosts), (given, more) -> given + " " + more);
      whole = new ArrayList<>(List.of("bash", "-c", GUARDED, folder.toString()));
    } else {
      Tools.require(List.of("nsenter", "ip", "mount"));
      whole = unshare();
    }
    whole.addAll(command);
    return builder.command(whole);
  }

  /** The JVM flags that the user set outside of this process's sandbox; usually none. */
  public static String usersJavaOptions(Map<String, String> environment) {
    return environment.getOrDefault(USERS_OPTIONS, "");
  }

  /** The folder of this process's sandbox, which is deleted at the end. */
  public static Path root(Map<String, String> environment) {
    return hasNamespaces(environment)
        ? ROOT
        : Path.of(Objects.requireNonNull(environment.get(FOLDER)));
  }

  /** Whether the sandbox that this process runs in has namespaces. */
  static boolean hasNamespaces(Map<String, String> environment) {
    return !LOOPBACK.name().equals(environment.get(INSIDE));
  }

  /** Whether disks can be mounted within. */
  public static boolean mayMountDisks(Map<String, String> environment) {
    return ADMINISTRATOR.name().equals(environment.get(INSIDE));
  }

  /** This machine lacks something that a run needs, or forbids it. The message says what to do. */
  public static final class SandboxException extends Exception {
    private static final long serialVersionUID = 1L;

    public SandboxException(String message) {
      super(message);
    }
  }

  /** Calls programs of the machine. */
  public static final class Tools {
    private static final long LONGEST_SECONDS = 60;

    /** Packages of Debian and Ubuntu. */
    private static final Map<String, String> PACKAGES =
        Map.ofEntries(
            Map.entry("fsfreeze", "util-linux"),
            Map.entry("tc", "iproute2"),
            Map.entry("unshare", "util-linux"),
            Map.entry("nsenter", "util-linux"),
            Map.entry("fallocate", "util-linux"),
            Map.entry("mount", "mount"),
            Map.entry("umount", "mount"),
            Map.entry("ip", "iproute2"),
            Map.entry("nft", "nftables"),
            Map.entry("mkfs.ext4", "e2fsprogs"),
            Map.entry("xfs_io", "xfsprogs"),
            Map.entry("gcc", "gcc libc6-dev"));

    private Tools() {}

    /**
     * Checks that these programs are installed.
     *
     * @throws SandboxException that lists missing programs, and how to install them
     */
    public static void require(Collection<String> programs) throws SandboxException {
      List<String> missing =
          programs.stream().distinct().filter(program -> !isThere(program)).sorted().toList();
      if (!missing.isEmpty()) {
        TreeSet<String> packages = new TreeSet<>();
        missing.forEach(program -> packages.add(PACKAGES.getOrDefault(program, program)));
        throw new SandboxException(
            "missing: "
                + String.join(", ", missing)
                + ". Debian and Ubuntu: apt install "
                + String.join(" ", packages));
      }
    }

    /** Whether a program is on this user's path or on an administrator's. */
    static boolean isThere(String program) {
      List<String> folders = new ArrayList<>(List.of("/usr/sbin", "/sbin"));
      folders.addAll(
          List.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1)));
      return folders.stream().anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
    }

    /**
     * Runs a program to its end.
     *
     * @return its output
     * @throws IOException when it fails; the message has its output
     */
    public static String run(String... command) throws IOException {
      return run(List.of(command));
    }

    public static String run(List<String> command) throws IOException {
      Process process = start(command);
      try {
        String said =
            new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        if (!process.waitFor(LONGEST_SECONDS, TimeUnit.SECONDS)) {
          throw new IOException(String.join(" ", command) + " does not end");
        }
        if (process.exitValue() != 0) {
          throw new IOException(String.join(" ", command) + ": " + said);
        }
        return said;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted at " + String.join(" ", command), e);
      } finally {
        process.destroyForcibly();
      }
    }

    /** Builds a library for preloading, with gcc, and puts it beside its source. */
    public static Path library(Path source) throws IOException {
      Path library = Path.of(source.toString().replaceFirst("\\.c$", ".so"));
      run("gcc", "-shared", "-fPIC", "-O2", "-o", library.toString(), source.toString(), "-ldl");
      return library;
    }

    private static Process start(List<String> command) throws IOException {
      ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
      withAdministratorsPath(builder.environment());
      return builder.start();
    }

    /** Adds the folders of an administrator's path, which a user's often lacks. */
    static void withAdministratorsPath(Map<String, String> environment) {
      Map<String, String> copy = new TreeMap<>(environment);
      environment.put("PATH", copy.getOrDefault("PATH", "/usr/bin:/bin") + ":/usr/sbin:/sbin");
    }
  }
}
