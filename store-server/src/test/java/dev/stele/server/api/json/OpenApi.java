// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.JsonError;
import dev.stele.proto.v1.JsonForm;
import dev.stele.proto.v1.Kinds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Writes the OpenAPI 3.1 description of the JSON API from the descriptors and their comments. */
final class OpenApi {
  private static final String INTRODUCTION =
      "Stele's API as JSON over HTTP. A request with an unknown, repeated or null field is refused."
          + " A response has every field that cannot be unset, and later releases may add more."
          + " Callers authenticate with a client certificate or a bearer token, over TLS. See"
          + " docs/reference/json-api.md.";

  private final ProtoComments comments;
  private final Set<GenericDescriptor> sent = new LinkedHashSet<>();
  private final Set<GenericDescriptor> received = new LinkedHashSet<>();

  OpenApi(ProtoComments comments) {
    this.comments = comments;
    for (JsonRoutes.Route route : JsonRoutes.ALL) {
      collect(route.method().getInputType(), sent);
      collect(route.method().getOutputType(), received);
    }
    collect(JsonError.getDescriptor(), received);
    bodyTypes().forEach(type -> collect(type, sent));
    bodyTypes().forEach(type -> collect(type, received));
  }

  private static Stream<Descriptor> bodyTypes() {
    return Kinds.getDescriptor().getMessageTypes().stream().filter(type -> !kind(type).isEmpty());
  }

  private static String kind(Descriptor type) {
    return type.getOptions().getExtension(Kinds.kind);
  }

  private static void collect(Descriptor type, Set<GenericDescriptor> types) {
    if (!type.getOptions().getMapEntry()) {
      types.add(type);
    }
    for (FieldDescriptor field : type.getFields()) {
      if (field.getType() == FieldDescriptor.Type.MESSAGE) {
        collect(field.getMessageType(), types);
      } else if (field.getType() == FieldDescriptor.Type.ENUM) {
        types.add(field.getEnumType());
      }
    }
  }

  ObjectNode document() {
    ObjectNode api = object().put("openapi", "3.1.0");
    ObjectNode info = api.putObject("info").put("title", "Stele").put("version", "v1");
    info.put("description", INTRODUCTION);
    info.putObject("license").put("name", "Apache-2.0").put("identifier", "Apache-2.0");
    api.putArray("servers").addObject().put("url", "/");
    api.putArray("security").add(object()).addObject().putArray("token");
    ArrayNode tags = api.putArray("tags");
    JsonRoutes.ALL.stream()
        .map(route -> route.method().getService())
        .distinct()
        .forEach(it -> describe(tags.addObject().put("name", it.getName()), comments.of(it)));
    ObjectNode paths = api.putObject("paths");
    JsonRoutes.ALL.forEach(route -> paths.set(route.path(), path(route)));
    paths.set(KeyRequest.PATH + "{key}", keys());
    api.set("components", components());
    return api;
  }

  private ObjectNode path(JsonRoutes.Route route) {
    MethodDescriptor method = route.method();
    String id = route.path().split("/", -1)[2] + method.getName();
    ObjectNode path = object();
    ObjectNode post = operation(method, id);
    post.putObject("requestBody")
        .put("required", true)
        .set("content", content("application/json", method.getInputType()));
    path.set("post", post);
    if (route.takesGet()) {
      ObjectNode get = operation(method, id + "ByQuery");
      parameters("", method.getInputType(), get.withArray("parameters"));
      path.set("get", get);
    }
    return path;
  }

  /** The fields of each RPC are parameters here, except those that the path and the body set. */
  private ObjectNode keys() {
    ObjectNode path = object();
    path.putArray("parameters")
        .addObject()
        .put("name", "key")
        .put("in", "path")
        .put("required", true)
        .put("description", "The key or prefix, with its slashes.")
        .set("schema", type("string"));
    path.set(
        "get",
        keyOperation(
            "Get",
            "List",
            "raw prefix pretty watch after wait",
            "If-Match If-None-Match Last-Event-ID"));
    ObjectNode put = keyOperation("Put", "Put", "raw pretty", "If-Match If-None-Match");
    put.putObject("requestBody")
        .putObject("content")
        .putObject("application/json")
        .set("schema", reference("schemas/Body"));
    path.set("put", put);
    path.set("delete", keyOperation("Delete", "Delete", "prefix pretty", "If-Match"));
    return path;
  }

  private ObjectNode keyOperation(String rpc, String withPrefix, String query, String headers) {
    ServiceDescriptor facts = GetRequest.getDescriptor().getFile().findServiceByName("Facts");
    ObjectNode operation = operation(facts.findMethodByName(rpc), "kv" + rpc);
    operation.put("description", "See \"Keys as resources\" in docs/reference/json-api.md.");
    ArrayNode parameters = operation.withArray("parameters");
    parameters("", facts.findMethodByName(withPrefix).getInputType(), parameters);
    parameters.removeIf(it -> it.path("name").asString().matches("key|body|prefix|range\\..*"));
    for (String name : (query + " " + headers).split(" ", -1)) {
      parameters
          .addObject()
          .put("name", name)
          .put("in", name.contains("-") ? "header" : "query")
          .set("schema", type(name.matches("raw|prefix|pretty|watch") ? "boolean" : "string"));
    }
    return operation;
  }

  private ObjectNode operation(MethodDescriptor method, String id) {
    ObjectNode operation = object().put("operationId", id);
    operation.putArray("tags").add(method.getService().getName());
    describe(operation, comments.of(method));
    operation.putArray("parameters").add(reference("parameters/Timeout"));
    ObjectNode responses = operation.putObject("responses");
    ObjectNode success = responses.putObject("200");
    if (method.isServerStreaming()) {
      success.put(
          "description",
          "One response per line. The request body is any number of requests, and the stream"
              + " continues after it ends. A stream that fails ends with the line"
              + " `{\"error\": JsonError}`.");
      success.set("content", content("application/x-ndjson", method.getOutputType()));
    } else {
      success.put("description", "Success.");
      success.set("content", content("application/json", method.getOutputType()));
    }
    responses.set("default", reference("responses/Error"));
    return operation;
  }

  /** One parameter for each field, with dots for those of inner messages. */
  private void parameters(String prefix, Descriptor type, ArrayNode parameters) {
    for (FieldDescriptor field : type.getFields()) {
      String name = prefix + field.getJsonName();
      boolean isMessage = field.getType() == FieldDescriptor.Type.MESSAGE;
      if (name.equals("header.session")) {
        continue; // Only for writes.
      }
      if (isMessage && !field.isRepeated() && !field.getMessageType().getFields().isEmpty()) {
        parameters(name + ".", field.getMessageType(), parameters);
        continue;
      }
      ObjectNode parameter = parameters.addObject().put("name", name).put("in", "query");
      if (isMessage) {
        String json =
            field.isRepeated()
                ? "A `" + name(field.getMessageType()) + "` as JSON."
                : "Set as `{}`.";
        describe(parameter, comments.of(field), json);
        parameter.set("schema", repeated(field, type("string")));
      } else {
        describe(parameter, comments.of(field));
        parameter.set("schema", repeated(field, value(field)));
      }
    }
  }

  private ObjectNode components() {
    ObjectNode components = object();
    components.putObject("securitySchemes").set("token", type("http").put("scheme", "bearer"));
    components
        .putObject("parameters")
        .putObject("Timeout")
        .put("name", "Stele-Timeout")
        .put("in", "header")
        .put(
            "description",
            "The call's timeout, such as `500ms` or `30s`. Default 5 s, at most 60 s.")
        .set("schema", type("string"));
    components
        .putObject("responses")
        .putObject("Error")
        .put("description", "The request failed. See docs/reference/errors.md for the reasons.")
        .set("content", content("application/json", JsonError.getDescriptor()));
    ObjectNode schemas = components.putObject("schemas");
    schemas.set("Body", body());
    Stream.concat(sent.stream(), received.stream())
        .distinct()
        .sorted(Comparator.comparing(OpenApi::name))
        .forEach(type -> {
          ObjectNode schema =
              type instanceof Descriptor message
                  ? message(message)
                  : constants((EnumDescriptor) type);
          if (schemas.replace(name(type), schema) != null) {
            throw new IllegalStateException("two schemas are named " + name(type));
          }
        });
    return components;
  }

  /** Any value: generators handle that better than a union whose choice is in another field. */
  private static ObjectNode body() {
    String kinds =
        bodyTypes()
            .map(type -> "`" + kind(type) + "`: " + name(type))
            .collect(Collectors.joining(", "));
    return describe(
        object(),
        "The body of a fact, in the form of its key's kind. The built-in kinds have schemas here ("
            + kinds
            + "). A JSON kind has any JSON value, and `stele-auth` a string. A BYTES kind has"
            + " `{\"base64\": \"…\"}`, which stands for raw bytes in every kind. A deleted fact and"
            + " one in a list with `keysOnly` have no body.");
  }

  private ObjectNode message(Descriptor type) {
    ObjectNode schema = type("object");
    List<String> notes = new ArrayList<>(List.of(comments.of(type)));
    for (OneofDescriptor choice : type.getRealOneofs()) {
      notes.add(
          choice.getFields().stream()
              .map(field -> "`" + field.getJsonName() + "`")
              .collect(Collectors.joining(", ", "At most one of ", ".")));
      notes.add(comments.of(choice));
    }
    describe(schema, notes.toArray(String[]::new));
    ObjectNode properties = schema.putObject("properties");
    for (FieldDescriptor field : type.getFields()) {
      properties.set(field.getJsonName(), describe(property(field), comments.of(field)));
      boolean isAlwaysWritten =
          !field.hasPresence() && Scalars.form(field) != JsonForm.JSON_FORM_BODY;
      if (isAlwaysWritten && !sent.contains(type)) {
        schema.withArray("required").add(field.getJsonName());
      }
    }
    return received.contains(type) ? schema : schema.put("additionalProperties", false);
  }

  private ObjectNode constants(EnumDescriptor type) {
    ObjectNode schema = type("string");
    List<String> notes = new ArrayList<>(List.of(comments.of(type)));
    for (EnumValueDescriptor constant : type.getValues()) {
      schema.withArray("enum").add(constant.getName());
      if (!comments.of(constant).isEmpty()) {
        notes.add("`" + constant.getName() + "`: " + comments.of(constant));
      }
    }
    return describe(schema, notes.toArray(String[]::new));
  }

  private static ObjectNode property(FieldDescriptor field) {
    if (field.isMapField()) {
      FieldDescriptor value = field.getMessageType().findFieldByName("value");
      return type("object").set("additionalProperties", value(value));
    }
    return repeated(field, value(field));
  }

  private static ObjectNode repeated(FieldDescriptor field, ObjectNode element) {
    return field.isRepeated() ? type("array").set("items", element) : element;
  }

  private static ObjectNode value(FieldDescriptor field) {
    return switch (field.getType()) {
      case MESSAGE -> schemaOf(field.getMessageType());
      case ENUM -> schemaOf(field.getEnumType());
      case BOOL -> type("boolean");
      case STRING -> type("string");
      case UINT32 -> type("integer").put("format", "int32").put("minimum", 0);
      case UINT64 -> type("integer").put("format", "int64").put("minimum", 0);
      case FIXED32, FIXED64 -> type("string").put("pattern", "^[0-9a-f]+$");
      case BYTES ->
          switch (Scalars.form(field)) {
            case JSON_FORM_BODY -> reference("schemas/Body");
            case JSON_FORM_TEXT -> type("string");
            default -> type("string").put("contentEncoding", "base64");
          };
      default -> throw new UnsupportedOperationException("no schema for " + field);
    };
  }

  private static ObjectNode content(String mediaType, Descriptor type) {
    return object().set(mediaType, object().set("schema", schemaOf(type)));
  }

  private static ObjectNode schemaOf(GenericDescriptor type) {
    return reference("schemas/" + name(type));
  }

  private static ObjectNode reference(String component) {
    return object().put("$ref", "#/components/" + component);
  }

  /** {@code Operation.Put} becomes {@code OperationPut}. */
  static String name(GenericDescriptor type) {
    return type.getFullName().substring(type.getFile().getPackage().length()).replace(".", "");
  }

  private static ObjectNode describe(ObjectNode node, String... sentences) {
    String text = Stream.of(sentences).filter(it -> !it.isEmpty()).collect(Collectors.joining(" "));
    return text.isEmpty() ? node : node.put("description", text);
  }

  private static ObjectNode type(String type) {
    return object().put("type", type);
  }

  private static ObjectNode object() {
    return JsonNodeFactory.instance.objectNode();
  }
}
