// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.replica;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.Terminal;
import dev.stele.cli.command.fact.FactJson;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.client.Fact;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.client.replica.ReplicaView;
import dev.stele.snapshot.FileAccess;
import dev.stele.snapshot.WholeFile;
import dev.stele.snapshot.place.SnapshotCatalogue;
import dev.stele.tls.internal.PlatformFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Files that mirror a replica's state. Not thread-safe. */
interface ReplicaOutput {
  /** Writes {@code view} into them. Returns whether a file has changed. */
  boolean show(ReplicaView view) throws IOException;

  /** Restores files that were deleted or changed since {@code view} was written; returns alike. */
  boolean repair(ReplicaView view) throws IOException;

  /** The file that reports the age of the state. */
  Optional<StatusFile> status();

  /** What the files lack of the last state, although {@link #show} has returned. */
  default List<String> problems() {
    return List.of();
  }

  /** Writes all facts as JSON, or else the value of the only fact, if it exists. */
  static ReplicaView write(ReplicaView view, boolean isValue, OutputStream out) throws IOException {
    if (!isValue) {
      return ReplicaJson.write(view, out);
    }
    for (Fact<byte[]> fact : view) {
      out.write(FactJson.value(fact));
    }
    return view;
  }

  /** All facts, or one value, in a file that is replaced as a whole. */
  final class FileTarget implements ReplicaOutput {
    private final Path file;
    private final boolean isValue;
    private Optional<FileAccess> access = Optional.empty();
    private List<Object> written = List.of();
    private boolean lacksValue;

    FileTarget(Path file, boolean isValue) {
      this.file = file;
      this.isValue = isValue;
    }

    @Override
    public boolean show(ReplicaView view) throws IOException {
      // An absent key is no empty document, and the user may have made the file.
      lacksValue = isValue && view.size() == 0;
      boolean isChanged = !lacksValue && !(isValue && has(FactJson.value(view.iterator().next())));
      if (isChanged) {
        // A file that was deleted comes back with the mode and owner that it had.
        WholeFile.write(file, access, out -> write(view, isValue, out));
      }
      access = FileAccess.of(file);
      written = stamp();
      return isChanged;
    }

    private boolean has(byte[] value) throws IOException {
      return Files.isRegularFile(file)
          && Files.size(file) == value.length
          && Arrays.equals(Files.readAllBytes(file), value);
    }

    @Override
    public boolean repair(ReplicaView view) throws IOException {
      if (stamp().equals(written)) {
        access = FileAccess.of(file);
        return false;
      }
      return show(view);
    }

    @Override
    public List<String> problems() {
      return lacksValue
          ? List.of("the key does not exist, so " + file + " is left as it is")
          : List.of();
    }

    private List<Object> stamp() throws IOException {
      try {
        BasicFileAttributes now = Files.readAttributes(file, BasicFileAttributes.class);
        return List.of(PlatformFiles.identity(file), now.size(), now.lastModifiedTime());
      } catch (NoSuchFileException deleted) {
        return List.of("deleted");
      }
    }

    @Override
    public Optional<StatusFile> status() {
      return Optional.of(new StatusFile(file.resolveSibling(file.getFileName() + ".status"), true));
    }
  }

  /** Standard output or a pipe, which gets one document for each state and has no status file. */
  record StreamTarget(Terminal terminal, Path given, boolean isValue) implements ReplicaOutput {
    @Override
    public boolean show(ReplicaView view) {
      try {
        FileArguments.write(terminal, given, out -> write(view, isValue, out));
        return true;
      } catch (IOException e) {
        // A retry would append to half a document.
        throw CliException.file(given, e);
      }
    }

    @Override
    public boolean repair(ReplicaView view) {
      return false;
    }

    @Override
    public Optional<StatusFile> status() {
      return Optional.empty();
    }
  }

  /**
   * Reports the age of the files next to it, and which program maintains them.
   *
   * @param file replaced as a whole
   * @param followsLink false in a directory, outside of which nothing is written
   */
  record StatusFile(Path file, boolean followsLink) {
    private static final String KEEPER = "\"keptBy\":\"stele replica run\"";

    /**
     * A replica deletes files in its directory, so it must not mistake another program's
     * status.json for its own.
     */
    boolean isOurs() throws IOException {
      return Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
          && Files.readString(file).contains(KEEPER);
    }

    /** What the last run wrote; no fields if that is lost. */
    JsonNode read() throws IOException {
      try {
        return Files.isRegularFile(file)
            ? Json.read(new String(Files.readAllBytes(file), StandardCharsets.UTF_8))
            : Json.object();
      } catch (JacksonException _) {
        return Json.object();
      }
    }

    /** Blocks on the disk. */
    void write(ObjectNode status) throws IOException {
      if (!followsLink && Files.isSymbolicLink(file)) {
        Files.delete(file);
      }
      String fields = Json.write(status).substring(1);
      String text = "{" + KEEPER + (fields.equals("}") ? "" : ",") + fields + "\n";
      WholeFile.write(
          file,
          Optional.empty(),
          out -> {
            out.write(text.getBytes(StandardCharsets.UTF_8));
            return text;
          });
    }
  }

  /**
   * The machine-readable output. A body's format does not depend on whether the store is reachable:
   * JSON if it parses as JSON, otherwise Base64.
   */
  final class ReplicaJson {
    private static final FactJson FACTS =
        new FactJson(fact -> BodyFormat.decode(BodyFormat.kindOf(fact.key().text()), fact.body()));

    private ReplicaJson() {}

    /** The origin of a state. */
    static ObjectNode head(ReplicaView view) {
      return Json.object()
          .put("clusterId", view.clusterId())
          .put("epoch", view.epoch())
          .put("revision", view.revision())
          .put("presentAt", presentAt(view).toString());
    }

    /** When the state was last known to be current. */
    private static Instant presentAt(ReplicaView view) {
      return Instant.now().minus(view.age()).truncatedTo(ChronoUnit.MILLIS);
    }

    /**
     * Omits the author and the time: a replica that starts from a file may not know them, and would
     * rewrite all files.
     */
    private static String json(Fact<byte[]> fact) {
      return Json.write(FACTS.withoutOrigin(fact, true));
    }

    /** One fact, on one line. */
    static byte[] fact(Fact<byte[]> fact) {
      return (json(fact) + "\n").getBytes(StandardCharsets.UTF_8);
    }

    /** All facts in one document, a line each. */
    static ReplicaView write(ReplicaView view, OutputStream out) throws IOException {
      String head = Json.write(head(view));
      out.write(
          (head.substring(0, head.length() - 1) + ",\"facts\":[").getBytes(StandardCharsets.UTF_8));
      String split = "\n";
      for (Fact<byte[]> fact : view) {
        out.write((split + json(fact)).getBytes(StandardCharsets.UTF_8));
        split = ",\n";
      }
      out.write("\n]}\n".getBytes(StandardCharsets.UTF_8));
      return view;
    }

    /**
     * The replica's status relative to the written files.
     *
     * @param written the state in the files
     */
    static ObjectNode status(ReplicaView written, ReplicaStatus status) {
      ObjectNode node =
          head(written)
              .put("ageMillis", written.age().toMillis())
              .put("facts", written.size())
              .put("source", written.source().name());
      status
          .refused()
          .ifPresent(refused ->
              node.putObject("refused")
                  .put("revision", refused.revision())
                  .put("reason", refused.reason()));
      status.trouble().ifPresent(trouble -> node.put("trouble", trouble));
      if (SnapshotCatalogue.failures() > 0) {
        node.put("placeFailures", SnapshotCatalogue.failures());
      }
      return node;
    }
  }
}
