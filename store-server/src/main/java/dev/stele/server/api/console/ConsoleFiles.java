// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.console;

import com.google.common.collect.ImmutableMap;
import com.google.common.hash.Hashing;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Routes;
import java.io.ByteArrayInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.regex.Pattern;

/** Serves the web console from the class path. Each file is loaded on first use. Thread-safe. */
public final class ConsoleFiles implements Route.Resource {
  static final String PATH = "/ui/";

  private static final String RESOURCES = "/dev/stele/server/console/";
  private static final String ETAG = "etag";

  /**
   * No segment is empty or starts with a dot, so each file has one name and paths cannot escape.
   */
  private static final Pattern NAME = Pattern.compile("(?:[\\w-]{1,64}[/.]){1,8}\\w{1,16}");

  private static final ImmutableMap<String, String> TYPES =
      ImmutableMap.of(
          "html", "text/html; charset=utf-8",
          "js", "text/javascript; charset=utf-8",
          "css", "text/css; charset=utf-8",
          "json", "application/json",
          "svg", "image/svg+xml",
          "png", "image/png");

  private final Executor readers;

  /** Caches only files that exist, so the jars bound its size. */
  private final Map<String, Reply> loaded = new ConcurrentHashMap<>();

  private ConsoleFiles(Executor readers) {
    this.readers = readers;
  }

  /**
   * Adds the console's routes.
   *
   * @param readers load the files, off the event loop
   */
  public static Routes addTo(Routes routes, Executor readers) {
    // Relative, so that it also works below a reverse proxy's path.
    Route redirect = Route.Resource.of(new Reply(302, Map.of("location", "ui/"), Bytes.EMPTY));
    return routes
        .get("/", redirect)
        .get("/ui", redirect)
        .under(PATH, new ConsoleFiles(readers), "GET", "HEAD");
  }

  /** Whether the request is for a static file, which contains nothing about the cluster. */
  static boolean serves(RequestHead head) {
    String path = head.path();
    return head.isRead() && (path.startsWith(PATH) || path.equals("/") || path.equals("/ui"));
  }

  @Override
  public CompletableFuture<Reply> get(RequestHead head) {
    String name = head.path().equals(PATH) ? "index.html" : head.path().substring(PATH.length());
    try {
      return CompletableFuture.supplyAsync(
          () -> reply(name, head), loaded.containsKey(name) ? Runnable::run : readers);
    } catch (RejectedExecutionException full) {
      return CompletableFuture.completedFuture(
          Reply.text(503, "this node's readers are busy: reload the page")
              .with("retry-after", "1"));
    }
  }

  private Reply reply(String name, RequestHead head) {
    Reply file = loaded.get(name);
    if (file == null) {
      Optional<Bytes> content = NAME.matcher(name).matches() ? content(name) : Optional.empty();
      if (content.isEmpty()) {
        return Reply.text(404, "the console has no such file: open " + PATH);
      }
      file = file(name, content.get());
      loaded.put(name, file);
    }
    boolean isCached = head.header("if-none-match").orElse("").contains(file.headers().get(ETAG));
    return isCached ? new Reply(304, file.headers(), Bytes.EMPTY) : file;
  }

  private static Reply file(String name, Bytes content) {
    String extension = name.substring(name.lastIndexOf('.') + 1);
    return new Reply(
        200,
        Map.of(
            "content-type",
            TYPES.getOrDefault(extension, "application/octet-stream"),
            "content-security-policy",
            "default-src 'self'; frame-ancestors 'none'",
            "referrer-policy",
            "no-referrer",
            // Browsers revalidate, so they never mix the files of two releases.
            "cache-control",
            "no-cache",
            ETAG,
            "\"" + Hashing.sha256().hashBytes(content.unsafeArray()) + "\""),
        content);
  }

  private static Optional<Bytes> content(String name) {
    try {
      return switch (name) {
        case "vendor/preact.js" -> Optional.of(preact("/dist/preact.module.js"));
        case "vendor/hooks.js" -> Optional.of(preact("/hooks/dist/hooks.module.js"));
        case "vendor/htm.js" ->
            Optional.of(library("org.mvnpm/htm", "_static/htm/", "/dist/htm.module.js"));
        // A name without an extension may be a directory.
        default -> name.contains(".") ? read(RESOURCES + name) : Optional.empty();
      };
    } catch (IOException e) {
      throw new UncheckedIOException("cannot load the console's file " + name, e);
    }
  }

  private static Bytes preact(String file) throws IOException {
    return library("org.webjars.npm/preact", "webjars/preact/", file);
  }

  /** A bare import needs an import map, an inline script that the security policy forbids. */
  private static Bytes library(String artifact, String directory, String file) throws IOException {
    Properties pom = new Properties();
    pom.load(
        new ByteArrayInputStream(
            required("/META-INF/maven/" + artifact + "/pom.properties").unsafeArray()));
    return Bytes.utf8(
        required("/META-INF/resources/" + directory + pom.getProperty("version") + file)
            .toUtf8()
            .replace("from\"preact\"", "from\"./preact.js\"")
            .replaceAll("//# sourceMappingURL=.*", ""));
  }

  private static Bytes required(String resource) throws IOException {
    return read(resource)
        .orElseThrow(() -> new FileNotFoundException(resource + " is not on the class path"));
  }

  private static Optional<Bytes> read(String resource) throws IOException {
    try (InputStream in = ConsoleFiles.class.getResourceAsStream(resource)) {
      return in == null ? Optional.empty() : Optional.of(Bytes.wrap(in.readAllBytes()));
    }
  }
}
