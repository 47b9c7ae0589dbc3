// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.command.ReplicaOutput.ReplicaJson;
import dev.stele.cli.command.ReplicaOutput.StatusFile;
import dev.stele.cli.output.Json;
import dev.stele.client.Fact;
import dev.stele.client.replica.ReplicaView;
import dev.stele.snapshot.FileAccess;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A folder with a file for each fact, replaced when the fact changes and deleted with it. Nothing
 * is synced, since the next run compares all files with the facts before it leaves one alone.
 */
final class DirectoryTarget implements ReplicaOutput {
  private static final String STATUS = "status.json";

  /** What is being written. No part of a key becomes a name that begins with a dot. */
  private static final String PART = ".part";

  private final Path folder;
  private final StatusFile status;
  private @Nullable ReplicaView shown;
  private @Nullable IOException failure;

  /** Writes or deletes one file. */
  @FunctionalInterface
  private interface Change {
    void make() throws IOException;
  }

  private DirectoryTarget(Path folder, StatusFile status) {
    this.folder = folder;
    this.status = status;
  }

  /**
   * Takes a folder, which is made when it is missing. What no key has a file for is deleted there,
   * so it must be empty, or one that was kept so before.
   */
  static DirectoryTarget open(Path folder) throws IOException {
    Files.createDirectories(folder);
    Path real = folder.toRealPath();
    StatusFile status = new StatusFile(real.resolve(STATUS));
    if (!status.isOurs()) {
      try (Stream<Path> files = Files.list(real)) {
        if (files.anyMatch(file -> !file.endsWith(OutputLock.NAME))) {
          throw CliException.badInput(
              "--to-dir",
              folder
                  + " contains files that 'stele replica run' did not write: use an empty"
                  + " directory");
        }
      }
      // Before the first fact, so that a run that was cut off can be taken up.
      status.write(Json.object());
    }
    return new DirectoryTarget(real, status);
  }

  @Override
  public void writeStatus(ObjectNode now) throws IOException {
    if (Files.isSymbolicLink(status.file())) {
      // Nothing is written outside the directory.
      Files.delete(status.file());
    }
    status.write(now);
  }

  @Override
  public void repair(ReplicaView view) throws IOException {
    shown = null;
    show(view);
  }

  @Override
  public void show(ReplicaView view) throws IOException {
    ReplicaView before = shown;
    // Of a change that is cut off nobody knows what was written: all files are compared then.
    shown = null;
    failure = null;
    if (before == null) {
      showFirst(view);
    } else {
      showChanges(before, view);
    }
    IOException first = failure;
    if (first != null) {
      throw first;
    }
    shown = view;
  }

  /** One file that can't be changed keeps no other from showing what is. */
  private void attempt(Change change) {
    try {
      change.make();
    } catch (IOException e) {
      failure = failure == null ? e : failure;
    }
  }

  private void showFirst(ReplicaView view) throws IOException {
    Set<Path> files = new HashSet<>();
    for (Fact<byte[]> fact : view) {
      Path file = file(fact);
      files.add(file);
      attempt(() -> put(file, fact));
    }
    Files.walkFileTree(folder, new Cleaner(files));
  }

  /** Both are in key order, and a fact that has not changed is the same object in both. */
  @SuppressWarnings("ReferenceEquality")
  private void showChanges(ReplicaView before, ReplicaView now) throws IOException {
    Iterator<Fact<byte[]>> olds = before.iterator();
    Iterator<Fact<byte[]>> news = now.iterator();
    Fact<byte[]> old = next(olds);
    Fact<byte[]> fresh = next(news);
    while (old != null || fresh != null) {
      int order = compare(old, fresh);
      if (order < 0 && old != null) {
        Path gone = file(old);
        attempt(() -> delete(gone));
      } else if (fresh != null && old != fresh) {
        Fact<byte[]> changed = fresh;
        attempt(() -> put(file(changed), changed));
      }
      old = order <= 0 ? next(olds) : old;
      fresh = order >= 0 ? next(news) : fresh;
    }
  }

  private static @Nullable Fact<byte[]> next(Iterator<Fact<byte[]>> facts) {
    return facts.hasNext() ? facts.next() : null;
  }

  /** The end comes behind everything. */
  private static int compare(@Nullable Fact<byte[]> one, @Nullable Fact<byte[]> other) {
    if (one == null || other == null) {
      return one == null ? 1 : -1;
    }
    return Arrays.compareUnsigned(one.key().utf8(), other.key().utf8());
  }

  private Path file(Fact<byte[]> fact) {
    return folder.resolve(FactFiles.path(fact.key().text()));
  }

  private void put(Path file, Fact<byte[]> fact) throws IOException {
    byte[] text = ReplicaJson.fact(fact);
    if (!has(file, text)) {
      makeFolder(file.getParent());
      Path part = file.resolveSibling(PART);
      Files.deleteIfExists(part);
      try (OutputStream out = Files.newOutputStream(part, StandardOpenOption.CREATE_NEW)) {
        Optional<FileAccess> access = FileAccess.of(file);
        if (access.isPresent() && !Files.isSymbolicLink(file)) {
          access.get().giveTo(part, file);
        }
        out.write(text);
      }
      Files.move(part, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }
  }

  /**
   * Step by step: nothing is made behind a link that somebody has put there. A file in the way is
   * no fact's.
   */
  private void makeFolder(Path inner) throws IOException {
    if (inner.equals(folder) || Files.isDirectory(inner, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    if (Files.isSymbolicLink(inner)) {
      throw new IOException(inner + " is a symbolic link, which could lead outside " + folder);
    }
    makeFolder(inner.getParent());
    Files.deleteIfExists(inner);
    Files.createDirectory(inner);
  }

  private static boolean has(Path file, byte[] text) throws IOException {
    try {
      return Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
          && Files.size(file) == text.length
          && Arrays.equals(Files.readAllBytes(file), text);
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /** With the folders that are empty then. */
  private void delete(Path file) throws IOException {
    Files.deleteIfExists(file);
    try {
      for (Path parent = file.getParent(); !parent.equals(folder); parent = parent.getParent()) {
        Files.deleteIfExists(parent);
      }
    } catch (DirectoryNotEmptyException e) {
      return;
    }
  }

  /** Deletes the files of facts that were deleted while nobody kept the folder. */
  private final class Cleaner extends SimpleFileVisitor<Path> {
    private final Set<Path> wanted;

    Cleaner(Set<Path> wanted) {
      this.wanted = Collections.unmodifiableSet(wanted);
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
      if (!wanted.contains(file) && !file.getParent().equals(folder)) {
        delete(file);
      }
      return FileVisitResult.CONTINUE;
    }
  }

  /**
   * Names of files for keys: {@code desired/prod/web} is {@code desired/prod/web.json}. Two keys
   * never have the same file, no file is where another key needs a folder, and none lies outside.
   *
   * <p>Letters, digits, {@code -}, {@code _} and dots that are not the first character stay as they
   * are. Every other byte of a part's UTF-8 is {@code %} and two hexadecimal digits. Of a part that
   * becomes longer than {@link #MAX_PART} the beginning is kept, with {@code %~} and a digest.
   */
  static final class FactFiles {
    static final String SUFFIX = ".json";

    /** Characters of a part of the path: file systems take 255 bytes, and a suffix comes behind. */
    static final int MAX_PART = 200;

    private static final int KEPT = 160;
    private static final int DIGEST_BYTES = 16;
    private static final String PLAIN = "-_.";

    // What no part of a key becomes, for an empty part and for a key without a kind: no store has
    // such
    // keys, but a file may.
    private static final String EMPTY = "%";
    private static final String NO_KIND = "%0";

    private FactFiles() {}

    /** Where the fact of {@code key} lies in a folder: at least one folder deeper. */
    static Path path(String key) {
      String[] parts = key.split("/", -1);
      Path path = Path.of(parts.length == 1 ? NO_KIND : folder(parts[0]));
      for (String part : Arrays.asList(parts).subList(1, Math.max(1, parts.length - 1))) {
        path = path.resolve(folder(part));
      }
      return path.resolve(escaped(parts[parts.length - 1]) + SUFFIX);
    }

    /** Never ends as a file does. */
    private static String folder(String part) {
      String name = escaped(part);
      return name.endsWith(SUFFIX)
          ? name.substring(0, name.length() - SUFFIX.length()) + "%2E" + SUFFIX.substring(1)
          : name;
    }

    private static String escaped(String part) {
      if (part.isEmpty()) {
        return EMPTY;
      }
      StringBuilder name = new StringBuilder();
      for (byte octet : part.getBytes(StandardCharsets.UTF_8)) {
        char character = (char) (octet & 0xFF);
        boolean letter =
            (character >= 'a' && character <= 'z')
                || (character >= 'A' && character <= 'Z')
                || (character >= '0' && character <= '9');
        boolean plain = PLAIN.indexOf(character) >= 0 && !(character == '.' && name.isEmpty());
        if (letter || plain) {
          name.append(character);
        } else {
          name.append(String.format(Locale.ROOT, "%%%02X", (int) character));
        }
      }
      return name.length() <= MAX_PART ? name.toString() : name.substring(0, KEPT) + digest(part);
    }

    private static String digest(String part) {
      try {
        byte[] digest =
            MessageDigest.getInstance("SHA-256").digest(part.getBytes(StandardCharsets.UTF_8));
        return "%~" + HexFormat.of().formatHex(digest, 0, DIGEST_BYTES);
      } catch (NoSuchAlgorithmException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
