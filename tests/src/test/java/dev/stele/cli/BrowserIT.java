// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import com.sun.security.auth.module.UnixSystem;
import dev.stele.cli.output.Json;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A real browser runs one page from two loopback origins against a node without permissions. The
 * origin in {@code web.origins} shows that the page's requests work, and then opens the other one.
 */
@Tag("integration")
final class BrowserIT {
  private static final String PAGE =
      """
      <!doctype html><body><iframe name="sink"></iframe><script type="module">
      const api = "API/v1/", json = {"Content-Type": "application/json"};
      const put = (name) => JSON.stringify({key: `desired/${location.port}/${name}`, body: {replicas: 7}});
      const text = async (path, options) => (await fetch(api + path, options)).text();
      const loaded = (element) => new Promise((done, failed) => { element.onload = done; element.onerror = failed; });
      const attempts = {
        put: () => text("facts/put", {method: "POST", headers: json, body: put("cors")}),
        get: () => text("facts/list?prefix=desired/"),
        watch: async () => {
          const body = JSON.stringify({create: {watchId: 1, initialState: true}});
          const response = await fetch(api + "watch/watch", {method: "POST", headers: json, body});
          const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
          let lines = "";
          while (!lines.includes("progress")) lines += (await reader.read()).value;
          await reader.cancel();
          return lines;
        },
        simple: () => text("facts/put", {method: "POST", mode: "no-cors", body: put("simple")}),
        untyped: () => text("facts/put", {method: "POST", mode: "no-cors", body: new Blob([put("blob")])}),
        form: async () => {
          const form = Object.assign(document.createElement("form"),
              {action: api + "facts/put", method: "POST", enctype: "text/plain", target: "sink"});
          form.append(Object.assign(document.createElement("input"),
              {name: '{"key":"desired/form', value: '","body":{}}'}));
          document.body.append(form);
          const done = loaded(document.querySelector("iframe"));
          form.submit();
          await done;
          return frames.sink.document.body.textContent;
        },
        script: () => loaded(document.body.appendChild(
            Object.assign(document.createElement("script"), {src: api + "facts/list"}))),
      };
      const report = [];
      for (const [name, attempt] of Object.entries(attempts)) {
        const read = await attempt().catch(() => "");
        if (read) report.push(`${name} ${/"revision"/.test(read) ? "served" : read}`);
      }
      await fetch("/report", {method: "POST", body: report.join(", ")});
      if (location.origin !== "NEXT") location = "NEXT";
      </script>
      """;

  @TempDir private Path directory;

  @Test
  void aPageFromAnotherOriginCanNeitherReadNorWrite() throws Exception {
    assumeTrue(Console.isInstalled("chromium"), "needs chromium");
    try (Origin listed = new Origin();
        Origin foreign = new Origin();
        LocalCluster cluster =
            LocalCluster.start(
                1, Map.of("web.listen", LocalCluster.FREE_PORT, "web.origins", listed.url()))) {
      String api = "http://" + cluster.webEndpoints().get(0);
      for (Origin origin : List.of(listed, foreign)) {
        origin.serve(PAGE.replace("API", api).replace("NEXT", foreign.url()));
      }
      Process browser = open(listed.url());
      try {
        assertThat(listed.report()).isEqualTo("put served, get served, watch served");
        assertThat(foreign.report()).isEmpty();
      } finally {
        close(browser);
      }
      try (var facts = URI.create(api + "/v1/facts/list").toURL().openStream()) {
        assertThat(
                Json.read(new String(facts.readAllBytes(), StandardCharsets.UTF_8))
                    .findValuesAsString("key"))
            .containsExactly("desired/" + listed.port() + "/cors");
      }
    }
  }

  private Process open(String url) throws IOException {
    return new Console(directory)
        .start(
            "exec chromium --headless --disable-gpu --disable-quic --no-first-run --no-proxy-server"
                + " --disable-background-networking --disable-component-update --disable-sync"
                // Only loopback is reachable. The debugging pipe keeps a headless browser open.
                + " --host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'"
                + " --remote-debugging-pipe --user-data-dir=profile "
                + (new UnixSystem().getUid() == 0 ? "--no-sandbox " : "")
                + url
                + " 3<&0 4>/dev/null",
            directory.resolve("chromium.log"));
  }

  /** Its processes must be gone before their profile is deleted. */
  private static void close(Process browser) throws Exception {
    List<ProcessHandle> children = browser.descendants().toList();
    browser.destroyForcibly().waitFor();
    children.forEach(ProcessHandle::destroyForcibly);
  }

  /** Serves the page on a loopback port of its own, and takes its report. */
  private final class Origin implements AutoCloseable {
    private final HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final CompletableFuture<String> report = new CompletableFuture<>();

    Origin() throws IOException {
      server.start();
    }

    int port() {
      return server.getAddress().getPort();
    }

    String url() {
      return "http://127.0.0.1:" + port();
    }

    void serve(String page) {
      server.createContext(
          "/",
          exchange -> {
            try (exchange) {
              if (exchange.getRequestMethod().equals("POST")) {
                report.complete(
                    new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8));
              }
              exchange.getResponseHeaders().set("Content-Type", "text/html");
              exchange.sendResponseHeaders(200, 0);
              exchange.getResponseBody().write(page.getBytes(StandardCharsets.UTF_8));
            }
          });
    }

    String report() throws Exception {
      String text = report.completeOnTimeout(null, 120, TimeUnit.SECONDS).get();
      assertThat(text).as(Files.readString(directory.resolve("chromium.log"))).isNotNull();
      return text;
    }

    @Override
    public void close() {
      server.stop(0);
    }
  }
}
