// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.stele.proto.v1.Kinds;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tools.jackson.core.TokenStreamContext;

/** Names of fields, and paths such as {@code then[3].put.key}. */
final class FieldPaths {
  /** The path of the request as a whole. */
  static final String REQUEST = "request";

  /** How much of a caller's text an error echoes. */
  private static final int ECHO_MAX_CHARS = 64;

  private static final Pattern NAME = Pattern.compile("\\w+");

  private FieldPaths() {}

  /** The field with this JSON name, or with this name in its {@code .proto} file. */
  static FieldDescriptor field(Descriptor type, String name) throws BadValue {
    for (FieldDescriptor field : type.getFields()) {
      if (field.getJsonName().equals(name) || field.getName().equals(name)) {
        return field;
      }
    }
    String known =
        type.getFields().stream()
            .map(FieldDescriptor::getJsonName)
            .collect(Collectors.joining(", "));
    throw new BadValue(
        "is not a field of "
            + type.getName()
            + ", which has "
            + (known.isEmpty() ? "none" : known));
  }

  /** The path of a parser's position, below {@code root}. */
  static String of(String root, TokenStreamContext position) {
    if (position.inRoot()) {
      return root;
    }
    String parent = of(root, position.getParent());
    if (position.inArray()) {
      return position.hasCurrentIndex() ? parent + "[" + position.getCurrentIndex() + "]" : parent;
    }
    return position.hasCurrentName() ? child(parent, position.currentName()) : parent;
  }

  static String child(String parent, String name) {
    return parent.isEmpty() ? shortened(name) : parent + "." + shortened(name);
  }

  /** Translates a path from the names of the {@code .proto} files, which the services use. */
  static String inJson(String path) {
    return NAME.matcher(path)
        .replaceAll(name -> JsonNames.BY_NAME.getOrDefault(name.group(), name.group()));
  }

  static RefusedException invalid(String path, String problem) {
    String field = path.isEmpty() ? REQUEST : path;
    return new RefusedException(Reason.INVALID_FIELD, field, field + " " + problem);
  }

  /** The start of a caller's text, as valid Unicode. */
  static String shortened(String text) {
    StringBuilder start = new StringBuilder();
    text.codePoints()
        .limit(ECHO_MAX_CHARS)
        .map(point -> Character.getType(point) == Character.SURROGATE ? '?' : point)
        .forEach(start::appendCodePoint);
    return start.length() < text.length() ? start + "…" : start.toString();
  }

  /** The JSON names of the fields that a request can have. Loaded at the first error. */
  private static final class JsonNames {
    static final Map<String, String> BY_NAME = new HashMap<>();

    static {
      JsonRoutes.ALL.forEach(route -> add(route.method().getInputType()));
      Kinds.getDescriptor().getMessageTypes().forEach(JsonNames::add);
    }

    /** The protocol has no recursive messages. */
    private static void add(Descriptor type) {
      for (FieldDescriptor field : type.getFields()) {
        BY_NAME.put(field.getName(), field.getJsonName());
        if (field.getType() == FieldDescriptor.Type.MESSAGE) {
          add(field.getMessageType());
        }
      }
    }
  }
}
