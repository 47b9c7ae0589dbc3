// SPDX-License-Identifier: Apache-2.0
package fill;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/** Writes etcd keys through a node's JSON gateway. */
record Gateway(int port) {
  /** Returns the revision of the write. */
  long put(String key, String value, long lease) throws Exception {
    String response =
        call("kv/put", "{\"key\":" + bytes(key) + ",\"value\":" + bytes(value) + ",\"lease\":" + lease + "}");
    return Long.parseLong(response.replaceAll("(?s).*\"revision\": ?\"(\\d+)\".*", "$1"));
  }

  String call(String route, String body) throws Exception {
    HttpResponse<String> response =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .build()
            .send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v3/" + route))
                    .POST(HttpRequest.BodyPublishers.ofString(body))
                    .build(),
                HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IllegalStateException(route + ": " + response.body());
    }
    return response.body();
  }

  static String bytes(String text) {
    return '"' + Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)) + '"';
  }
}
