// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.history;

import dev.stele.jepsen.history.HistoryFile.HistoryException;
import dev.stele.jepsen.history.Operation.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import us.bpsm.edn.EdnException;
import us.bpsm.edn.Keyword;
import us.bpsm.edn.parser.Parseable;
import us.bpsm.edn.parser.Parser;
import us.bpsm.edn.parser.Parsers;

/**
 * A history of Jepsen, as EDN or as a log. Rows are in the order of time, so their numbers serve as
 * the clock: row 7 is millisecond 7.
 */
public record JepsenHistory(JepsenHistory.Dialect dialect, List<Operation> operations) {
  private static final Pattern LOGGED =
      Pattern.compile("INFO +jepsen\\.util - (\\S+)\\s+:(\\w+)\\s+:(\\w+)\\s+(.*)");
  private static final long ROW_NANOS = 1_000_000;
  private static final Set<String> REGISTER = Set.of("read", "write", "cas");
  private static final Set<String> KV = Set.of("get", "put", "append");
  private static final Set<String> MUTEX = Set.of("acquire", "release");
  private static final Set<String> TXN = Set.of("txn");

  public JepsenHistory {
    operations = List.copyOf(operations);
  }

  /**
   * Reads a file and finds out its dialect.
   *
   * @param model of the history, needed if it has no operation; null if it is not given
   * @throws HistoryException when the dialect is unknown
   */
  public static JepsenHistory read(Path file, @Nullable String model)
      throws IOException, HistoryException {
    String text = Files.readString(file);
    try {
      boolean isLog = text.startsWith("INFO ");
      List<Row> rows = isLog ? log(text) : edn(text);
      Set<String> functions = rows.stream().map(Row::function).collect(Collectors.toSet());
      Dialect dialect = isLog ? Dialect.CAS_REGISTER : dialect(functions, model);
      return new JepsenHistory(dialect, operations(rows, dialect));
    } catch (EdnException
        | IllegalArgumentException
        | ClassCastException
        | NullPointerException e) {
      throw new HistoryException(
          "not a Stele history or a supported Jepsen history: " + e.getMessage());
    }
  }

  private static Dialect dialect(Set<String> functions, @Nullable String model) {
    if (functions.isEmpty()) {
      return Arrays.stream(Dialect.values())
          .filter(dialect -> dialect.model().equals(model))
          .findAny()
          .orElseThrow(() ->
              new IllegalArgumentException(
                  "cannot infer the model from its operations; specify --model"));
    } else if (REGISTER.containsAll(functions)) {
      return Dialect.KNOSSOS_CAS_REGISTER;
    } else if (KV.containsAll(functions)) {
      return Dialect.KV;
    } else if (MUTEX.containsAll(functions)) {
      return Dialect.MUTEX;
    } else if (TXN.containsAll(functions)) {
      return Dialect.LIST_APPEND;
    }
    throw new IllegalArgumentException("its operations are " + functions);
  }

  private static List<Row> log(String text) {
    List<Row> rows = new ArrayList<>();
    for (String line : text.lines().toList()) {
      Matcher parts = LOGGED.matcher(line);
      if (!parts.matches()) {
        throw new IllegalArgumentException("line " + (rows.size() + 1) + " is '" + line + "'");
      }
      Object value = values(parts.group(4)).get(0);
      rows.add(new Row(parts.group(1), parts.group(2), parts.group(3), null, value));
    }
    return rows;
  }

  private static List<Row> edn(String text) {
    List<?> values = values(text);
    // Rows are separate, or all in one list.
    if (values.size() == 1 && values.get(0) instanceof List<?> all) {
      values = all;
    }
    List<Row> rows = new ArrayList<>();
    for (Object value : values) {
      Map<?, ?> row = (Map<?, ?>) value;
      Object process = field(row, "process");
      if (!(process instanceof Keyword)) {
        rows.add(
            new Row(
                process == null ? "" : process.toString(),
                name(field(row, "type"), ""),
                name(field(row, "f"), "txn"),
                field(row, "key"),
                field(row, "value")));
      }
    }
    return rows;
  }

  private static List<@Nullable Object> values(String text) {
    Parseable input = Parsers.newParseable(text);
    Parser parser = Parsers.newParser(Parsers.defaultConfiguration());
    List<@Nullable Object> values = new ArrayList<>();
    Object value = parser.nextValue(input);
    while (value != Parser.END_OF_INPUT) {
      values.add(value);
      value = parser.nextValue(input);
    }
    return values;
  }

  private static @Nullable Object field(Map<?, ?> row, String name) {
    return row.get(Keyword.newKeyword(name));
  }

  private static String name(@Nullable Object keyword, String otherwise) {
    return keyword == null ? otherwise : ((Keyword) keyword).getName();
  }

  /** Pairs calls with returns: a process has one operation at a time. */
  private static List<Operation> operations(List<Row> rows, Dialect dialect) {
    List<Operation> operations = new ArrayList<>();
    Map<String, Integer> calls = new HashMap<>();
    for (int i = 0; i < rows.size(); i++) {
      Row row = rows.get(i);
      if (row.type().equals("invoke")) {
        calls.put(row.process(), i);
        continue;
      }
      Integer call = calls.remove(row.process());
      if (call != null) {
        operations.add(operation(dialect, rows.get(call), row, call, i));
      }
    }
    calls.forEach((process, call) ->
        operations.add(operation(dialect, rows.get(call), null, call, rows.size())));
    return operations;
  }

  private static Operation operation(
      Dialect dialect, Row call, @Nullable Row end, int callRow, int endRow) {
    Outcome outcome = dialect.outcome(call, end);
    String process = call.process();
    return new Operation(
        process.isEmpty() ? callRow : Long.parseLong(process),
        process,
        "",
        callRow * ROW_NANOS,
        endRow * ROW_NANOS,
        outcome,
        0,
        dialect.action(call, end),
        null);
  }

  /** The meaning of recorded operations, which differs between tools. */
  public enum Dialect {
    /** One register that is absent at first. A failed cas shows that the value was another one. */
    CAS_REGISTER("cas-register") {
      @Override
      Action action(Row call, @Nullable Row end) {
        return register(call, end);
      }

      @Override
      Outcome outcome(Row call, @Nullable Row end) {
        boolean isInformative = end != null && call.is("cas") && end.type().equals("fail");
        return isInformative ? Outcome.OK : super.outcome(call, end);
      }
    },

    /** One register that is 0 at first. A failure shows nothing, and a read of nil neither. */
    KNOSSOS_CAS_REGISTER("knossos-cas-register") {
      @Override
      Action action(Row call, @Nullable Row end) {
        return register(call, end);
      }

      @Override
      Outcome outcome(Row call, @Nullable Row end) {
        boolean isUninformative = call.is("read") && end != null && end.value() == null;
        return isUninformative ? Outcome.FAILED : super.outcome(call, end);
      }
    },

    /** Keys that are the empty text at first. */
    KV("kv-get-put-append") {
      @Override
      Action action(Row call, @Nullable Row end) {
        String key = String.valueOf(call.key());
        return switch (call.function()) {
          case "get" -> new Action.Read(key, text(end == null ? null : end.value()), 0);
          case "put" -> new Action.Write(key, text(call.value()));
          case "append" -> new Action.Concat(key, String.valueOf(call.value()));
          default -> throw unknown(call);
        };
      }
    },

    /** One lock that is free at first. */
    MUTEX("knossos-mutex") {
      @Override
      Action action(Row call, @Nullable Row end) {
        return switch (call.function()) {
          case "acquire" -> new Action.Acquire("", 0, 0);
          case "release" -> new Action.Release("", 0);
          default -> throw unknown(call);
        };
      }
    },

    /** Transactions on lists. */
    LIST_APPEND("elle-list-append") {
      @Override
      Action action(Row call, @Nullable Row end) {
        List<Action.Step> steps = new ArrayList<>();
        boolean isAnswered = end != null && end.type().equals("ok");
        for (Object step : (List<?>) Objects.requireNonNull((isAnswered ? end : call).value())) {
          steps.add(step((List<?>) step));
        }
        return new Action.Txn(steps);
      }
    };

    private final String model;

    Dialect(String model) {
      this.model = model;
    }

    /** The name of its checker. */
    public String model() {
      return model;
    }

    abstract Action action(Row call, @Nullable Row end);

    Outcome outcome(Row call, @Nullable Row end) {
      if (end == null) {
        return Outcome.UNKNOWN;
      }
      return switch (end.type()) {
        case "ok" -> Outcome.OK;
        case "fail" -> Outcome.FAILED;
        default -> Outcome.UNKNOWN;
      };
    }

    private static Action register(Row call, @Nullable Row end) {
      return switch (call.function()) {
        case "read" -> new Action.Read("", text(end == null ? null : end.value()), 0);
        case "write" -> new Action.Write("", text(call.value()));
        case "cas" -> {
          List<?> values = (List<?>) Objects.requireNonNull(call.value());
          boolean done = end != null && end.type().equals("ok");
          yield new Action.Cas("", text(values.get(0)), text(values.get(1)), done);
        }
        default -> throw unknown(call);
      };
    }

    private static Action.Step step(List<?> step) {
      String key = String.valueOf(step.get(1));
      if (((Keyword) step.get(0)).getName().equals("append")) {
        return new Action.Append(key, (Long) step.get(2));
      }
      List<Long> elements = new ArrayList<>();
      if (step.get(2) instanceof List<?> list) {
        list.forEach(element -> elements.add((Long) element));
      }
      return new Action.ReadList(key, elements);
    }

    private static @Nullable String text(@Nullable Object value) {
      return value == null ? null : value.toString();
    }

    private static IllegalArgumentException unknown(Row call) {
      return new IllegalArgumentException("unknown operation " + call.function());
    }
  }

  /**
   * A call or a return.
   *
   * @param process empty if the file has none
   * @param type invoke, ok, fail or info
   * @param function what is called
   */
  record Row(
      String process, String type, String function, @Nullable Object key, @Nullable Object value) {
    boolean is(String name) {
      return function.equals(name);
    }
  }
}
