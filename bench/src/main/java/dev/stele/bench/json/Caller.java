// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.json;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.FactsGrpc.FactsBlockingStub;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.PutRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * A blocking client of one node, on its protocol's stock library and one kept connection. Each call
 * includes the encoding of its request and the decoding of its response.
 */
interface Caller {
  String KEY = "config/bench/json";
  int TIMEOUT_MILLIS = 5_000;

  void put(byte[] document) throws IOException;

  Read get() throws IOException;

  /** A document, and the node that served it. */
  record Read(ByteString document, String node) {}

  /** The generated stub of grpc-java. */
  record Grpc(FactsBlockingStub facts) implements Caller {
    @Override
    public void put(byte[] document) {
      ConfigDocument body =
          ConfigDocument.newBuilder().setDocument(ByteString.copyFrom(document)).build();
      var unused =
          timed()
              .put(
                  PutRequest.newBuilder()
                      .setKey(ByteString.copyFromUtf8(KEY))
                      .setBody(body.toByteString())
                      .build());
    }

    @Override
    public Read get() throws IOException {
      GetResponse response =
          timed().get(GetRequest.newBuilder().setKey(ByteString.copyFromUtf8(KEY)).build());
      return new Read(
          ConfigDocument.parseFrom(response.getFact().getBody()).getDocument(),
          response.getHeader().getMember());
    }

    FactsBlockingStub timed() {
      return facts.withDeadlineAfter(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  /** The JDK's {@link HttpURLConnection}, and Jackson. */
  record Json(URI node) implements Caller {
    private static final ObjectMapper MAPPER = new ObjectMapper();

    @Override
    public void put(byte[] document) throws IOException {
      ObjectNode request = MAPPER.createObjectNode().put("key", KEY);
      request.putObject("body").put("document", document);
      HttpURLConnection http = open("/v1/facts/put");
      http.setRequestProperty("Content-Type", "application/json");
      http.setDoOutput(true);
      try (OutputStream out = http.getOutputStream()) {
        out.write(MAPPER.writeValueAsBytes(request));
      }
      read(http);
    }

    @Override
    public Read get() throws IOException {
      JsonNode response = read(open("/v1/facts/get?key=" + KEY));
      JsonNode document = response.at("/fact/body/document");
      return new Read(
          document.isString() ? ByteString.copyFrom(document.binaryValue()) : ByteString.EMPTY,
          response.at("/header/member").asString(""));
    }

    private HttpURLConnection open(String path) throws IOException {
      var http = (HttpURLConnection) node.resolve(path).toURL().openConnection(Proxy.NO_PROXY);
      http.setConnectTimeout(TIMEOUT_MILLIS);
      http.setReadTimeout(2 * TIMEOUT_MILLIS);
      return http;
    }

    private static JsonNode read(HttpURLConnection http) throws IOException {
      int status = http.getResponseCode();
      try (InputStream in = status == 200 ? http.getInputStream() : http.getErrorStream()) {
        byte[] body = in == null ? new byte[0] : in.readAllBytes();
        if (status != 200) {
          throw new IOException(
              "HTTP " + status + " " + new String(body, StandardCharsets.UTF_8).strip());
        }
        return MAPPER.readTree(body);
      } catch (JacksonException e) {
        throw new IOException("the response is not JSON: " + e.getOriginalMessage(), e);
      }
    }
  }
}
