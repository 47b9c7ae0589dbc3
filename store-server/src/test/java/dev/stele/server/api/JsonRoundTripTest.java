// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.JsonError;
import dev.stele.proto.v1.Kinds;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.api.json.JsonRoutes;
import dev.stele.server.api.json.MessageReader;
import dev.stele.server.api.json.MessageWriter;
import dev.stele.server.common.MoreInTheLongRun;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.lifecycle.AddLifecycleHook;

final class JsonRoundTripTest {
  private static final RandomMessages MESSAGES =
      new RandomMessages(
          List.of(
              "",
              "pool/p",
              "kind/k",
              "doc/a",
              "blob/a",
              "stele-auth/a",
              "{\"a\": [1.10, \"\\ud800\"]}",
              "{\"base64\":\"\"}",
              "null",
              "7",
              "\"\\\n\u0000\u2028",
              "語😀"),
          3);

  private static final MessageWriter WRITER = new MessageWriter("blob"::equals);

  private static Stream<Descriptor> types() {
    return Stream.concat(
            JsonRoutes.ALL.stream().map(route -> route.method().getFile()),
            Stream.<FileDescriptor>of(
                Kinds.getDescriptor(),
                RequestHeader.getDescriptor().getFile(),
                JsonError.getDescriptor().getFile(),
                CallBatch.getDescriptor().getFile()))
        .distinct()
        .flatMap(file -> file.getMessageTypes().stream());
  }

  @Property(tries = 50, seed = "53")
  @AddLifecycleHook(MoreInTheLongRun.class)
  void everyMessageSurvivesTheTripThroughJson(@ForAll long seed) throws Exception {
    Random random = new Random(seed);
    for (Descriptor type : types().toList()) {
      Message sent = generated(MESSAGES.next(type, random, 4));
      String json = WRITER.text(sent);
      assertThat(json).doesNotContain("\n", "\r");
      assertThat(
              MessageReader.read(
                  sent.getDefaultInstanceForType(), json.getBytes(StandardCharsets.UTF_8)))
          .as(json)
          .usingEquals(JsonRoundTripTest::isSame)
          .isEqualTo(sent);
    }
  }

  /** A built-in body keeps its values, but not an unusual encoding such as an explicit default. */
  private static boolean isSame(Object read, Object sent) {
    if (read.equals(sent)) {
      return true;
    }
    if (read instanceof Message a && sent instanceof Message b) {
      return a.getDescriptorForType().getFields().stream()
          .allMatch(field ->
              (!field.hasPresence() || a.hasField(field) == b.hasField(field))
                  && isSame(a.getField(field), b.getField(field)));
    }
    if (read instanceof List<?> a && sent instanceof List<?> b) {
      return a.size() == b.size()
          && IntStream.range(0, a.size()).allMatch(i -> isSame(a.get(i), b.get(i)));
    }
    return read instanceof ByteString a
        && sent instanceof ByteString b
        && Kinds.getDescriptor().getMessageTypes().stream().anyMatch(it -> parseAlike(it, a, b));
  }

  private static boolean parseAlike(Descriptor type, ByteString a, ByteString b) {
    try {
      return DynamicMessage.parseFrom(type, a).equals(DynamicMessage.parseFrom(type, b));
    } catch (InvalidProtocolBufferException otherType) {
      return false;
    }
  }

  /** The server's messages are generated classes, whose maps have each key once. */
  private static Message generated(Message random)
      throws ReflectiveOperationException, IOException {
    Class<?> type =
        Class.forName(Kinds.class.getPackageName() + "." + random.getDescriptorForType().getName());
    Message prototype = (Message) type.getMethod("getDefaultInstance").invoke(null);
    return prototype.getParserForType().parseFrom(random.toByteString());
  }
}
