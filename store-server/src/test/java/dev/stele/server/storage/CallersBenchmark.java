// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Principal.Kind;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryApplier.Decided;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.micro.Microbenchmark;
import dev.stele.server.micro.Puts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;

/** What it adds to an entry of 512 puts that they have callers, and that these need rights. */
@State(Scope.Benchmark)
public class CallersBenchmark extends Microbenchmark {
  private static final Stamp STAMP = new Stamp(1, 0, 0);
  private static final Principal NODE = new Principal("spiffe://prod/node/n0", Kind.NODE, "");
  private static final int COMMANDS = 512;

  /** The number of different callers; 0 for a store that knows none. */
  @Param({"0", "1", "512"})
  public int callers;

  private Path directory;
  private RocksStateStore store;
  private List<Command> entry;

  /** Writes the facts that the benchmark writes again, and gives each caller its role. */
  @Setup
  public void open() throws IOException {
    directory = Files.createTempDirectory("callers-benchmark");
    store = RocksStateStore.open(directory, StorageSettings.defaults());
    Writer writer = new Writer(store);
    int level = callers == 0 ? FeatureLevels.PERMISSIONS - 1 : FeatureLevels.PERMISSIONS;
    writer.apply(new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>()));
    writer.apply(new Puts().plain(Puts.KEYS).toArray(new Command[0]));
    List<Command> puts = new Puts().underSessions(COMMANDS);
    if (callers == 0) {
      entry = puts;
      return;
    }
    permit(writer, "role/writer", "write desired/\nwrite config/");
    entry = new ArrayList<>();
    for (int i = 0; i < COMMANDS; i++) {
      Principal caller =
          new Principal("spiffe://prod/client/" + i % callers, Kind.CLIENT, "ab".repeat(32));
      if (i < callers) {
        permit(writer, "grant/" + i, "name " + caller.name() + "\nrole writer");
      }
      entry.add(new CallerCommand(caller, puts.get(i)));
    }
    permit(writer, "mode", "enforce");
  }

  private static void permit(Writer writer, String name, String body) {
    writer.apply(new CallerCommand(NODE, Writer.put("stele-auth/" + name, body)));
  }

  /** Deletes the store. */
  @TearDown
  public void close() throws IOException {
    store.close();
    try (Stream<Path> files = Files.walk(directory)) {
      files.sorted(Comparator.reverseOrder()).forEach(CallersBenchmark::delete);
    }
  }

  private static void delete(Path file) {
    try {
      Files.delete(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** At every node. */
  @Benchmark
  public Decided decide() {
    return EntryApplier.decide(store.latest(), STAMP, entry);
  }
}
