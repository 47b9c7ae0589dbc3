// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.history;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Reads and writes history files: a header, and a line for each operation. */
public final class HistoryFile {
  private HistoryFile() {}

  /**
   * The lines of a history, in JSON.
   *
   * <p>The first line has the format and its version. A change of what a line means needs a new
   * version. The last one is {@code {"end":N}}.
   */
  static final class HistoryFormat {
    static final int VERSION = 1;

    private static final String NAME = "stele-history";
    private static final String FORMAT = "format";

    /** The beginning of the first line in every version. */
    static final String START = "{\"" + FORMAT + "\":\"" + NAME + "\"";

    private static final String VERSION_FIELD = "version";
    private static final String END = "end";
    private static final String END_LINE = "{\"end\":";

    private static final JsonMapper MAPPER =
        JsonMapper.builderWithJackson2Defaults()
            .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .changeDefaultPropertyInclusion(any ->
                JsonInclude.Value.construct(
                    JsonInclude.Include.NON_NULL, JsonInclude.Include.ALWAYS))
            .build();
    private static final ObjectWriter WRITER = MAPPER.writerFor(Operation.class);
    private static final ObjectReader READER = MAPPER.readerFor(Operation.class);

    private HistoryFormat() {}

    static String header(HistoryHeader header) {
      ObjectNode node = MAPPER.createObjectNode().put(FORMAT, NAME).put(VERSION_FIELD, VERSION);
      node.put("workload", header.workload());
      header.about().forEach(node.putObject("about")::put);
      return node.toString();
    }

    static HistoryHeader header(String line) throws HistoryException {
      try {
        JsonNode node = MAPPER.readTree(line);
        int version = node.path(VERSION_FIELD).asInt(0);
        if (version != VERSION) {
          throw new HistoryException(
              "the history has format version "
                  + version
                  + ", but this program supports "
                  + VERSION);
        }
        var about = new java.util.TreeMap<String, String>();
        node.path("about")
            .properties()
            .forEach(e -> about.put(e.getKey(), e.getValue().asString("")));
        return new HistoryHeader(node.path("workload").asString(""), about);
      } catch (JacksonException e) {
        throw new HistoryException("line 1: " + e.getOriginalMessage());
      }
    }

    static String operation(Operation operation) {
      return WRITER.writeValueAsString(operation);
    }

    static Operation operation(String line, long number) throws HistoryException {
      try {
        Operation operation = READER.readValue(line);
        Completeness.check(operation);
        return operation;
      } catch (JacksonException e) {
        throw new HistoryException("line " + number + ": " + e.getOriginalMessage());
      } catch (IllegalArgumentException e) {
        throw new HistoryException("line " + number + ": " + e.getMessage());
      }
    }

    static boolean isEnd(String line) {
      return line.startsWith(END_LINE) && line.endsWith("}");
    }

    static String end(long operations) {
      return MAPPER.createObjectNode().put(END, operations).toString();
    }
  }

  /** Reads a file of {@link HistoryWriter}, one operation at a time. Not thread-safe. */
  public static final class HistoryReader implements AutoCloseable {
    private final BufferedReader in;
    private final HistoryHeader header;
    private long lines = 1;

    /**
     * Opens a file and reads its header.
     *
     * @throws HistoryException when it has none, or one of another version
     */
    public HistoryReader(Path file) throws IOException, HistoryException {
      in = Files.newBufferedReader(file);
      try {
        String first = in.readLine();
        if (first == null || !first.startsWith(HistoryFormat.START)) {
          throw new HistoryException("not a Stele history");
        }
        header = HistoryFormat.header(first);
      } catch (IOException | HistoryException | RuntimeException e) {
        in.close();
        throw e;
      }
    }

    /** Whether a file begins like a history of Stele, of any version. */
    public static boolean isHistory(Path file) throws IOException {
      try (InputStream in = Files.newInputStream(file)) {
        byte[] start = in.readNBytes(HistoryFormat.START.length());
        return new String(start, StandardCharsets.UTF_8).equals(HistoryFormat.START);
      }
    }

    public HistoryHeader header() {
      return header;
    }

    /**
     * The next operation; null after the last one.
     *
     * @throws HistoryException when the line is damaged, or the file ends before its history does
     */
    public @Nullable Operation next() throws IOException, HistoryException {
      String line = in.readLine();
      if (line == null) {
        throw cutShort();
      }
      lines++;
      if (HistoryFormat.isEnd(line)) {
        if (!line.equals(HistoryFormat.end(lines - 2))) {
          throw new HistoryException(
              String.format(
                  Locale.ROOT,
                  "line %d: the history ends with %s after %d operations: lines are missing",
                  lines,
                  line,
                  lines - 2));
        }
        return null;
      }
      try {
        return HistoryFormat.operation(line, lines);
      } catch (HistoryException damaged) {
        // A line that a crash truncated can only be the last one.
        throw in.read() < 0 ? cutShort() : damaged;
      }
    }

    private HistoryException cutShort() {
      return new HistoryException(
          String.format(
              Locale.ROOT,
              "the history is truncated after line %d: operations are missing, so it cannot"
                  + " be checked",
              lines));
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }

  /**
   * Writes a history during a run: a header line, a line for each operation in any order, and a
   * last line with their number. Without the last line the file counts as cut short, and is not
   * checked: if operations are missing, others seem wrong.
   *
   * <p>Thread-safe. Operations that are still open when a run ends have to be written too, as
   * unknown.
   */
  public static final class HistoryWriter implements AutoCloseable {
    private final BufferedWriter out;
    private long operations;
    private boolean finished;

    /** Creates the file, or replaces it. */
    public HistoryWriter(Path file, HistoryHeader header) throws IOException {
      out = Files.newBufferedWriter(file);
      line(HistoryFormat.header(header));
    }

    /** Adds an operation that has ended. */
    public synchronized void write(Operation operation) throws IOException {
      if (finished) {
        throw new IllegalStateException("the history is finished");
      }
      line(HistoryFormat.operation(operation));
      operations++;
    }

    /** Writes the last line: the history is complete. */
    public synchronized void finish() throws IOException {
      if (!finished) {
        finished = true;
        line(HistoryFormat.end(operations));
      }
    }

    private void line(String text) throws IOException {
      out.write(text);
      out.write('\n');
    }

    /** Closes the file. Without {@link #finish} it counts as cut short. */
    @Override
    public synchronized void close() throws IOException {
      finished = true;
      out.close();
    }
  }

  /**
   * The header of a history.
   *
   * @param workload its name
   * @param about what is needed to repeat the run: seed, commit, versions, faults, the command
   */
  public record HistoryHeader(String workload, Map<String, String> about) {
    public HistoryHeader {
      SortedMap<String, String> sorted = new TreeMap<>(about);
      about = java.util.Collections.unmodifiableSortedMap(sorted);
    }
  }

  /** A file that can't be checked: no history, damaged, cut short, or of an unknown format. */
  public static final class HistoryException extends Exception {
    private static final long serialVersionUID = 1L;

    /**
     * @param message what is wrong and where, for people
     */
    public HistoryException(String message) {
      super(message);
    }
  }

  /**
   * Finds missing fields: the JSON reader sets them to null, even if the record does not allow it.
   */
  static final class Completeness {
    private static final ClassValue<List<RecordComponent>> REQUIRED =
        new ClassValue<>() {
          @Override
          protected List<RecordComponent> computeValue(Class<?> type) {
            return java.util.Arrays.stream(type.getRecordComponents())
                .filter(component -> !component.getType().isPrimitive())
                .filter(
                    component -> !component.getAnnotatedType().isAnnotationPresent(Nullable.class))
                .toList();
          }
        };

    private Completeness() {}

    /**
     * Checks a record, and the records in it.
     *
     * @throws IllegalArgumentException that names the missing component
     */
    static void check(Record record) {
      for (RecordComponent component : REQUIRED.get(record.getClass())) {
        Object value = value(component, record);
        if (value == null) {
          throw new IllegalArgumentException(component.getName() + " is missing");
        }
        if (value instanceof Record inner) {
          check(inner);
        } else if (value instanceof List<?> list) {
          for (Object element : list) {
            if (element instanceof Record inner) {
              check(inner);
            }
          }
        }
      }
    }

    private static @Nullable Object value(RecordComponent component, Record record) {
      try {
        return component.getAccessor().invoke(record);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException("records of this package are open to it", e);
      }
    }
  }
}
