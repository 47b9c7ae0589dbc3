// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import dev.stele.jepsen.run.CellResult.CellFiles;
import dev.stele.jepsen.run.CellResult.Figures;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import dev.stele.jepsen.sandbox.Sandbox.Tools;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.ZipFile;

/** Executes test runs in sandboxes, and collects their results. */
public final class Campaign {
  /** In shorter runs the optimizing compiler costs the clients more than it saves. */
  private static final Duration WORTH_COMPILING = Duration.ofMinutes(2);

  private final Path folder;
  private final Sandbox sandbox;
  private final List<String> inside;
  private final Consumer<String> progress;

  /** Receives the results of a long campaign while it runs. */
  @FunctionalInterface
  public interface Progress {
    void results(List<CellResult> soFar) throws IOException;
  }

  /**
   * @param folder receives results, histories, logs and the report
   * @param sandbox where clusters run
   * @param inside the command that runs tests in the sandbox of its process; the test runs are
   *     appended to it
   * @param progress receives the progress, a line at a time
   */
  public Campaign(Path folder, Sandbox sandbox, List<String> inside, Consumer<String> progress) {
    this.folder = folder;
    this.sandbox = sandbox;
    this.inside = List.copyOf(inside);
    this.progress = progress;
  }

  /**
   * Runs the tests sequentially on one cluster, and starts a new cluster after a test breaks it.
   *
   * @throws SandboxException if this machine lacks a prerequisite; nothing was done
   */
  public List<CellResult> run(List<CellPlan> cells)
      throws IOException, InterruptedException, SandboxException {
    requireWhatTakes(cells);
    CellFiles files = new CellFiles(folder);
    for (CellPlan cell : cells) {
      files.forget(cell);
    }
    List<CellResult> results = new ArrayList<>();
    while (results.size() < cells.size()) {
      int code = runInside(cells.subList(results.size(), cells.size()));
      int before = results.size();
      for (CellPlan cell : cells.subList(before, cells.size())) {
        Optional<CellResult> result = files.read(cell);
        if (result.isEmpty()) {
          break;
        }
        results.add(result.get());
      }
      if (results.size() == before) {
        // The first of them did not finish. The others get a new cluster.
        results.add(cutShort(cells.get(before), code));
      }
    }
    return results;
  }

  /**
   * Runs each test on its own cluster, except those that this build has already finished. So a long
   * campaign can be interrupted and resumed. Results of another build are not used.
   *
   * @param soFar receives all results after each test run
   */
  public List<CellResult> resume(List<CellPlan> cells, Progress soFar)
      throws IOException, InterruptedException, SandboxException {
    CellFiles files = new CellFiles(folder);
    String build = BuildDigest.own();
    List<CellResult> results = new ArrayList<>();
    for (CellPlan cell : cells) {
      Optional<CellResult> kept = files.read(cell);
      Optional<CellResult> known = kept.filter(result -> build.equals(result.build()));
      String before = known.isPresent() ? ": was run before" : ": was run by another build before";
      progress.accept(
          String.format(
              Locale.ROOT,
              "cell %d of %d, %s%s",
              results.size() + 1,
              cells.size(),
              cell.name(),
              kept.isPresent() ? before : ""));
      results.add(known.isPresent() ? known.get() : run(List.of(cell)).get(0));
      soFar.results(List.copyOf(results));
    }
    return results;
  }

  private void requireWhatTakes(List<CellPlan> cells) throws SandboxException {
    List<String> tools = new ArrayList<>();
    for (CellPlan cell : cells) {
      tools.addAll(cell.fault().tools());
      if (!cell.fault().isPossibleIn(sandbox)) {
        throw new SandboxException(
            "fault "
                + cell.fault().id()
                + (sandbox == Sandbox.USER
                    ? " needs its own disks, which only root can mount"
                    : " needs namespaces, which this user cannot create: run it as root,"
                        + " outside a container"));
      }
    }
    if (sandbox == Sandbox.ADMINISTRATOR) {
      tools.addAll(List.of("mkfs.ext4", "umount"));
    }
    Tools.require(tools);
  }

  private int runInside(List<CellPlan> cells)
      throws IOException, InterruptedException, SandboxException {
    List<String> command = new ArrayList<>(inside);
    cells.forEach(cell -> command.add(cell.word()));
    Files.createDirectories(folder);
    Sandbox fitting = cells.get(0).fault().needsNames() ? Sandbox.LOOPBACK : sandbox;
    return fitting.run(command, cells.get(0).duration().compareTo(WORTH_COMPILING) < 0);
  }

  private static CellResult cutShort(CellPlan cell, int code) {
    return new CellResult(
        cell.nodes(),
        cell.fault().id(),
        cell.seed(),
        0,
        0,
        List.of(),
        List.of(),
        List.of(),
        List.of("the cell did not finish: the sandbox exited with code " + code),
        new Figures(1, List.of(), List.of(), List.of(), List.of()));
  }

  /**
   * Identifies a build by the content of its classes. Servers, clients and checkers all run from
   * this process's class path. A commit is not enough, because a tree may have uncommitted changes.
   */
  static final class BuildDigest {
    private static final int ID_LENGTH = 16;

    private BuildDigest() {}

    static String own() throws IOException {
      return of(System.getProperty("java.class.path"));
    }

    /**
     * The build of a class path. The order of its parts does not matter, because wildcards have
     * none.
     */
    static String of(String classPath) throws IOException {
      List<String> contents = new ArrayList<>();
      for (String part : classPath.split(File.pathSeparator, -1)) {
        Path path = Path.of(part);
        if (Files.isDirectory(path)) {
          addFolder(path, contents);
        } else if (Files.exists(path)) {
          addArchive(path, contents);
        }
      }
      Collections.sort(contents);
      try {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        byte[] hash = digest.digest(String.join("\n", contents).getBytes(StandardCharsets.UTF_8));
        return HexFormat.of().formatHex(hash).substring(0, ID_LENGTH);
      } catch (NoSuchAlgorithmException e) {
        throw new IllegalStateException("every Java has SHA-256", e);
      }
    }

    /** A jar's directory has the checksums already. */
    private static void addArchive(Path archive, List<String> contents) throws IOException {
      try (ZipFile zip = new ZipFile(archive.toFile())) {
        zip.stream()
            .filter(entry -> !entry.isDirectory())
            .forEach(entry -> contents.add(line(entry.getName(), entry.getSize(), entry.getCrc())));
      }
    }

    private static void addFolder(Path folder, List<String> contents) throws IOException {
      List<Path> files;
      try (Stream<Path> walk = Files.walk(folder)) {
        files = walk.filter(Files::isRegularFile).toList();
      }
      for (Path file : files) {
        CRC32 crc = new CRC32();
        byte[] bytes = Files.readAllBytes(file);
        crc.update(bytes);
        contents.add(line(folder.relativize(file).toString(), bytes.length, crc.getValue()));
      }
    }

    private static String line(String name, long size, long crc) {
      return name + " " + size + " " + crc;
    }
  }
}
