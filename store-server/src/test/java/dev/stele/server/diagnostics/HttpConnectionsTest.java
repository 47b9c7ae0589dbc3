// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.diagnostics.HttpListener.HttpConnections;
import dev.stele.server.diagnostics.HttpListener.Page;
import dev.stele.server.diagnostics.HttpListener.Routes;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class HttpConnectionsTest {
  private static final Routes ROUTES =
      new Routes(Map.of("/livez", Routes.Route.quick(visitor -> Page.text(200, "ok"))));

  private final HttpConnections connections =
      new HttpConnections(
          ROUTES,
          Runnable::run,
          Optional.empty(),
          (channel, token, host) -> CompletableFuture.completedFuture(Visitor.ANYBODY));

  private EmbeddedChannel open() {
    EmbeddedChannel channel = new EmbeddedChannel();
    channel.freezeTime();
    channel.pipeline().addLast(connections);
    return channel;
  }

  private static void send(EmbeddedChannel channel, String text) {
    channel.writeInbound(Unpooled.copiedBuffer(text, StandardCharsets.UTF_8));
  }

  private static String answer(EmbeddedChannel channel) {
    StringBuilder text = new StringBuilder();
    for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
      text.append(part.toString(StandardCharsets.UTF_8));
      part.release();
    }
    return text.toString();
  }

  @Test
  void aRequestThatNeverBecomesWholeEndsByItself() {
    EmbeddedChannel channel = open();
    long stepMillis = HttpConnections.LIFE.toMillis() / 3;
    for (String part : List.of("GET /livez HTTP/1.1\r\n", "a: b\r\n", "c: d\r\n")) {
      assertThat(channel.isOpen()).isTrue();
      send(channel, part);
      channel.advanceTimeBy(stepMillis, TimeUnit.MILLISECONDS);
      channel.runScheduledPendingTasks();
    }
    assertThat(channel.isOpen()).isFalse();
  }

  @Test
  void theNewestIsServedHoweverManyHang() {
    List<EmbeddedChannel> hanging = new ArrayList<>();
    for (int i = 0; i < HttpConnections.MAX; i++) {
      hanging.add(open());
    }
    assertThat(hanging).allMatch(EmbeddedChannel::isOpen);
    EmbeddedChannel newest = open();
    assertThat(hanging.remove(0).isOpen()).isFalse();
    assertThat(hanging).allMatch(EmbeddedChannel::isOpen);
    send(newest, "GET /livez HTTP/1.1\r\n\r\n");
    assertThat(answer(newest)).startsWith("HTTP/1.1 200 OK\r\n").endsWith("\r\n\r\nok\n");
    assertThat(newest.isOpen()).as("one request a connection").isFalse();
    open();
    assertThat(hanging).as("it had left its place").allMatch(EmbeddedChannel::isOpen);
  }

  @Test
  void aSecondRequestOfAConnectionGetsNoAnswer() {
    EmbeddedChannel channel = open();
    send(channel, "GET /livez HTTP/1.1\r\n\r\n".repeat(3));
    assertThat(answer(channel)).containsOnlyOnce("HTTP/1.1");
  }
}
