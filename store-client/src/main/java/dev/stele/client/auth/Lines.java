// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/** The stored form of permissions: lines that each start with a keyword. */
final class Lines {
  private Lines() {}

  /** Decoding rejects lines with other keywords, which writing the body back would lose. */
  static <T> FactKind<T> kind(
      Function<T, Stream<String>> write, Function<List<String>, T> read, String... keywords) {
    return Kinds.of(
        "stele-auth",
        body -> String.join("\n", write.apply(body).toList()).getBytes(UTF_8),
        bytes -> {
          List<String> lines = new String(bytes, UTF_8).lines().toList();
          for (String line : lines) {
            if (Stream.of(keywords).noneMatch(line::startsWith)) {
              throw new IllegalArgumentException(
                  "expected a line that starts with one of " + List.of(keywords) + ": " + line);
            }
          }
          return read.apply(lines);
        });
  }

  /** A line break in a value would add a rule of its own. */
  static List<String> checked(List<String> values) {
    for (String value : values) {
      if (value.isEmpty() || value.contains("\n") || value.contains("\r")) {
        throw new IllegalArgumentException("'" + value + "' is empty or has a line break");
      }
    }
    return List.copyOf(values);
  }

  static Map<String, Long> checked(Map<String, Long> limits) {
    checked(List.copyOf(limits.keySet()));
    return Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(limits)));
  }

  static List<String> with(List<String> values, String more) {
    return Stream.concat(values.stream(), Stream.of(more)).distinct().toList();
  }

  static Map<String, Long> with(Map<String, Long> limits, String name, long limit) {
    Map<String, Long> changed = new TreeMap<>(limits);
    changed.put(name, limit);
    return changed;
  }

  static Stream<String> write(String keyword, List<String> values) {
    return values.stream().map(keyword::concat);
  }

  static Stream<String> write(Map<String, Long> limits) {
    return limits.entrySet().stream().map(it -> "limit " + it.getKey() + " " + it.getValue());
  }

  static List<String> read(String keyword, List<String> lines) {
    return lines.stream()
        .filter(line -> line.startsWith(keyword))
        .map(line -> line.substring(keyword.length()))
        .toList();
  }

  static Map<String, Long> readLimits(List<String> lines) {
    Map<String, Long> limits = new TreeMap<>();
    for (String limit : read("limit ", lines)) {
      String[] words = limit.split(" ", 2);
      limits.merge(words[0], Long.parseLong(words[1]), Math::max);
    }
    return limits;
  }
}
