// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.CallLimits;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Requests are found wherever the network splits them, and garbage gets a typed refusal. */
final class FramingTest {
  @Property(tries = 300, seed = "1")
  void prefixedMessagesSurviveAnySplit(@ForAll long seed) {
    Random random = new Random(seed);
    List<String> messages = Stream.generate(() -> text(random)).limit(random.nextInt(6)).toList();
    ByteBuf body = Unpooled.buffer();
    for (String message : messages) {
      body.writeByte(0).writeInt(bytes(message).length).writeBytes(bytes(message));
    }
    assertThat(read(new Framing.LengthPrefixed(false), body, random)).isEqualTo(messages);
  }

  @Property(tries = 300, seed = "1")
  void jsonObjectsSurviveAnySplit(@ForAll long seed) {
    Random random = new Random(seed);
    List<String> objects =
        Stream.generate(() -> object(random, 3).toPrettyString())
            .limit(1 + random.nextInt(5))
            .toList();
    String body = String.join(List.of("", "\n", " \r\n\t").get(random.nextInt(3)), objects) + "\n";
    assertThat(read(new Framing.JsonObjects(), Unpooled.wrappedBuffer(bytes(body)), random))
        .isEqualTo(objects);
  }

  @Property(tries = 300, seed = "1")
  void garbageHasTheSameOutcomeAtAnySplit(@ForAll long seed) {
    Random random = new Random(seed);
    byte[] alphabet = {0, 0, 0, 0, 1, 2, '{', '}', '"', '\\', ' ', (byte) 0xff};
    byte[] body = new byte[random.nextInt(24)];
    for (int i = 0; i < body.length; i++) {
      body[i] = alphabet[random.nextInt(random.nextBoolean() ? 5 : alphabet.length)];
    }
    for (Supplier<Framing> framing :
        List.<Supplier<Framing>>of(
            () -> new Framing.LengthPrefixed(false), Framing.JsonObjects::new)) {
      assertThat(outcome(framing.get(), body, random))
          .isEqualTo(outcome(framing.get(), body, random));
    }
  }

  @Test
  void eachFramingHasItsLimit() {
    Random random = new Random(1);
    ByteBuf prefix = Unpooled.buffer().writeByte(0).writeInt(ApiSettings.REQUEST_MAX_BYTES + 1);
    assertThatThrownBy(() -> read(new Framing.LengthPrefixed(false), prefix, random))
        .hasMessage("more than 4194304 bytes");
    for (Framing framing : List.of(new Framing.WholeBody(0), new Framing.JsonObjects())) {
      byte[] open = new byte[CallLimits.JSON_MAX_BYTES];
      open[0] = '{';
      ByteBuf request = Unpooled.buffer();
      for (ByteBuf in = Unpooled.wrappedBuffer(open); in.isReadable(); ) {
        assertThat(step(framing, in, request)).isFalse();
      }
      assertThatThrownBy(() -> step(framing, Unpooled.wrappedBuffer(bytes("}")), request))
          .hasMessage("more than 8388608 bytes");
    }
  }

  private static boolean step(Framing framing, ByteBuf in, ByteBuf request) {
    request.ensureWritable(Math.max(0, framing.sizeAfter(in, request) - request.readableBytes()));
    return framing.read(in, request);
  }

  private static Object outcome(Framing framing, byte[] body, Random random) {
    try {
      return read(framing, Unpooled.wrappedBuffer(body), random);
    } catch (RefusedException e) {
      assertThat(e.failure().reason()).isIn(Reason.INVALID_FIELD, Reason.BODY_TOO_LARGE);
      return e.failure();
    }
  }

  private static List<String> read(Framing framing, ByteBuf body, Random random) {
    List<String> requests = new ArrayList<>();
    ByteBuf request = Unpooled.buffer();
    while (body.isReadable()) {
      ByteBuf part = body.readSlice(1 + random.nextInt(Math.min(body.readableBytes(), 12)));
      while (part.isReadable()) {
        if (step(framing, part, request)) {
          requests.add(request.toString(StandardCharsets.UTF_8));
          request.clear();
        }
      }
    }
    if (framing.end()) {
      requests.add(request.toString(StandardCharsets.UTF_8));
    }
    return requests;
  }

  private static ObjectNode object(Random random, int depth) {
    ObjectNode object = JsonNodeFactory.instance.objectNode().put(text(random), text(random));
    if (depth > 0 && random.nextBoolean()) {
      object.putArray("nested").add(object(random, depth - 1));
    }
    return object;
  }

  private static String text(Random random) {
    String alphabet = "{}\"\\ a\né";
    return random
        .ints(random.nextInt(8), 0, alphabet.length())
        .mapToObj(i -> alphabet.substring(i, i + 1))
        .collect(Collectors.joining());
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
