// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static dev.stele.bench.features.Trial.each;

import dev.stele.client.kind.Pool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The CLI. A baseline is one {@code stele get}, plus the plain calls of a warm Java client. */
final class CliJobs {
  private final Stage stage;
  private long commandNanos;

  CliJobs(Stage stage) {
    this.stage = stage;
  }

  List<Job> facts() {
    return List.of(
        job("list", 1000, t -> time(t.list(t.n), "list", t.stored(t.n))),
        job("list as JSON", 1000, t -> time(t.list(t.n), "list", t.stored(t.n), "-o", "json")),
        job(
            "list with a filter",
            1000,
            t -> time(t.list(t.n), "list", t.stored(t.n), "--where", "host=h0")),
        job(
            "watch",
            1000,
            t -> time(t.list(t.n), "watch", t.stored(t.n), "--initial", "--count", "" + t.n)),
        job(
            "patch of fields",
            50,
            t -> {
              String fields =
                  t.names().stream()
                      .map(name -> "\"f" + name + "\":1")
                      .collect(Collectors.joining(",", "{", "}"));
              t.store.facts().put(t.key(0), Item.of(0)).join();
              time(t.gets(1, 1).puts(1), "patch", t.prefix + 0, fields);
            }),
        job(
            "transaction",
            12,
            t -> {
              String puts =
                  lines(t).stream()
                      .map(put -> "{\"put\":" + put + "}")
                      .collect(Collectors.joining(",", "{\"then\":[", "]}"));
              time(t.batches(t.n), "txn", "--file", file(t, List.of(puts)));
            }),
        job(
            "history",
            100,
            t -> {
              each(t.n, 64, i -> t.store.facts().put(t.key(0), Item.of(i)).join());
              time(t.list(t.n), "history", t.prefix + 0);
            }));
  }

  List<Job> copies() {
    return List.of(
        job(
            "diff",
            200,
            t -> {
              String before = change(t);
              time(t.list(t.n).list(t.n), "diff", t.prefix, "--since", before);
            }),
        job(
            "revert",
            200,
            t -> {
              String before = change(t);
              time(t.list(t.n).list(t.n).batches(t.n), "revert", t.prefix, "--to", before, "--yes");
            }),
        job("export", 1000, t -> time(t.list(t.n), "export", t.stored(t.n))),
        job("import", 500, t -> time(t.batches(t.n), "import", file(t, lines(t)))),
        job(
            "snapshot",
            1000,
            t ->
                time(
                    t.list(t.n),
                    "snapshot",
                    "save",
                    t.id,
                    "--kind",
                    t.stored(t.n).replace("/", ""))),
        job("replica to a file", 1000, t -> replicate(t, "--to-file")),
        job("replica to a directory", 100, t -> replicate(t, "--to-dir")));
  }

  private void replicate(Trial t, String target) throws Exception {
    time(t.list(t.n), "replica", "run", "--once", "--selector", t.stored(t.n), target, t.id);
  }

  List<Job> leases() {
    return List.of(
        job(
            "list of leases",
            100,
            t -> {
              LeaseJobs.grant(t);
              time(t.list(t.n), "lease", "list", t.id + "/");
            }),
        job(
            "list of members",
            50,
            t -> {
              LeaseJobs.register(t);
              time(t.list(t.n), "member", "list", t.id + "/");
            }),
        job(
            "claims are added",
            200,
            t -> {
              t.store.claims().define(t.id, Pool.listed()).join();
              time(
                  t.batches(t.n),
                  Stream.concat(Stream.of("claim", "add", t.id), t.names().stream())
                      .toArray(String[]::new));
            }),
        job(
            "list of claims",
            200,
            t -> {
              LeaseJobs.pool(t);
              time(t.list(t.n), "claim", "list", t.id);
            }),
        job(
            "lease hold among leases",
            10,
            t -> {
              LeaseJobs.grant(t);
              time(t.puts(2), "lease", "hold", t.id, "--ttl", "10s", "--", "true");
            }));
  }

  private Job job(String name, int usual, Job.Body body) {
    return new Job(name, usual, t -> body.run(t.needs("a command", command(t))));
  }

  /** The fastest of three, measured once because each takes so long. */
  private long command(Trial t) throws Exception {
    if (commandNanos == 0) {
      String key = t.stored(1) + 0;
      long fastest = Long.MAX_VALUE;
      for (int i = 0; i < 3; i++) {
        fastest = Math.min(fastest, run(t, "get", key));
      }
      commandNanos = fastest;
    }
    return commandNanos;
  }

  /** Creates the trial's items and changes each, and returns the revision in between. */
  private static String change(Trial t) throws Exception {
    t.filled();
    long before = t.store.lastRevision();
    each(t.n, 64, i -> t.store.facts().put(t.key(i), Item.of(i + 1)).join());
    return Long.toString(before);
  }

  private static List<String> lines(Trial t) {
    return IntStream.range(0, t.n)
        .mapToObj(i -> "{\"key\":\"" + t.prefix + i + "\",\"body\":" + Item.json(i) + "}")
        .toList();
  }

  private String file(Trial t, List<String> lines) throws IOException {
    return Files.write(stage.directory.resolve(t.id), lines).toString();
  }

  private void time(Trial t, String... arguments) throws Exception {
    t.took(run(t, arguments));
  }

  private long run(Trial t, String... arguments) throws Exception {
    Path errors = stage.directory.resolve("cli.log");
    var command =
        new ProcessBuilder(
                Stream.concat(Stream.of(stage.launcher.toString()), Stream.of(arguments)).toList())
            .directory(stage.directory.toFile())
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(errors.toFile());
    command.environment().putAll(Map.of("STELE_NO_BUILD", "1", "STELE_ENDPOINTS", stage.endpoints));
    return Trial.nanos(() -> {
      Process process = command.start();
      t.open(process::destroyForcibly);
      if (process.waitFor() != 0) {
        throw new IOException("stele " + arguments[0] + " failed: " + Files.readString(errors));
      }
    });
  }
}
