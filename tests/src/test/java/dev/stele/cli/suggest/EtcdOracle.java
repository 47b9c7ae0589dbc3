// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.suggest;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun.Result;
import dev.stele.cli.output.Json;
import dev.stele.server.testing.FreePorts;
import dev.stele.testsupport.EtcdProcess;
import dev.stele.testsupport.Programs;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/** Real etcd with the seeds that are etcd keys, and real etcdctl. */
final class EtcdOracle implements AutoCloseable {
  private final Path etcdctl = Programs.require("etcdctl", "etcd-client");
  private final Path directory;
  private final EtcdProcess etcd;

  EtcdOracle(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
    etcd = EtcdProcess.start(directory, FreePorts.find(2), "http");
  }

  String endpoint() {
    return etcd.endpoint();
  }

  /** Deletes the other keys, writes the seeds, and returns the revision of that write. */
  long seed() throws Exception {
    StringBuilder txn = new StringBuilder("\n");
    state().keySet().stream()
        .filter(key -> !SeededStore.SEEDS.containsKey(key))
        .forEach(key -> txn.append("del " + key + "\n"));
    SeededStore.SEEDS.entrySet().stream()
        .filter(seed -> seed.getKey().startsWith("/"))
        .forEach(seed -> txn.append("put " + seed.getKey() + " " + seed.getValue() + "\n"));
    String result = run(List.of("txn", "-w=json"), txn + "\n\n").out();
    return Json.read(result).at("/header/revision").asLong();
  }

  Map<String, String> state() throws Exception {
    Map<String, String> state = new TreeMap<>();
    List<String> lines = run(List.of("get", "/", "--prefix"), "").out().lines().toList();
    for (int i = 0; i < lines.size(); i += 2) {
      state.put(lines.get(i), lines.get(i + 1));
    }
    return state;
  }

  Result run(List<String> words, String input) throws Exception {
    Path out = directory.resolve("out");
    Process process = start(words, input, out);
    try {
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).as("%s", words).isTrue();
      return new Result(process.exitValue(), Files.readString(out), "");
    } finally {
      process.destroyForcibly();
    }
  }

  Process start(List<String> words, String input, Path out) throws IOException {
    Path in = Files.writeString(Files.createTempFile(directory, "in", ""), input);
    ProcessBuilder builder =
        new ProcessBuilder(etcdctl.toString(), "--dial-timeout=30s", "--command-timeout=30s")
            .directory(directory.toFile())
            .redirectInput(in.toFile())
            .redirectOutput(out.toFile())
            .redirectError(Redirect.DISCARD);
    if (words.stream().noneMatch(word -> word.startsWith("--endpoints"))) {
      builder.command().add("--endpoints=" + etcd.endpoint());
    }
    builder.command().addAll(words);
    return builder.start();
  }

  @Override
  public void close() {
    etcd.close();
  }
}
