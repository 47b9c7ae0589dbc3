// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static dev.stele.bench.features.Trial.each;
import static dev.stele.bench.features.Trial.expect;

import dev.stele.client.Keys;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The JSON API, through the JDK's {@link HttpURLConnection} and Jackson. */
record JsonJobs(URI node) implements Plain {
  private static final ObjectMapper MAPPER = new ObjectMapper();
  private static final int TIMEOUT_MILLIS = 60_000;

  @Override
  public void put(String key, int item) throws IOException {
    post("facts/put", putOf(key, item));
  }

  private static String putOf(String key, int item) {
    return "{'key':'" + key + "','body':" + Item.json(item) + "}";
  }

  @Override
  public void putAll(String prefix, int first, int end) throws IOException {
    post(
        "facts/txn",
        IntStream.range(first, end)
            .mapToObj(i -> "{'put':" + putOf(prefix + i, i) + "}")
            .collect(Collectors.joining(",", "{'then':[", "]}")));
  }

  @Override
  public void get(String key) throws IOException {
    call("GET", "facts/get?key=" + key, "").required("fact");
  }

  @Override
  public int list(String prefix) throws IOException {
    return pages("facts/list?prefix=" + prefix, "facts");
  }

  List<Job> facts() {
    return List.of(
        new Job(
            "key as a resource",
            10,
            t ->
                t.puts(t.n)
                    .gets(t.n, 1)
                    .puts(t.n)
                    .time(
                        1,
                        i -> {
                          call("PUT", "kv/" + t.prefix + i, Item.json(i));
                          call("GET", "kv/" + t.prefix + i + "?raw", "");
                          call("DELETE", "kv/" + t.prefix + i, "");
                        })),
        new Job(
            "transaction",
            10,
            t ->
                t.puts(t.n)
                    .time(
                        1,
                        i ->
                            post(
                                "facts/txn",
                                "{'compares':[{'key':'"
                                    + t.prefix
                                    + i
                                    + "','relation':'EQUAL','exists':false}],'then':[{'put':"
                                    + putOf(t.prefix + i, i)
                                    + "}]}"))),
        new Job(
            "count by suffix",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        expect(
                            t.n - t.n / 10,
                            pages(
                                "facts/list?keysOnly&countSuffix=0&prefix=" + t.stored(t.n),
                                "facts")))),
        new Job(
            "list with a filter",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        expect(
                            t.n / 10,
                            pages("facts/find?where=host=h0&prefix=" + t.stored(t.n), "facts")))));
  }

  List<Job> changes() {
    return List.of(
        new Job(
            "browse",
            200,
            t -> {
              each(
                  t.n,
                  64,
                  i -> t.store.facts().put(Keys.json(t.prefix + i + "/leaf"), "{}").join());
              t.list(t.n)
                  .time(() ->
                      expect(t.n, pages("facts/list?delimiter=/&prefix=" + t.prefix, "prefixes")));
            }),
        new Job(
            "history",
            100,
            t -> {
              each(t.n, 64, i -> t.store.facts().put(t.key(0), Item.of(i)).join());
              t.list(t.n)
                  .time(() -> expect(t.n, pages("facts/history?key=" + t.prefix + 0, "changes")));
            }),
        new Job(
            "event stream catches up",
            500,
            t -> {
              String path = "kv/" + t.prefix + "?prefix&watch&after=" + revision();
              t.filled();
              t.list(t.n).time(() -> events(t, path));
            }),
        new Job(
            "blocking query",
            10,
            t ->
                t.puts(t.n)
                    .gets(t.n, 1)
                    .time(
                        1,
                        i -> {
                          long written =
                              post("facts/put", putOf(t.prefix + 0, i))
                                  .at("/header/revision")
                                  .asLong();
                          call("GET", "kv/" + t.prefix + "0?after=" + (written - 1), "");
                        })));
  }

  List<Job> leases() {
    return List.of(
        new Job(
            "lease",
            10,
            t ->
                t.puts(2 * t.n)
                    .gets(t.n, 1)
                    .time(
                        1,
                        _ -> {
                          String lease = "{'lease':" + acquire(t.id) + "}";
                          post("leases/renew", lease);
                          post("leases/release", lease);
                        })),
        new Job(
            "members register",
            10,
            t ->
                t.puts(t.n)
                    .time(
                        1,
                        i ->
                            post(
                                "members/register",
                                "{'name':'"
                                    + t.id
                                    + "/"
                                    + i
                                    + "','ttlMillis':600000,'member':{'address':'127.0.0.1:1','incarnation':1}}"))),
        new Job(
            "list of members",
            50,
            t -> {
              LeaseJobs.register(t);
              t.list(t.n)
                  .time(() ->
                      expect(
                          t.n,
                          call("GET", "members/listMembers?prefix=" + t.id + "/", "")
                              .required("members")
                              .size()));
            }),
        new Job(
            "claims are taken",
            10,
            t -> {
              LeaseJobs.pool(t);
              String next = "{'pool':'" + t.id + "','lease':" + acquire(t.id) + "}";
              t.puts(t.n).time(1, _ -> post("claims/next", next));
            }));
  }

  private String acquire(String name) throws IOException {
    JsonNode held =
        post("leases/acquire", "{'name':'" + name + "','holder':'bench','ttlMillis':600000}");
    return "{'name':'" + name + "','token':" + held.findValue("token") + "}";
  }

  private long revision() throws IOException {
    return call("GET", "facts/get?key=item/-", "").at("/header/revision").asLong();
  }

  private void events(Trial t, String path) throws IOException {
    HttpURLConnection http = send("GET", path, "");
    t.open(http::disconnect);
    var lines =
        new BufferedReader(new InputStreamReader(http.getInputStream(), StandardCharsets.UTF_8));
    expect(
        t.n,
        lines
            .lines()
            .filter(
                line -> line.startsWith("data:") && MAPPER.readTree(line.substring(5)).has("fact"))
            .limit(t.n)
            .count());
  }

  private int pages(String path, String field) throws IOException {
    int count = 0;
    for (String token = ""; ; ) {
      JsonNode page = call("GET", path + "&limit=" + PAGE + token, "");
      count += page.required(field).size();
      if (!page.required("more").asBoolean()) {
        return count;
      }
      token =
          "&pageToken="
              + URLEncoder.encode(
                  page.required("nextPageToken").asString(), StandardCharsets.UTF_8);
    }
  }

  /** The body may have single quotes. */
  private JsonNode post(String path, String body) throws IOException {
    return call("POST", path, body.replace('\'', '"'));
  }

  private JsonNode call(String method, String path, String body) throws IOException {
    try (InputStream in = send(method, path, body).getInputStream()) {
      return MAPPER.readTree(in.readAllBytes());
    }
  }

  private HttpURLConnection send(String method, String path, String body) throws IOException {
    var http =
        (HttpURLConnection) node.resolve("/v1/" + path).toURL().openConnection(Proxy.NO_PROXY);
    http.setReadTimeout(TIMEOUT_MILLIS);
    http.setRequestMethod(method);
    if (!body.isEmpty()) {
      http.setRequestProperty("Content-Type", "application/json");
      http.setDoOutput(true);
      http.getOutputStream().write(body.getBytes(StandardCharsets.UTF_8));
    }
    if (http.getResponseCode() != HttpURLConnection.HTTP_OK) {
      throw new IOException(
          path + ": " + new String(http.getErrorStream().readAllBytes(), StandardCharsets.UTF_8));
    }
    return http;
  }
}
