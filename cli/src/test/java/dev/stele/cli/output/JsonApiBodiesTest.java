// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.api.json.MessageReader;
import dev.stele.server.api.json.MessageWriter;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The CLI prints bodies without descriptors, to start quickly. The JSON API must agree with it. */
final class JsonApiBodiesTest {
  private final Random random = new Random(1);

  @Test
  void theBodiesOfBuiltInKindsAreTheSameInBothDirections() throws Exception {
    for (String kind : BodyFormat.builtInKinds()) {
      for (int i = 0; i < 20; i++) {
        byte[] body = fill(BodyTypes.prototype(kind).orElseThrow().toBuilder()).toByteArray();
        String shown = Json.write(BodyFormat.decode(kind, body));
        PutRequest put =
            PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(kind + "/a"))
                .setBody(ByteString.copyFrom(body))
                .build();
        String json = new MessageWriter(any -> false).text(put);
        assertThat(json).contains("\"body\":" + shown + ",");
        PutRequest read =
            (PutRequest) MessageReader.read(put, json.getBytes(StandardCharsets.UTF_8));
        assertThat(read.getBody().toByteArray()).isEqualTo(BodyFormat.encode(kind, shown));
      }
    }
  }

  private Message fill(Message.Builder message) {
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      if (field.isRepeated()) {
        message.addRepeatedField(field, value(message, field));
        message.addRepeatedField(field, value(message, field));
      } else if (random.nextBoolean()) {
        message.setField(field, value(message, field));
      }
    }
    return message.build();
  }

  private Object value(Message.Builder parent, FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case INT -> random.nextInt();
      case LONG -> random.nextLong();
      case BOOLEAN -> true;
      case STRING -> "é\"" + random.nextInt(100);
      case BYTE_STRING -> ByteString.copyFromUtf8("???" + random.nextInt());
      case ENUM -> field.getEnumType().findValueByNumberCreatingIfUnknown(random.nextInt(6));
      default -> fill(parent.newBuilderForField(field));
    };
  }
}
