// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.util.JsonFormat;
import dev.stele.proto.v1.Kinds;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

final class BodyFormatTest {
  @Test
  void theKindsAreThoseOfTheProtocol() {
    List<String> declared =
        Kinds.getDescriptor().getMessageTypes().stream()
            .map(type -> type.getOptions().getExtension(Kinds.kind))
            .filter(kind -> !kind.isEmpty())
            .sorted()
            .toList();
    assertThat(BodyFormat.builtInKinds()).isEqualTo(declared).hasSize(10);
  }

  @Test
  void anEndpointHasWeightOneUnlessItStatesAnother() throws Exception {
    byte[] absent = BodyFormat.encode("endpoint", "{\"address\":\"a:1\"}");
    byte[] zero = BodyFormat.encode("endpoint", "{\"weight\":0}");
    assertThat(BodyFormat.decode("endpoint", absent).get("weight").asInt()).isOne();
    assertThat(BodyFormat.decode("endpoint", zero).get("weight").asInt()).isZero();
  }

  @Test
  void bodiesRoundTrip() throws Exception {
    String[][] bodies = {
      {"desired", "{\"replicas\":4294967295,\"paused\":true,\"specDigest\":\"sha256:00\"}"},
      {
        "member",
        "{\"incarnation\":9007199254740993,\"capacity\":{\"a\":1,\"b\":2},\"health\":\"LOST\"}"
      },
      {"claim", "{\"owner\":\"w\",\"epoch\":18446744073709551615,\"state\":\"OWNED\"}"},
      {
        "claim", "{\"owner\":\"w\",\"epoch\":3,\"state\":\"DRAINING\",\"drainMillis\":30000}",
      },
      {"pool", "{}"},
      {
        "pool",
        "{\"onLoss\":\"RETIRE\",\"maxOwned\":18446744073709551615,\"maxOwnedPerOwner\":2,"
            + "\"numbers\":{\"first\":8000,\"last\":18446744073709551615}}"
      },
      {"pool", "{\"addresses\":{\"first\":\"10.0.0.10\",\"last\":\"10.0.0.99\"}}"},
      {"pool", "{\"subnets\":{\"network\":\"10.0.0.0/16\",\"prefixLength\":24}}"},
      {
        "failover",
        "{\"claim\":\"claim/shards/7\",\"from\":\"a\",\"to\":\"b\",\"epoch\":18446744073709551615,"
            + "\"reason\":\"lost\",\"decidedBy\":\"c\",\"token\":41,\"evidenceRevision\":40,"
            + "\"state\":\"ABANDONED\"}"
      },
      {"config", "{\"contentType\":\"text/plain\",\"document\":\"aGk=\"}"},
      {"desired", "{}"},
      {"custom", "{\"any\":[1,2.5,null,\"ü\"]}"},
    };
    for (String[] body : bodies) {
      byte[] stored = BodyFormat.encode(body[0], body[1]);
      JsonNode shown = BodyFormat.decode(body[0], stored);
      for (Map.Entry<String, JsonNode> field : Json.read(body[1]).properties()) {
        assertThat(shown.get(field.getKey())).hasToString(field.getValue().toString());
      }
      assertThat(BodyFormat.encode(body[0], Json.write(shown))).isEqualTo(stored);
    }
  }

  /** A missing count means 1, so nothing is ever scaled to zero. */
  @Test
  void zeroAndEmptyFieldsAreShown() {
    assertThat(Json.write(BodyFormat.decode("desired", BodyFormat.replicas(0))))
        .isEqualTo("{\"replicas\":0,\"paused\":false,\"specDigest\":\"\",\"specLocation\":\"\"}");
    for (Descriptor type : Kinds.getDescriptor().getMessageTypes()) {
      String kind = type.getOptions().getExtension(Kinds.kind);
      if (!kind.isEmpty()) {
        JsonNode shown = BodyFormat.decode(kind, new byte[0]);
        assertThat(type.getFields())
            .as(kind)
            .allMatch(field -> field.hasPresence() || shown.has(field.getJsonName()));
      }
    }
  }

  /**
   * The fields are written by hand: none may be forgotten, and each reads as Protobuf writes it.
   */
  @Test
  void everyFieldIsShownAsProtobufShowsIt() throws Exception {
    for (Descriptor type : Kinds.getDescriptor().getMessageTypes()) {
      String kind = type.getOptions().getExtension(Kinds.kind);
      for (FieldDescriptor field : kind.isEmpty() ? List.<FieldDescriptor>of() : type.getFields()) {
        for (int example = 0; example < 2; example++) {
          DynamicMessage.Builder body = DynamicMessage.newBuilder(type);
          body.setField(field, example(field, example));
          String expected = JsonFormat.printer().alwaysPrintFieldsWithNoPresence().print(body);
          JsonNode shown = BodyFormat.decode(kind, body.build().toByteArray());
          assertThat(withoutQuotes(shown)).isEqualTo(withoutQuotes(Json.read(expected)));
        }
      }
    }
  }

  /** Protobuf writes wide numbers as texts. */
  private static String withoutQuotes(JsonNode json) {
    return json.toString().replaceAll("\"(\\d+)\"", "$1");
  }

  private static Object example(FieldDescriptor field, int example) {
    if (field.isRepeated()) {
      DynamicMessage.Builder entry = DynamicMessage.newBuilder(field.getMessageType());
      field.getMessageType().getFields().forEach(it -> entry.setField(it, example(it, example)));
      return List.of(entry.build());
    }
    return switch (field.getJavaType()) {
      case INT -> example - 1;
      case LONG -> example - 1L;
      case BOOLEAN -> true;
      case STRING -> "text" + example;
      case BYTE_STRING -> ByteString.copyFromUtf8("bytes" + example);
      case ENUM -> field.getEnumType().findValueByNumberCreatingIfUnknown(example == 0 ? 1 : 99);
      case MESSAGE -> {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(field.getMessageType());
        field
            .getMessageType()
            .getFields()
            .forEach(it -> message.setField(it, example(it, example)));
        yield message.build();
      }
      default -> throw new AssertionError(field);
    };
  }

  @Test
  void bodiesAreComparedByValue() {
    byte[] written = utf8("{ \"b\": [1, 2.50],\n  \"a\": 1e2 }");
    assertThat(BodyFormat.isSame("custom", written, utf8("{\"a\":100,\"b\":[1.0,2.5]}"))).isTrue();
    assertThat(BodyFormat.isSame("custom", written, utf8("{\"a\":100,\"b\":[2.5,1]}"))).isFalse();
    assertThat(BodyFormat.isSame("custom", written, utf8("{\"a\":\"100\",\"b\":[1,2.5]}")))
        .isFalse();
    assertThat(BodyFormat.isSame("custom", new byte[] {-1}, new byte[] {-1})).isTrue();
    assertThat(BodyFormat.isSame("custom", new byte[] {-1}, new byte[] {-2})).isFalse();
    // Of a client that writes zeros down.
    assertThat(BodyFormat.isSame("desired", new byte[] {8, 0}, new byte[0])).isTrue();
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  @Test
  void aPoolHasOneRange() {
    String two =
        "{\"numbers\":{\"first\":1,\"last\":2},"
            + "\"addresses\":{\"first\":\"10.0.0.1\",\"last\":\"10.0.0.2\"}}";
    assertThatThrownBy(() -> BodyFormat.encode("pool", two))
        .isInstanceOf(BadBodyException.class)
        .hasMessageContaining("oneof");
  }

  @Test
  void wideNumbersMayBeWrittenAsStringsToo() throws Exception {
    assertThat(BodyFormat.encode("claim", "{\"epoch\":\"7\"}"))
        .isEqualTo(BodyFormat.encode("claim", "{\"epoch\":7}"));
  }

  @Test
  void equalBodiesHaveEqualBytesWhateverTheirOrder() throws Exception {
    assertThat(
            BodyFormat.encode(
                "member", "{\"labels\":{\"b\":\"2\",\"a\":\"1\"},\"address\":\"h:1\"}"))
        .isEqualTo(
            BodyFormat.encode(
                "member", "{\"address\":\"h:1\",\"labels\":{\"a\":\"1\",\"b\":\"2\"}}"));
  }

  @Test
  void aBodyOfAnUnknownKindIsStoredAsItIsWritten() throws Exception {
    String spaced = "{ \"a\" : 1 }";
    assertThat(BodyFormat.encode("custom", spaced))
        .isEqualTo(spaced.getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void undecodableBodyIsShownAsBytes() {
    assertThat(Json.write(BodyFormat.decode("desired", new byte[] {(byte) 0xff})))
        .isEqualTo("{\"base64\":\"/w==\"}");
    assertThat(Json.write(BodyFormat.decode("custom", new byte[] {(byte) 0xff})))
        .isEqualTo("{\"base64\":\"/w==\"}");
    assertThat(Json.write(BodyFormat.decode("custom", new byte[0]))).isEqualTo("{\"base64\":\"\"}");
  }

  @Test
  void aDuplicateNameIsRefused() {
    assertThatThrownBy(() -> BodyFormat.encode("desired", "{\"replicas\":1,\"replicas\":2}"))
        .isInstanceOf(BadBodyException.class)
        .hasMessageContaining("replicas");
  }

  @Property
  void everyBodyOfEveryKindIsShown(@ForAll byte[] body) {
    for (String kind : BodyFormat.builtInKinds()) {
      assertThat(Json.write(BodyFormat.decode(kind, body))).isNotEmpty();
    }
    assertThat(Json.write(BodyFormat.decode("custom", body))).isNotEmpty();
  }

  @Test
  void permissionsAreShownAsText() {
    byte[] rules = "read desired/\nwrite /".getBytes(StandardCharsets.UTF_8);
    assertThat(BodyFormat.decode("stele-auth", rules)).hasToString("\"read desired/\\nwrite /\"");
    assertThat(BodyFormat.decode("stele-auth", new byte[] {-1}))
        .hasToString("{\"base64\":\"/w==\"}");
  }
}
