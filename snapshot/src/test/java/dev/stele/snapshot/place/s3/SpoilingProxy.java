// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Passes requests on to an HTTP server, and does harm to those that a test names. */
final class SpoilingProxy implements AutoCloseable {
  private static final HttpClient CLIENT = HttpClient.newHttpClient();

  /** Headers that belong to one connection, which the client sets itself. */
  private static final List<String> HOP =
      List.of("connection", "content-length", "expect", "host", "transfer-encoding", "upgrade");

  private enum Harm {
    NONE,
    FLIP,
    CUT,
    FAIL,
    STALL,
    FLIP_UPLOADS
  }

  private final HttpServer server;
  private final int port;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile Harm harm = Harm.NONE;
  private volatile String victim = "";

  private SpoilingProxy(HttpServer server, int port) {
    this.server = server;
    this.port = port;
  }

  static SpoilingProxy to(int port) throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    SpoilingProxy proxy = new SpoilingProxy(server, port);
    server.createContext("/", proxy::pass);
    server.setExecutor(proxy.threads);
    server.start();
    return proxy;
  }

  /** Makes a bucket. */
  static void put(int port, String path) throws IOException, InterruptedException {
    HttpResponse<String> made =
        CLIENT.send(
            HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .PUT(BodyPublishers.noBody())
                .build(),
            BodyHandlers.ofString());
    if (made.statusCode() != 200) {
      throw new IOException(made.statusCode() + " " + made.body());
    }
  }

  int port() {
    return server.getAddress().getPort();
  }

  void flipBytesOf(String name) {
    spoil(Harm.FLIP, name);
  }

  void cutOff(String name) {
    spoil(Harm.CUT, name);
  }

  void fail(String name) {
    spoil(Harm.FAIL, name);
  }

  void stall(String name) {
    spoil(Harm.STALL, name);
  }

  void flipUploads() {
    spoil(Harm.FLIP_UPLOADS, "");
  }

  private void spoil(Harm how, String name) {
    victim = name;
    harm = how;
  }

  private void pass(HttpExchange exchange) throws IOException {
    try (exchange) {
      byte[] body = exchange.getRequestBody().readAllBytes();
      Harm here = exchange.getRequestURI().toString().contains(victim) ? harm : Harm.NONE;
      if (here == Harm.FAIL) {
        exchange.sendResponseHeaders(500, -1);
        return;
      }
      if (here == Harm.FLIP_UPLOADS) {
        flip(body);
      }
      HttpResponse<byte[]> answer =
          CLIENT.send(request(exchange, body), BodyHandlers.ofByteArray());
      answer(exchange, answer, here);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private HttpRequest request(HttpExchange exchange, byte[] body) {
    URI uri = URI.create("http://127.0.0.1:" + port + exchange.getRequestURI());
    HttpRequest.Builder request =
        HttpRequest.newBuilder(uri)
            .method(exchange.getRequestMethod(), BodyPublishers.ofByteArray(body));
    exchange
        .getRequestHeaders()
        .forEach((name, values) -> {
          if (!HOP.contains(name.toLowerCase(Locale.ROOT))) {
            values.forEach(value -> request.header(name, value));
          }
        });
    return request.build();
  }

  private void answer(HttpExchange exchange, HttpResponse<byte[]> answer, Harm here)
      throws IOException, InterruptedException {
    byte[] bytes = answer.body();
    answer
        .headers()
        .map()
        .forEach((name, values) -> {
          if (!HOP.contains(name.toLowerCase(Locale.ROOT))) {
            exchange.getResponseHeaders().put(name, values);
          }
        });
    if (here == Harm.FLIP) {
      flip(bytes);
    }
    exchange.sendResponseHeaders(answer.statusCode(), bytes.length == 0 ? -1 : bytes.length);
    if (here == Harm.STALL) {
      exchange.getResponseBody().write(bytes, 0, bytes.length / 2);
      exchange.getResponseBody().flush();
      closed.await();
    } else if (bytes.length > 0) {
      exchange
          .getResponseBody()
          .write(here == Harm.CUT ? Arrays.copyOf(bytes, bytes.length / 2) : bytes);
    }
  }

  private static void flip(byte[] bytes) {
    if (bytes.length > 0) {
      bytes[bytes.length / 2] ^= 1;
    }
  }

  @Override
  public void close() {
    closed.countDown();
    server.stop(0);
    threads.shutdownNow();
  }
}
