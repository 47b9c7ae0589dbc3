// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A secured node with the tenant acme, set up by the commands in tenants.md. */
public final class TenantCluster implements AutoCloseable {
  private static final Pattern WORD = Pattern.compile("'[^']*'|\\S+");

  private final LocalCluster nodes;
  private final TlsFiles alice;
  private final StoreClient admin;

  public TenantCluster() throws Exception {
    nodes =
        LocalCluster.start(
            1,
            Map.of(
                "web.listen", LocalCluster.FREE_PORT,
                "tls.mode", "require",
                "cluster.auth", "enforce"));
    alice = nodes.admin("alice");
    admin = connect(alice);
    Files.readString(PageCode.page("docs/operations/tenants.md"))
        .replace("\\\n", "")
        .lines()
        .filter(line -> line.startsWith("$ stele "))
        .forEach(line -> run(line.substring("$ stele ".length())));
  }

  /** Runs a command as an admin, and returns its output. */
  public String run(String line) {
    Stream<String> options =
        Stream.of(
            "--timeout=60s",
            "--endpoints=" + nodes.endpoints().get(0),
            "--ca=" + alice.authorities(),
            "--cert=" + alice.certificate().orElseThrow());
    Stream<String> words = WORD.matcher(line).results().map(it -> it.group().replace("'", ""));
    CliRun.Result result = new CliRun().run(Stream.concat(words, options).toArray(String[]::new));
    assertThat(result.code()).as("%s: %s", line, result.err()).isZero();
    return result.out();
  }

  public StoreClient admin() {
    return admin;
  }

  public String consoleUrl() {
    return "https://" + nodes.webEndpoints().get(0) + "/ui/";
  }

  /** Puts the fact {@code stele-auth/NAME}. */
  public void permit(String name, String body) {
    admin.facts().put(Keys.raw("stele-auth/" + name), body.getBytes(UTF_8)).join();
  }

  StoreClient connect(String caller) {
    return connect(nodes.client(caller));
  }

  private StoreClient connect(TlsFiles files) {
    return StoreClient.builder()
        .endpoints(nodes.endpoints().get(0))
        .requestTimeout(Duration.ofSeconds(60))
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .build();
  }

  @Override
  public void close() {
    admin.close();
    nodes.close();
  }
}
