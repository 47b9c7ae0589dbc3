// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The requests in {@code samples.txt}, which also describes their notation. */
final class Samples {
  static final String MIN = "min";
  private static final Pattern ENTRY =
      Pattern.compile("(?m)^([^#\\s]\\S*) ([\\w-]+)((?: [\\w=]+)*):(.*(?:\\n +.*)*)");
  private static final Pattern REPEAT = Pattern.compile("(\\d+)\\*\\(([^()]*)\\)");

  /** A Raft id has a tilde too, but its incarnation is longer than any length. */
  private static final Pattern PADDING = Pattern.compile("(?s)([^~]*)~(\\d{1,9})");

  private final List<Sample> all;
  private final Map<String, String> variables = new HashMap<>();

  /** One entry of the file. */
  record Sample(String subject, String shape, List<String> flags, String text) {
    boolean has(String flag) {
      return flags.contains(flag);
    }

    Optional<String> option(String name) {
      return flags.stream()
          .filter(flag -> flag.startsWith(name + "="))
          .map(flag -> flag.substring(name.length() + 1))
          .findFirst();
    }
  }

  Samples() throws IOException {
    try (InputStream file = Samples.class.getResourceAsStream("samples.txt")) {
      all =
          ENTRY
              .matcher(new String(file.readAllBytes(), UTF_8))
              .results()
              .map(entry ->
                  new Sample(
                      entry.group(1),
                      entry.group(2),
                      List.of(entry.group(3).strip().split(" ")),
                      entry.group(4).strip()))
              .toList();
    }
  }

  void define(String variable, Object value) {
    variables.put("$" + variable, value.toString());
  }

  /** The requests that store what the others read, in order. */
  List<Sample> setup() {
    return all.stream().filter(sample -> sample.shape.equals("setup")).toList();
  }

  /**
   * The samples of an endpoint, the smallest first.
   *
   * @throws AssertionError if it has none
   */
  List<Sample> of(Endpoint endpoint) {
    boolean hasOwnVerb = endpoint.rpc().isEmpty() && !endpoint.verb().equals("HEAD");
    String verb = hasOwnVerb ? endpoint.verb() : "GET";
    List<Sample> own =
        all.stream()
            .filter(sample -> sample.subject.equals(endpoint.subject()))
            .filter(sample -> !sample.shape.equals("setup"))
            .filter(sample -> sample.option("verb").orElse("GET").equals(verb))
            .toList();
    if (own.isEmpty() || !own.get(0).shape.equals(MIN)) {
      throw new AssertionError(
          "%s has no sample request: add '%s min: ...' to samples.txt"
              .formatted(endpoint, endpoint.subject()));
    }
    return own;
  }

  /** The rest of the URL of a route that is no RPC, and then its body if it has one. */
  static List<String> urlAndBody(Sample sample) {
    return Splitter.on(' ')
        .splitToStream(sample.text)
        .map(part -> (String) paddedValue(part))
        .toList();
  }

  /** The messages of the call with this {@code number}. */
  List<Message> messages(Sample sample, Message prototype, int number) {
    String text = sample.text.replace("$n", Integer.toString(number + 1));
    for (Map.Entry<String, String> variable : variables.entrySet()) {
      text = text.replace(variable.getKey(), variable.getValue());
    }
    while (text.contains("*(")) {
      text = REPEAT.matcher(text).replaceAll(Samples::repeated);
    }
    List<Message> messages = new ArrayList<>();
    for (String part :
        Splitter.on(';').split(text.endsWith(";") ? text.substring(0, text.length() - 1) : text)) {
      Message.Builder message = prototype.newBuilderForType();
      try {
        TextFormat.merge(part, message);
      } catch (TextFormat.ParseException e) {
        throw new AssertionError(sample + " does not parse", e);
      }
      messages.add(padded(message.build()));
    }
    return messages;
  }

  private static String repeated(MatchResult repeat) {
    return Matcher.quoteReplacement(
        IntStream.rangeClosed(1, Integer.parseInt(repeat.group(1)))
            .mapToObj(i -> repeat.group(2).replace("$i", Integer.toString(i)))
            .collect(Collectors.joining(" ")));
  }

  private static Message padded(Message message) {
    Message.Builder padded = message.newBuilderForType();
    message
        .getAllFields()
        .forEach((field, value) -> {
          if (value instanceof List<?> elements) {
            elements.forEach(element -> padded.addRepeatedField(field, paddedValue(element)));
          } else {
            padded.setField(field, paddedValue(value));
          }
        });
    return padded.build();
  }

  private static Object paddedValue(Object value) {
    if (value instanceof Message message) {
      return padded(message);
    }
    String given = value instanceof ByteString bytes ? bytes.toStringUtf8() : value.toString();
    Matcher padding = PADDING.matcher(given);
    if (!padding.matches()) {
      return value;
    }
    String text = pad(padding.group(1), Integer.parseInt(padding.group(2)));
    return value instanceof ByteString ? ByteString.copyFromUtf8(text) : text;
  }

  static String pad(String text, int length) {
    return text + "x".repeat(Math.max(0, length - text.length()));
  }
}
