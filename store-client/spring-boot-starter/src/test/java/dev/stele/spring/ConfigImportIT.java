// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.CloudApplications.eventually;
import static dev.stele.spring.CloudApplications.health;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import dev.stele.spring.config.SteleConfigAutoConfiguration;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.autoconfigure.ConfigurationPropertiesRebinderAutoConfiguration;
import org.springframework.cloud.autoconfigure.RefreshAutoConfiguration;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.cloud.context.encrypt.EncryptorFactory;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.MapPropertySource;
import org.springframework.validation.Errors;
import org.springframework.validation.Validator;

/** {@code spring.config.import=stele:NAME}. */
final class ConfigImportIT {
  private static final String IMPATIENT = "stele.request-timeout=300ms";

  private static LocalCluster cluster;
  private static StoreClient store;

  @TempDir private Path directory;

  @BeforeAll
  static void startCluster() throws InterruptedException {
    cluster = LocalCluster.start(1);
    store = CloudApplications.client(cluster);
  }

  @AfterEach
  void endOutage() throws InterruptedException {
    cluster.mend();
  }

  @AfterAll
  static void stopCluster() {
    store.close();
    cluster.close();
  }

  @ImportAutoConfiguration({
    SteleAutoConfiguration.class,
    SteleEmbeddedAutoConfiguration.class,
    SteleConfigAutoConfiguration.class,
    RefreshAutoConfiguration.class,
    ConfigurationPropertiesRebinderAutoConfiguration.class
  })
  @EnableConfigurationProperties({Pool.class, Retry.class})
  static class Application {
    @Bean
    @RefreshScope
    IntSupplier limit(@Value("${limit:0}") int limit) {
      return () -> limit;
    }
  }

  @ConfigurationProperties("pool")
  static class Pool implements Validator {
    volatile int size;
    volatile List<String> hostNames = List.of();

    @Override
    public boolean supports(Class<?> type) {
      return type == Pool.class;
    }

    @Override
    public void validate(Object target, Errors errors) {
      if (((Pool) target).size < 0) {
        errors.reject("negative");
      }
    }

    public List<String> getHostNames() {
      return hostNames;
    }

    public void setHostNames(List<String> hostNames) {
      this.hostNames = hostNames;
    }

    public void setSize(int size) {
      this.size = size;
    }
  }

  @ConfigurationProperties("retry")
  record Retry(int attempts) {}

  /** Wraps a property source, as Jasypt does. */
  static class Decrypting extends MapPropertySource {
    Decrypting(MapPropertySource source) {
      super(source.getName(), source.getSource());
    }

    @Override
    public @Nullable Object getProperty(String property) {
      Object value = super.getProperty(property);
      return value instanceof String text ? text.replace("encrypted", "plain") : value;
    }

    static void install(ConfigurableApplicationContext context) {
      var sources = context.getEnvironment().getPropertySources();
      for (var source : sources) {
        if (source instanceof MapPropertySource map) {
          sources.replace(map.getName(), new Decrypting(map));
        }
      }
    }
  }

  private static ConfigurableApplicationContext run(String location, String... properties) {
    return CloudApplications.of(Application.class, cluster)
        .properties(properties)
        .run("--spring.config.import=" + location);
  }

  private static void put(String name, String text) {
    store.facts().put(Keys.config(name), ConfigDocument.text("", text)).join();
  }

  private static String resolve(ConfigurableApplicationContext application, String text) {
    return application.getEnvironment().resolvePlaceholders(text);
  }

  @Test
  void aTransactionThatChangesFiftyDocumentsStartsFewThreads() {
    List<String> names = IntStream.range(0, 50).mapToObj(i -> "many" + i).toList();
    String all = names.stream().map(name -> "${" + name + ":}").collect(Collectors.joining());
    // The idle threads of earlier tests may not have ended yet.
    Set<Thread> earlier = Thread.getAllStackTraces().keySet();
    try (var app = run("optional:stele:" + String.join(";stele:", names))) {
      Txn txn = store.facts().txn();
      names.forEach(name ->
          txn.then(Operation.put(Keys.config(name), ConfigDocument.text("", name + ": x"))));
      txn.commit().join();
      eventually(() -> assertThat(resolve(app, all)).isEqualTo("x".repeat(50)));
      assertThat(Thread.getAllStackTraces().keySet())
          .filteredOn(thread -> !earlier.contains(thread))
          .filteredOn(thread -> thread.getName().matches("stele-(client-cache|config)-.*"))
          .hasSizeBetween(1, 10);
    }
  }

  @Test
  void laterProfilesAndImportsWinAndProfileDocumentsComeAndGo() {
    put("shared", "{\n\t\"a\": \"shared\",\n\t\"z\": \"shared\"\n}");
    put("p.properties", "a=Zürich\nb=base\nc=base");
    put("p-prod.properties", "b=prod\nc=prod");
    try (var app =
        run(
            "stele:shared;stele:p.properties,optional:stele:none",
            "spring.profiles.active=prod,eu")) {
      assertThat(resolve(app, "${z} ${a} ${b} ${c}")).isEqualTo("shared Zürich prod prod");
      put("p-eu.properties", "c=eu");
      eventually(() -> assertThat(resolve(app, "${b} ${c}")).isEqualTo("prod eu"));
      store.facts().delete(Keys.config("p-prod.properties")).join();
      put("none", "z: late");
      eventually(() -> assertThat(resolve(app, "${b} ${z}")).isEqualTo("base late"));
    }
  }

  @Test
  void usesTheEndpointsOfALocalProfileAndTheActivePartsOfADocument() throws IOException {
    String part = "\n---\nspring.config.activate.on-profile: ";
    put("parts", "a: store\nl: [1, 2]" + part + "prod\nl: [3]" + part + "dev\na: dev");
    Files.writeString(
        directory.resolve("application.properties"),
        "a=local\nstele.endpoints=:\nspring.config.import=stele:parts");
    Files.writeString(
        directory.resolve("application-prod.properties"),
        "stele.endpoints=" + cluster.endpoints().get(0));
    try (var app =
        CloudApplications.of(Application.class, cluster)
            .profiles("prod")
            .run("--spring.config.location=" + directory.toUri())) {
      assertThat(resolve(app, "${a}")).isEqualTo("store");
      assertThat(Binder.get(app.getEnvironment()).bind("l", int[].class).get()).containsExactly(3);
    }
  }

  @Test
  void refreshesBeansAndKeepsTheLastGoodDocument() {
    put("live", "pool.size: 1\nlimit: 1");
    try (var app = run("stele:live")) {
      Supplier<String> state =
          () ->
              resolve(app, "${limit}")
                  + app.getBean(Pool.class).size
                  + app.getBean("limit", IntSupplier.class).getAsInt();
      assertThat(state.get()).isEqualTo("111");
      put("live", "pool.size: 2\nlimit: 2");
      eventually(() -> assertThat(state.get()).isEqualTo("222"));
      Map.of(
              "password: [hunter2",
              "flow sequence",
              "limit=3",
              "expected a YAML or JSON mapping",
              "spring.profiles.active: x",
              "local configuration",
              "pool.size: many\nlimit: 3",
              "Could not bind",
              "pool.size: 3\nlimit: many",
              "scopedTarget.limit")
          .forEach((document, reason) -> {
            put("live", document);
            eventually(() -> assertThat(health(app)).contains(reason).doesNotContain("hunter2"));
            assertThat(state.get()).isEqualTo("222");
          });
      store.facts().delete(Keys.config("live")).join();
      eventually(() -> assertThat(health(app)).contains("config/live does not exist"));
      app.getBean(ContextRefresher.class).refresh();
      assertThat(state.get()).isEqualTo("222");
      put("live", "pool.size: 4\nlimit: 4");
      eventually(() -> assertThat(health(app)).doesNotContain("refused"));
      assertThat(state.get()).isEqualTo("444");
    }
  }

  @Test
  void propertiesAreUtf8AndOtherBytesAreRefused() {
    put("text.properties", "\uFEFFa=Zürich \\ü \\\\ü 東京 \uD83D\uDE00");
    try (var app = run("stele:text.properties")) {
      assertThat(resolve(app, "${a}")).isEqualTo("Zürich ü \\ü 東京 \uD83D\uDE00");
      byte[] latin = "a=Genève".getBytes(StandardCharsets.ISO_8859_1);
      store.facts().put(Keys.config("text.properties"), ConfigDocument.of("", latin)).join();
      eventually(() -> assertThat(health(app)).contains("not valid UTF-8 at byte 5"));
      assertThat(resolve(app, "${a}")).startsWith("Zürich");
      String type = "text/x-java-properties; Charset=\"iso-8859-1\"";
      store.facts().put(Keys.config("text.properties"), ConfigDocument.of(type, latin)).join();
      eventually(() -> assertThat(resolve(app, "${a}")).isEqualTo("Genève"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "application/yaml; charset=ISO-8859-1, ISO-8859-1, a: é, é",
    "application/json; charset=UTF-16LE, UTF-16LE, {\"a\":\"é\"}, é",
    "application/yaml, UTF-16, a: é, é",
    "application/yaml, ISO-8859-1, a: é, not valid UTF-8 at byte 3",
    "application/json, UTF-16LE, {}, name its charset",
    "text/x-java-properties, UTF-16LE, a=b, name its charset",
    "text/x-java-properties; charset=UTF-16, UTF-16LE, a=b, name its charset"
  })
  void everyFormatIsDecodedOrRefused(String type, Charset charset, String text, String expected) {
    store.facts().put(Keys.config("coded"), ConfigDocument.of(type, text.getBytes(charset))).join();
    if (expected.length() > 1) {
      assertThatThrownBy(() -> run("stele:coded")).hasMessageContaining(expected);
      return;
    }
    try (var app = run("stele:coded")) {
      assertThat(resolve(app, "${a}")).isEqualTo(expected);
    }
  }

  private static String cipher(String text) {
    return "'{cipher}" + new EncryptorFactory().create("key").encrypt(text) + "'";
  }

  @Test
  void decryptsValuesAsInAFile() throws IOException {
    put("secret", "a: " + cipher("one") + "\nb: store");
    Files.writeString(
        directory.resolve("application.yaml"),
        "spring.config.import: stele:secret\nb: " + cipher("local") + "\nc: " + cipher("local"));
    try (var app =
        CloudApplications.of(Application.class, cluster)
            .properties("encrypt.key=key")
            .run("--spring.config.location=" + directory.toUri())) {
      assertThat(resolve(app, "${a} ${b} ${c}")).isEqualTo("one store local");
      put("secret", "b: store\npool.host-names: [x, " + cipher("two") + "]");
      eventually(() -> assertThat(app.getBean(Pool.class).hostNames).containsExactly("x", "two"));
      put("secret", "pool.host-names: ['{cipher}00']");
      eventually(() -> assertThat(health(app)).contains("cannot decrypt pool.host-names[0]"));
      app.getBean(ContextRefresher.class).refresh();
      assertThat(resolve(app, "${pool.host-names[1]} ${b} ${c}")).isEqualTo("two store local");
    }
    assertThatThrownBy(() -> run("stele:secret")).hasMessageContaining("encrypt.key");
  }

  @ParameterizedTest
  @CsvSource({"'', optional:", "optional:, ''"})
  void aDocumentThatIsAlsoImportedAsOptionalHasOnePlaceAndIsRequired(String first, String second)
      throws IOException {
    put("twice", "a: store");
    Files.writeString(
        directory.resolve("application.properties"),
        "spring.config.import=" + first + "stele:twice");
    Files.writeString(
        directory.resolve("application-p.properties"),
        "a=profile\nspring.config.import=" + second + "stele:twice");
    Supplier<ConfigurableApplicationContext> start =
        () ->
            CloudApplications.of(Application.class, cluster)
                .profiles("p")
                .run("--spring.config.location=" + directory.toUri());
    try (var app = start.get()) {
      assertThat(resolve(app, "${a}")).isEqualTo("profile");
    }
    store.facts().delete(Keys.config("twice")).join();
    assertThatThrownBy(start::get).hasMessageContaining("config/twice does not exist");
  }

  @Test
  void aProfileDocumentThatIsAlsoImportedByNameHasThePlaceOfItsFile() throws IOException {
    for (String name : List.of("named.yaml", "named-p.yaml")) {
      put(name, "a: " + name);
      Files.writeString(directory.resolve(name), "a: " + name);
    }
    for (String at : List.of(directory.toUri().toString(), "stele:")) {
      String imports = "spring.config.import=" + at;
      Files.writeString(directory.resolve("application.properties"), imports + "named.yaml");
      Files.writeString(
          directory.resolve("application-q.properties"),
          imports + "named.yaml," + at + "named-p.yaml");
      Files.writeString(directory.resolve("application-p.properties"), "a=local");
      try (var app =
          CloudApplications.of(Application.class, cluster)
              .profiles("q", "p")
              .run("--spring.config.location=" + directory.toUri())) {
        assertThat(resolve(app, "${a}")).as(at).isEqualTo("named-p.yaml");
      }
    }
  }

  @Test
  void aGroupIsOptionalAsAWhole() {
    String group = "optional:stele:first;stele:second";
    try (var app = run(group)) {
      assertThat(health(app)).contains("config/second={source=STORE, present=false");
    }
  }

  @Test
  void readsJsonThatIsNotYaml() {
    String name = "k".repeat(2000);
    String text = "\u0085 \u007f \u2028 \uD83D\uDE00";
    put(
        "odd.json",
        "\t{\"" + name + "\"\n:[\"a\\/b\\\\/\",1,{\"c\":true}],\"t\":\"" + text + "\"}");
    try (var app = run("stele:odd.json")) {
      assertThat(resolve(app, "${" + name + "[0]} ${" + name + "[2].c} ${t}"))
          .isEqualTo("a/b\\/ true " + text);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a: 1", "{a: 1}", "{\"a\": 1,}", "{\"a\": tru}", "{\"a\"}", "{} {}", ""})
  void refusesInvalidJson(String json) {
    put("invalid.json", json);
    assertThatThrownBy(() -> run("stele:invalid.json"))
        .hasMessageContaining("config/invalid.json is malformed: invalid JSON in line 1");
  }

  @Test
  void anImportInTheBootstrapFollowsTheStoreAfterAManualRefresh() throws IOException {
    put("boot", "pool.size: 1");
    Files.writeString(directory.resolve("bootstrap.properties"), "spring.config.import=stele:boot");
    try (var app =
        CloudApplications.of(Application.class, cluster)
            .run(
                "--spring.cloud.bootstrap.enabled=true",
                "--spring.cloud.bootstrap.location=" + directory.toUri())) {
      put("boot", "pool.size: -1");
      eventually(() -> assertThat(health(app)).contains("refused"));
      app.getBean(ContextRefresher.class).refresh();
      assertThat(resolve(app, "${pool.size}")).isEqualTo("1");
      put("boot", "pool.size: 2");
      eventually(() -> assertThat(app.getBean(Pool.class).size).isEqualTo(2));
    }
  }

  @Test
  void aRemovedListReturnsToItsDefaultWithoutDisturbingItsReaders() {
    put("removed", "pool.host-names: [a, b]");
    try (var app = run("stele:removed")) {
      List<String> read = app.getBean(Pool.class).hostNames;
      put("removed", "pool.size: 1");
      eventually(() -> assertThat(app.getBean(Pool.class).hostNames).isEmpty());
      assertThat(read).containsExactly("a", "b");
    }
  }

  @Test
  void refreshesAWrappedPropertySource() {
    put("wrapped", "pool.hostNames: [a, b]");
    try (var app =
        CloudApplications.of(Application.class, cluster)
            .initializers(Decrypting::install)
            .run("--spring.config.import=stele:wrapped")) {
      put("wrapped", "pool.host_names: [encrypted]");
      eventually(() -> assertThat(app.getBean(Pool.class).hostNames).containsExactly("plain"));
    }
  }

  @ParameterizedTest
  @CsvSource({"pool.size: -1", "retry.attempts: many"})
  void anInvalidNewPropertyReachesNeitherTheBeansNorTheCache(String property) throws IOException {
    Path cache = directory.resolve("cache");
    put("added", "limit: 1");
    try (var app = run("stele:added", "stele.config.cache-file=" + cache)) {
      List<String> good =
          Files.readAllLines(cache).stream().filter(it -> !it.startsWith("#")).toList();
      put("added", "limit: 2\n" + property);
      eventually(() -> assertThat(health(app)).contains("Could not bind"));
      assertThat(app.getBean(Pool.class).size).isZero();
      assertThat(Files.readAllLines(cache)).containsAll(good);
      put("added", "limit: 3");
      eventually(() -> assertThat(health(app)).doesNotContain("refused"));
      assertThat(resolve(app, "${limit}")).isEqualTo("3");
    }
  }

  @Test
  void startsFromTheCacheOnlyIfTheStoreHasNothingBetter() throws Exception {
    String cache = "stele.config.cache-file=" + directory.resolve("cache");
    for (String version : List.of("1", "2")) {
      put("cached", "a: " + version);
      try (var app = run("stele:cached", cache, "stele.config.refresh=false")) {
        assertThat(resolve(app, "${a}")).isEqualTo(version);
      }
    }
    put("cached", "a: rejected\nlimit: many");
    assertThatThrownBy(() -> run("stele:cached", cache)).hasMessageContaining("scopedTarget.limit");
    put("cached", "a: [");
    try (var app = run("stele:cached", cache)) {
      eventually(() -> assertThat(health(app)).contains("refused=config/cached is malformed"));
      assertThat(resolve(app, "${a}")).isEqualTo("2");
    }
    try (var app = run("stele:cached", cache, "stele.config.refresh=false")) {
      assertThat(health(app)).contains("malformed");
    }
    put("cached", "a: 3");
    cluster.stop(0);
    assertThatThrownBy(() -> run("stele:cached", IMPATIENT))
        .hasMessageContaining("stele.config.cache-file is not set")
        .hasCauseInstanceOf(UnavailableException.class);
    assertThatThrownBy(() -> run("stele:cached", IMPATIENT, cache, "spring.profiles.active=new"))
        .hasMessageContaining("no intact copy of config/cached-new");
    try (var app = run("stele:cached", cache, IMPATIENT);
        var optional = run("optional:stele:cached", IMPATIENT)) {
      assertThat(resolve(app, "${a}")).isEqualTo("2");
      assertThat(health(app)).contains("source=CACHE");
      assertThat(health(optional)).contains("source=NONE");
      cluster.restart(0);
      eventually(
          () -> assertThat(resolve(app, "${a}") + resolve(optional, "${a}")).isEqualTo("33"));
    }
  }

  @Test
  void reportsAndRetriesAFailedCacheWrite() throws IOException {
    Path obstacle = Files.createFile(directory.resolve("obstacle"));
    try (var app =
        run(
            "optional:stele:absent",
            "stele.config.refresh=false",
            "stele.config.cache-file=" + obstacle.resolve("cache"))) {
      assertThat(health(app)).contains("cacheProblem");
      Files.delete(obstacle);
      eventually(() -> assertThat(health(app)).doesNotContain("cacheProblem"));
      assertThat(obstacle.resolve("cache")).exists();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "stele:, name one document",
    "stele://a/b, stele.endpoints",
    "optional:stele:a[.yaml], remove the hint",
    "optional:stele:a.properties[encoding=utf-8], remove the hint",
    "stele:absent, config/absent does not exist",
    "stele:bad, config/bad is malformed",
    "stele:sections, Property 'spring.profiles' imported from location 'config/sections' is invalid",
    "optional:stele:bad, config/bad is malformed"
  })
  void aMistakeFailsTheStartWithItsCause(String location, String cause) {
    put("bad", "a: [");
    put("sections", "a: 1\n---\nspring.profiles: prod\na: 2");
    assertThatThrownBy(() -> run(location)).hasMessageContaining(cause);
  }

  @Test
  void anEmbeddedNodeNeedsADeferredImport() {
    int port = FreePorts.findRow(3);
    Supplier<SpringApplicationBuilder> embedded =
        () ->
            CloudApplications.of(Application.class, cluster)
                .properties(
                    "spring.config.import=stele:own",
                    "stele.embedded.data-dir=" + directory,
                    "stele.embedded.nodes=n0=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1),
                    "stele.endpoints=127.0.0.1:" + port,
                    "stele.embedded.settings.raft.min-free-space=0B",
                    "stele.embedded.settings.storage.reserve=0B");
    assertThatThrownBy(() -> embedded.get().run())
        .hasMessageContaining("stele.config.deferred=true");
    try (var app = embedded.get().run("--stele.config.deferred=true")) {
      app.getBean(StoreClient.class)
          .facts()
          .put(Keys.config("own"), ConfigDocument.text("text/x-java-properties", "pool.size=7"))
          .join();
      eventually(() -> assertThat(app.getBean(Pool.class).size).isEqualTo(7));
    }
  }
}
