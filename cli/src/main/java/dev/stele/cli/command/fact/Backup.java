// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.FileProblem;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.FactProgress;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.server.api.etcd.snapshot.EtcdSnapshotReader;
import dev.stele.server.api.etcd.snapshot.KeyEntry;
import dev.stele.server.api.etcd.snapshot.SteleOrigin;
import dev.stele.server.common.ScratchFile;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.KindNames;
import dev.stele.snapshot.Identities;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import dev.stele.snapshot.place.SnapshotPlaces;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** The snapshot that {@code --from} names: a file of Stele or etcd, or one in a place. */
final class Backup implements AutoCloseable {
  private static final String OPTION = "--from";

  private final Deque<Closeable> opened = new ArrayDeque<>();
  private final Terminal terminal;
  private final Identities identities;

  /** Facts in key order. */
  interface Cursor {
    Optional<Fact<byte[]>> next() throws IOException;
  }

  /**
   * @param clusterId empty if etcd wrote the file
   * @param kinds empty for all
   */
  record Content(
      Optional<String> clusterId,
      long revision,
      Optional<Instant> takenAt,
      List<String> kinds,
      Cursor facts) {
    /** The next fact in the scope. Empty once the end of the file has confirmed them all. */
    Optional<Fact<byte[]>> next(KeyScope scope) throws IOException {
      Optional<Fact<byte[]>> next = facts.next();
      while (next.isPresent() && !scope.contains(next.get().key().text())) {
        next = facts.next();
      }
      return next;
    }
  }

  Backup(Terminal terminal, Identities identities) {
    this.terminal = terminal;
    this.identities = identities;
  }

  static boolean isPlace(Terminal terminal, String given) {
    return given.matches("\\w+:/.*") || Files.isDirectory(terminal.resolve(Path.of(given)));
  }

  /**
   * The newest wanted snapshot. A damaged one is an error, because an older one is another target.
   */
  Content openPlace(String given, Predicate<SnapshotHeader> isWanted) throws IOException {
    SnapshotPlace place;
    try {
      place = SnapshotPlaces.open(given, terminal.directory());
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw CliException.badInput(OPTION, String.valueOf(e.getMessage()));
    }
    opened.push(place::close);
    try {
      List<PublishedSnapshot> all = place.list();
      for (PublishedSnapshot snapshot : all) {
        SnapshotReader reader = new SnapshotReader(identities.decrypt(place.read(snapshot)));
        if (isWanted.test(reader.header())) {
          return content(reader);
        }
        reader.close();
      }
      throw CliException.badInput(
              OPTION,
              place + " has no " + (all.isEmpty() ? "published snapshot" : "snapshot that old"))
          .withAdvice("Nothing was changed. 'stele snapshot list PLACE' shows the snapshots.");
    } catch (SnapshotException invalid) {
      throw invalid;
    } catch (IOException e) {
      throw CliException.place("cannot read " + place + ": " + FileProblem.of(e));
    }
  }

  Content openFile(Path file, FactProgress progress) throws IOException {
    InputStream raw = FileArguments.open(terminal, file);
    opened.push(raw);
    InputStream plain = identities.decrypt(raw);
    PushbackInputStream in = new PushbackInputStream(plain, EtcdSnapshotReader.START_BYTES);
    byte[] start = in.readNBytes(EtcdSnapshotReader.START_BYTES);
    in.unread(start);
    if (!EtcdSnapshotReader.isDatabase(start)) {
      return content(new SnapshotReader(in));
    }
    Path scratch = Path.of(System.getProperty("java.io.tmpdir"));
    boolean isSeekable = plain.equals(raw) && !FileArguments.isPiped(terminal, file);
    FileChannel channel =
        isSeekable ? FileChannel.open(terminal.resolve(file)) : scratchFile(scratch);
    opened.push(channel);
    if (!isSeekable) {
      in.transferTo(Channels.newOutputStream(channel));
    }
    try {
      return content(EtcdSnapshotReader.open(channel, scratch, progress.ofEtcdSnapshot()));
    } catch (SnapshotException e) {
      throw CliException.badInput(OPTION, String.valueOf(e.getMessage()))
          .withAdvice("Nothing was changed. Use a complete file from 'etcdctl snapshot save'.");
    }
  }

  private Content content(SnapshotReader reader) {
    opened.push(reader::close);
    SnapshotHeader header = reader.header();
    return new Content(
        Optional.of(header.clusterId()),
        header.revision(),
        Optional.of(header.takenAt()).filter(Instant.EPOCH::isBefore),
        header.kinds(),
        () -> reader.next().map(Backup::fact));
  }

  private Content content(EtcdSnapshotReader reader) throws IOException {
    opened.push(reader);
    KeyEntry.Cursor keys = reader.keys();
    return new Content(
        reader.origin().map(SteleOrigin::clusterId),
        reader.revision(),
        Optional.empty(),
        List.of(KindNames.ETCD),
        () -> {
          KeyEntry key = keys.next();
          return key == null ? Optional.empty() : Optional.of(fact(reader.load(key)));
        });
  }

  private static Fact<byte[]> fact(SnapshotFact saved) {
    return new Fact<>(
        Keys.raw(saved.key()),
        saved.body(),
        saved.createRevision(),
        saved.modRevision(),
        saved.version(),
        saved.lease().map(lease -> new LeaseRef(lease.name(), lease.token())),
        saved.by(),
        saved.timeMillis());
  }

  private static Fact<byte[]> fact(KeyValue saved) {
    return new Fact<>(
        Keys.raw(EtcdKeys.encode(Bytes.wrap(saved.getKey().toByteArray())).toString()),
        saved.getValue().toByteArray(),
        saved.getCreateRevision(),
        saved.getModRevision(),
        saved.getVersion(),
        saved.getLease() == EtcdKeys.NO_LEASE
            ? Optional.empty()
            : Optional.of(
                new LeaseRef(EtcdKeys.leaseName(saved.getLease()), saved.getModRevision())));
  }

  @Override
  public void close() throws IOException {
    for (Closeable each : opened) {
      each.close();
    }
  }

  private static FileChannel scratchFile(Path directory) throws IOException {
    try {
      return ScratchFile.open(directory, "stele-input-");
    } catch (IOException e) {
      throw TemporaryFiles.unusable(e);
    }
  }
}
