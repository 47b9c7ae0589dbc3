// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.PrettyPrinter;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.util.DefaultPrettyPrinter;

/** Strict JSON: UTF-8 only, no name twice in an object, and bounded nesting. */
final class JsonSyntax {
  /** The 64 levels that a body may have, and those of the request around it. */
  static final int MAX_DEPTH = 72;

  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          .streamReadConstraints(StreamReadConstraints.builder().maxNestingDepth(MAX_DEPTH).build())
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .disable(StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION)
          // The shared table of names would retain thousands of names that callers choose.
          .disable(JsonFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
          .disable(StreamWriteFeature.AUTO_CLOSE_TARGET)
          .build();

  private JsonSyntax() {}

  /** Empty if the bytes are not UTF-8. Jackson would also accept UTF-16 and invalid sequences. */
  static Optional<CharBuffer> decode(ByteBuffer bytes) {
    try {
      return Optional.of(StandardCharsets.UTF_8.newDecoder().decode(bytes));
    } catch (CharacterCodingException e) {
      return Optional.empty();
    }
  }

  /** The text of a request's part, without the byte-order mark that some editors write. */
  static CharBuffer request(byte[] json, String path) {
    CharBuffer text =
        decode(ByteBuffer.wrap(json))
            .orElseThrow(() -> FieldPaths.invalid(path, "is not valid UTF-8"));
    return text.hasRemaining() && text.get(0) == '\uFEFF' ? text.position(1).slice() : text;
  }

  /** A parser of all of {@code text}, whose locations count from the start of {@code text}. */
  static JsonParser parser(CharBuffer text) {
    return FACTORY.createParser(
        ObjectReadContext.empty(),
        text.array(),
        text.arrayOffset() + text.position(),
        text.remaining());
  }

  static JsonGenerator generator(OutputStream out, boolean pretty) {
    ObjectWriteContext context =
        new ObjectWriteContext.Base() {
          @Override
          public @Nullable PrettyPrinter getPrettyPrinter() {
            return pretty ? new DefaultPrettyPrinter() : null;
          }
        };
    return FACTORY.createGenerator(context, out);
  }
}
