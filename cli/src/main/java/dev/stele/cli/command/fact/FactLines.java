// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.JsonTrees;
import dev.stele.client.Fact;
import dev.stele.server.api.text.KeyText;
import dev.stele.server.boot.config.SavedText;
import java.io.BufferedInputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The format of {@code stele export} and {@code stele import}: one JSON object for each fact. */
final class FactLines {
  /** The additional fields of 'stele list -o json'. The store assigns them, so they are ignored. */
  private static final Set<String> OTHER_FIELDS =
      Set.of(
          "key",
          "lease",
          "kind",
          "createRevision",
          "modRevision",
          "version",
          FactJson.LITERAL,
          FactJson.BY,
          FactJson.TIME);

  private static final int HEAD_BYTES = 8;

  private FactLines() {}

  /**
   * One fact of a file.
   *
   * @param place for messages, such as {@code line 7}
   * @param body the field with its body
   * @param leased whether it is a lease, or bound to one
   * @param isEtcdBytes whether it is an etcd key whose {@code {"base64": …}} stands for bytes
   */
  record Line(String place, String key, JsonPath body, boolean leased, boolean isEtcdBytes) {}

  /** Receives the facts of a file. */
  interface LineConsumer {
    void visit(Line line) throws Exception;
  }

  /** The line of a fact, with its line break. */
  static byte[] write(Fact<byte[]> fact) {
    ObjectNode line = Json.object().put("key", fact.key().text());
    BodyFields.addExact(line, BodyFormat.kindOf(fact.key().text()), fact.body());
    fact.lease().ifPresent(lease -> line.set("lease", Json.lease(lease)));
    return (Json.write(line) + "\n").getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Reads a file. Besides JSON Lines it accepts what jq and 'stele list -o json' make of facts:
   * objects that span lines, an array of them, and an object with the array {@code facts}.
   */
  static void read(Path file, LineConsumer visitor) throws Exception {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file));
        JsonParser parser = JsonTrees.parser(text(in))) {
      while (parser.nextToken() != null) {
        if (parser.currentToken() == JsonToken.START_ARRAY) {
          readArray(parser, visitor);
        } else {
          readValue(parser, visitor);
        }
      }
    } catch (JacksonIOException unreadable) {
      throw unreadable.getCause() instanceof CharacterCodingException
          ? CliException.badInput("FILE", "the input " + encodingProblem(file))
          : unreadable.getCause();
    } catch (JacksonException notJson) {
      throw CliException.badInput("FILE", Json.problem(notJson));
    }
  }

  private static void readArray(JsonParser parser, LineConsumer visitor) throws Exception {
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      readValue(parser, visitor);
    }
  }

  private static void readValue(JsonParser parser, LineConsumer visitor) throws Exception {
    String place = "line " + parser.currentTokenLocation().getLineNr();
    JsonNode value = JsonTrees.read(parser);
    if (value.has("key") || !value.path("facts").isArray()) {
      visitor.visit(line(new JsonPath(place, "", value)));
      return;
    }
    for (JsonPath fact : new JsonPath(place, "", value).items("facts")) {
      visitor.visit(line(fact));
    }
  }

  private static Line line(JsonPath fact) {
    JsonPath body = fact.exactlyOne(BodyFields.NAMES, OTHER_FIELDS);
    String key = fact.required("key").text();
    if (!StandardCharsets.UTF_8.newEncoder().canEncode(key)) {
      throw fact.required("key").wrong("has an unpaired surrogate");
    }
    boolean leased = fact.node().hasNonNull("lease") || key.startsWith("lease/");
    boolean isListed = key.startsWith(KeyText.STORED_ETCD) && fact.node().has("modRevision");
    boolean isEtcdBytes = (isListed || KeyText.isEtcd(key)) && !fact.node().has(FactJson.LITERAL);
    return new Line(fact.path(), KeyText.stored(key), body, leased, isEtcdBytes);
  }

  /** UTF-8, or the UTF-16 that a redirection in Windows PowerShell writes. */
  private static Reader text(InputStream in) throws IOException {
    in.mark(HEAD_BYTES);
    byte[] head = Arrays.copyOf(in.readNBytes(HEAD_BYTES), HEAD_BYTES);
    in.reset();
    String start = new String(head, StandardCharsets.ISO_8859_1);
    if (start.startsWith("\u001f\u008b")) {
      throw CliException.badInput(
          "FILE", "the input is compressed; use: zcat FILE | stele import -");
    }
    if (start.equals("STELESNP")) {
      throw CliException.badInput(
          "FILE", "the input is a snapshot, not an export; 'stele snapshot restore' reads it");
    }
    Charset charset = StandardCharsets.UTF_8;
    if (start.startsWith("\u00ff\u00fe") || start.startsWith("\u00fe\u00ff")) {
      charset = StandardCharsets.UTF_16;
    } else if (start.startsWith("\u00ef\u00bb\u00bf")) {
      in.skipNBytes(3);
    }
    return new InputStreamReader(in, charset.newDecoder());
  }

  /** Finds the line, which the decoder does not report. */
  private static String encodingProblem(Path file) throws IOException {
    try (BufferedReader lines = Files.newBufferedReader(file, StandardCharsets.ISO_8859_1)) {
      int number = 1;
      for (String line = lines.readLine(); line != null; line = lines.readLine(), number++) {
        if (!SavedText.isPlain((" " + line).getBytes(StandardCharsets.ISO_8859_1))) {
          return "is not UTF-8 in line " + number + "; save it as UTF-8";
        }
      }
    }
    return "is not UTF-8; save it as UTF-8";
  }
}
