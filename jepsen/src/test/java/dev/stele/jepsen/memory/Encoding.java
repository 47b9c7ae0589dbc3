// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.util.JsonFormat;
import dev.stele.proto.peer.v1.ForwardedCalls;
import dev.stele.server.api.json.MessageWriter;
import dev.stele.server.port.PeerIdentity;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** How a request's messages are put on the wire. The variants carry the same request. */
enum Encoding {
  PLAIN,
  /** With the longest headers. */
  HEADERS,
  /** With a long unknown field, or trailing whitespace in JSON. */
  PADDED,
  /** With many unknown fields, which take far more memory than bytes. */
  UNKNOWN_FIELDS,
  /** Padded and compressed. */
  GZIP,
  /** Many copies in one call, as a follower forwards small writes. */
  BATCH;

  private static final int BATCH_CALLS = 60;
  private static final int FIRST_UNKNOWN_FIELD = 1_000;
  private static final int PADDING_BYTES = 200_000;
  private static final UnknownFieldSet PADDING = padding();
  private static final UnknownFieldSet MANY_FIELDS = manyFields();
  private static final MessageWriter STELE_JSON = new MessageWriter(kind -> true);

  boolean appliesTo(Endpoint endpoint) {
    return switch (this) {
      case PLAIN, HEADERS -> true;
      case PADDED -> endpoint.grpc() || endpoint.verb().equals("POST");
      case UNKNOWN_FIELDS -> endpoint.grpc();
      case GZIP -> endpoint.grpc() && endpoint.listener() == Endpoint.Listener.API;
      case BATCH -> endpoint.grpc() && endpoint.rpc().matches("stele.v1.Facts/(Put|Delete|Txn)");
    };
  }

  Call.Request encode(String node, Endpoint endpoint, List<Message> messages) {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    String target = endpoint.path();
    try {
      for (Message message : messages) {
        if (endpoint.grpc()) {
          frame(this == BATCH ? batch(message) : message, body);
        } else if (!endpoint.verb().equals("POST")) {
          target += query(message);
        } else {
          body.write(json(endpoint, message).getBytes(UTF_8));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return request(node, endpoint, target, body);
  }

  /** A request to a route that is no RPC. */
  Call.Request encodePage(String node, Endpoint endpoint, List<String> urlAndBody) {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    urlAndBody.stream().skip(1).forEach(text -> body.writeBytes(text.getBytes(UTF_8)));
    return request(node, endpoint, endpoint.path() + urlAndBody.get(0), body);
  }

  private Call.Request request(
      String node, Endpoint endpoint, String target, ByteArrayOutputStream body) {
    if (this == PADDED && !endpoint.grpc()) {
      body.writeBytes(" ".repeat(PADDING_BYTES).getBytes(UTF_8));
    }
    // Netty would copy a heap buffer for each call.
    ByteBuffer shared = ByteBuffer.allocateDirect(body.size()).put(body.toByteArray()).flip();
    return new Call.Request(
        endpoint, target, headers(node, endpoint), Unpooled.wrappedBuffer(shared));
  }

  private Map<String, String> headers(String node, Endpoint endpoint) {
    Map<String, String> headers = new LinkedHashMap<>();
    headers.put("content-type", endpoint.grpc() ? "application/grpc" : "application/json");
    if (endpoint.grpc()) {
      headers.put("te", "trailers");
    }
    if (endpoint.listener() == Endpoint.Listener.WEB) {
      headers.put("stele-timeout", "60s");
    } else if (!endpoint.streamsResponses()) {
      headers.put("grpc-timeout", "60S");
    }
    if (this == BATCH) {
      headers.put("stele-forwarded", "n0/1");
      headers.put("stele-batch", "true");
    }
    if (this == BATCH || endpoint.rpc().startsWith("stele.peer.")) {
      boolean ofRelay = endpoint.rpc().matches(".*/(Entries|RegisterRelay)");
      String caller = ofRelay ? PeerIdentity.RELAY + "r0" : "n0";
      headers.putAll(new PeerIdentity(caller, MeasuredNode.SECRET).shownTo(node));
    }
    if (this == GZIP) {
      headers.put("grpc-encoding", "gzip");
    }
    if (this == HEADERS) {
      int bytes = endpoint.listener() == Endpoint.Listener.METRICS ? 2_000 : 5_000;
      List.of("user-agent", "traceparent").forEach(name -> headers.put(name, "x".repeat(bytes)));
      IntStream.range(0, 80).forEach(i -> headers.put("x-" + i, "x"));
    }
    return headers;
  }

  private static Message batch(Message write) {
    ForwardedCalls.Call call =
        ForwardedCalls.Call.newBuilder()
            .setRequest(write.toByteString())
            .setOrigin("n0/1")
            .setTimeoutNanos(TimeUnit.SECONDS.toNanos(60))
            .build();
    return ForwardedCalls.newBuilder().addAllCalls(Collections.nCopies(BATCH_CALLS, call)).build();
  }

  private void frame(Message message, ByteArrayOutputStream body) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = this == GZIP ? new GZIPOutputStream(bytes) : bytes) {
      message.writeTo(out);
      if (this == UNKNOWN_FIELDS) {
        MANY_FIELDS.writeTo(out);
      } else if (this == PADDED || this == GZIP) {
        PADDING.writeTo(out);
      }
    }
    body.write(this == GZIP ? 1 : 0);
    body.write(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.size()).array());
    bytes.writeTo(body);
  }

  private static String json(Endpoint endpoint, Message message) throws IOException {
    return endpoint.listener() == Endpoint.Listener.WEB
        ? STELE_JSON.text(message)
        : JsonFormat.printer().omittingInsignificantWhitespace().print(message);
  }

  private static String query(Message message) throws IOException {
    JsonNode json = new ObjectMapper().readTree(STELE_JSON.text(message));
    List<String> parameters = new ArrayList<>();
    for (FieldDescriptor field : message.getAllFields().keySet()) {
      JsonNode values = json.get(field.getJsonName());
      for (JsonNode value : values.isArray() ? values : List.of(values)) {
        String text = value.isObject() ? value.toString() : value.asString();
        parameters.add(field.getJsonName() + "=" + URLEncoder.encode(text, UTF_8));
      }
    }
    return parameters.isEmpty() ? "" : "?" + String.join("&", parameters);
  }

  private static UnknownFieldSet padding() {
    ByteString bytes = ByteString.copyFrom(new byte[PADDING_BYTES]);
    return UnknownFieldSet.newBuilder()
        .addField(
            FIRST_UNKNOWN_FIELD,
            UnknownFieldSet.Field.newBuilder().addLengthDelimited(bytes).build())
        .build();
  }

  private static UnknownFieldSet manyFields() {
    UnknownFieldSet.Builder fields = UnknownFieldSet.newBuilder();
    IntStream.range(0, 4_000).forEach(i -> fields.mergeVarintField(FIRST_UNKNOWN_FIELD + i, 1));
    return fields.build();
  }

  /** What a call takes beyond its bytes on the wire, if the node keeps what it has parsed. */
  long expandedBytes() {
    return this == GZIP || this == UNKNOWN_FIELDS ? PADDING_BYTES : 0;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
