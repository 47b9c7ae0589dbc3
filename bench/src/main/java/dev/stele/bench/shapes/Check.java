// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.shapes.Shape.Neighbors;
import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import dev.stele.cli.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A shape, and the measurement that it is compared with.
 *
 * @param reference the same shape if etcd is the reference; otherwise another shape on Stele
 */
record Check(Kind kind, Shape shape, Shape reference) {
  enum Kind {
    CPU("CPU per operation in µs, against etcd", 3),
    RATE("Operations per second with 256 callers, against 16", 0.7),
    GROWTH("CPU per operation in µs, against a store of a tenth of the size", 2),
    LIST("Time of a paged list in ms, against etcd", 1.3);

    final String title;
    final double limit;

    Kind(String title, double limit) {
      this.title = title;
      this.limit = limit;
    }

    double value(Sample sample) {
      return switch (this) {
        case CPU, GROWTH -> sample.cpuNanos() / 1e3 / Math.max(1, sample.operations());
        case RATE -> sample.operations() * 1e9 / sample.nanos();
        case LIST -> sample.nanos() / 1e6 / Math.max(1, sample.operations());
      };
    }

    /** A ratio as a multiple of what is allowed: above 1 it is a miss. */
    double excess(double ratio) {
      return this == RATE ? limit / ratio : ratio / limit;
    }
  }

  boolean isAgainstEtcd() {
    return shape.equals(reference);
  }

  static List<Check> all() {
    List<Check> all = new ArrayList<>();
    Shape.allPairs().forEach(shape -> all.add(new Check(Kind.CPU, shape, shape)));
    for (Operation operation : Operation.crossed()) {
      all.add(rate(operation, Neighbors.ALONE));
    }
    all.add(rate(Operation.GET, Neighbors.BUSY_CPU));
    all.add(rate(Operation.SMALL_RANGE, Neighbors.BUSY_CPU));
    all.addAll(
        growth(
            Store.DELETED_TENTH,
            Operation.SMALL_RANGE,
            Operation.COUNT,
            Operation.LIMIT,
            Operation.KEYS_ONLY,
            Operation.RANGE_DELETE,
            Operation.LOCK));
    all.addAll(growth(Store.HISTORY_TENTH, Operation.GET, Operation.PAST_REVISION, Operation.TXN));
    all.addAll(
        growth(
            Store.MILLION_TENTH,
            Operation.GET,
            Operation.SMALL_RANGE,
            Operation.COUNT,
            Operation.LIMIT));
    all.addAll(
        cpu(
            Store.LARGE,
            Operation.GET,
            Operation.SMALL_RANGE,
            Operation.COUNT,
            Operation.KEYS_ONLY,
            Operation.TXN,
            Operation.RANGE_DELETE));
    all.addAll(cpu(Store.MIGRATED, Operation.TXN, Operation.RANGE_DELETE));
    Shape list = Shape.simple(Operation.PAGED_LIST, 1, Store.SMALL);
    all.add(new Check(Kind.LIST, list, list));
    return all;
  }

  private static List<Check> cpu(Store store, Operation... operations) {
    return Stream.of(operations)
        .map(each -> Shape.simple(each, 16, store))
        .map(shape -> new Check(Kind.CPU, shape, shape))
        .toList();
  }

  private static Check rate(Operation operation, Neighbors neighbors) {
    Shape shape = Shape.simple(operation, 256, Store.SMALL);
    return new Check(Kind.RATE, shape.with(256, neighbors), shape.with(16, neighbors));
  }

  private static List<Check> growth(Store tenth, Operation... operations) {
    return Stream.of(operations)
        .map(each ->
            new Check(
                Kind.GROWTH, Shape.simple(each, 16, tenth.full()), Shape.simple(each, 16, tenth)))
        .toList();
  }

  /**
   * The checks that have one of the named values in each dimension that is named; the kind counts
   * as a dimension. Words that describe one shape completely select it even if no check has it.
   *
   * @throws CliException if a word is unknown, or nothing matches
   */
  static List<Check> select(List<String> words) {
    List<List<?>> dimensions = new ArrayList<>(Shape.DIMENSIONS);
    dimensions.add(List.of(Kind.values()));
    List<String> known = dimensions.stream().flatMap(List::stream).map(Shape::word).toList();
    for (String word : words) {
      if (!known.contains(word)) {
        throw CliException.badInput(
            "WORD", "'" + word + "' is not one of " + String.join(", ", known));
      }
    }
    List<List<?>> named = new ArrayList<>();
    dimensions.forEach(
        all -> named.add(all.stream().filter(value -> words.contains(Shape.word(value))).toList()));
    List<Check> selected = all().stream().filter(check -> check.matches(named)).toList();
    if (!selected.isEmpty()) {
      return selected;
    }
    List<List<?>> ofShape = named.subList(0, Shape.DIMENSIONS.size());
    if (!ofShape.stream().allMatch(values -> values.size() == 1)) {
      throw CliException.badInput(
          "WORD",
          "no shape matches '"
              + String.join(" ", words)
              + "'; give fewer words, or one for every dimension");
    }
    Shape shape = Shape.of(ofShape.stream().map(values -> values.get(0)).toList());
    return List.of(new Check(Kind.CPU, shape, shape));
  }

  private boolean matches(List<List<?>> named) {
    List<Object> own = new ArrayList<>(shape.values());
    own.add(kind);
    return IntStream.range(0, own.size())
        .allMatch(i -> named.get(i).isEmpty() || named.get(i).contains(own.get(i)));
  }
}
