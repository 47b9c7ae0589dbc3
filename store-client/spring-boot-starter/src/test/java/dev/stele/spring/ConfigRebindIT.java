// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.CloudApplications.eventually;
import static dev.stele.spring.CloudApplications.health;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.server.testing.LocalCluster;
import dev.stele.spring.config.EarlyCloudRebinding;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/** What a change of a document does to beans that are in use. */
final class ConfigRebindIT {
  private static final List<String> SETTER_CALLS = new CopyOnWriteArrayList<>();

  private static LocalCluster cluster;
  private static StoreClient store;
  private static int documents;

  private final String name = "rebind" + documents++;
  private ConfigurableApplicationContext app;

  @BeforeAll
  static void startCluster() throws InterruptedException {
    cluster = LocalCluster.start(1);
    store = CloudApplications.client(cluster);
  }

  @AfterEach
  void stopApplication() {
    app.close();
  }

  @AfterAll
  static void stopCluster() {
    store.close();
    cluster.close();
  }

  @Import(ConfigImportIT.Application.class)
  @EnableConfigurationProperties({Mailer.class, Settings.class, Unusual.class})
  static class Application {
    private final Map<String, String> shared = new TreeMap<>();

    @Bean
    @ConfigurationProperties("left")
    Table left() {
      return new Table(shared);
    }

    @Bean
    @ConfigurationProperties("right")
    Table right() {
      return new Table(shared);
    }

    @Bean
    Audit audit() {
      return new Audit();
    }
  }

  static class Audit {
    final Queue<String> pending = new LinkedBlockingQueue<>();

    public Queue<String> getPending() {
      return pending;
    }
  }

  /** A component with work in progress, whose setters have effects. */
  @ConfigurationProperties("mailer")
  static class Mailer {
    final Queue<String> outbox = new LinkedBlockingQueue<>(5);
    @Autowired Audit audit;
    ExecutorService workers = Executors.newFixedThreadPool(1);
    String url = "";
    String connectedTo = "";

    public Audit getAudit() {
      return audit;
    }

    public String getUrl() {
      return url;
    }

    public void setUrl(String next) {
      SETTER_CALLS.add(next);
      if (!next.equals(url)) {
        url = next;
        connectedTo = next;
      }
    }

    public void setThreads(int threads) {
      workers.shutdown();
      workers = Executors.newFixedThreadPool(threads);
    }

    public void setTimeout(Duration timeout) {
      SETTER_CALLS.add(timeout.toString());
    }
  }

  @ConfigurationProperties("settings")
  static class Settings implements InitializingBean {
    private final Range range = new Range();
    private final List<String> tags = new ArrayList<>(List.of("default"));
    private final Map<String, Range> ranges = new TreeMap<>();
    private Map<String, String> routes = new ConcurrentHashMap<>(Map.of("code", "1"));
    private @Nullable Range extra;
    private @Nullable String label;
    private Duration delay = Duration.ZERO;

    public Duration getDelay() {
      return delay;
    }

    public void setDelay(Duration delay) {
      this.delay = delay;
    }

    public Range getRange() {
      return range;
    }

    public List<String> getTags() {
      return tags;
    }

    public Map<String, Range> getRanges() {
      return ranges;
    }

    public Map<String, String> getRoutes() {
      return Collections.unmodifiableMap(routes);
    }

    public void setRoutes(Map<String, String> routes) {
      this.routes = new ConcurrentHashMap<>(routes);
    }

    public @Nullable Range getExtra() {
      return extra;
    }

    public void setExtra(@Nullable Range extra) {
      this.extra = extra;
    }

    public @Nullable String getLabel() {
      return label;
    }

    public void setLabel(@Nullable String label) {
      this.label = label;
    }

    @Override
    public void afterPropertiesSet() {
      if (range.min > range.max) {
        throw new IllegalStateException("too large for " + label);
      }
    }

    @Override
    public String toString() {
      return range + " " + tags + ranges + new TreeMap<>(routes) + extra + " " + label + delay;
    }
  }

  static class Table {
    private final Map<String, String> rows;

    Table(Map<String, String> rows) {
      this.rows = rows;
    }

    public Map<String, String> getRows() {
      return rows;
    }
  }

  /** Accessors that do more than read and write a field. */
  @ConfigurationProperties("unusual")
  static class Unusual {
    final Map<String, String> driver = new TreeMap<>();
    String allow = ".*";
    @Nullable Pattern compiled;
    String host = "localhost";
    @Nullable String url;
    String path = "/api/";
    @Nullable String proxy;
    @Nullable String key;
    @Nullable String region;
    List<String> order = new ArrayList<>();
    Set<String> headers = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);

    Unusual() {
      headers.add("Accept");
    }

    public Pattern getAllow() {
      if (compiled == null) {
        compiled = Pattern.compile(allow);
      }
      return compiled;
    }

    public void setAllow(String allow) {
      this.allow = allow;
    }

    public void setHost(String host) {
      this.host = host;
    }

    public String getUrl() {
      return url != null ? url : "https://" + host;
    }

    public void setUrl(@Nullable String url) {
      this.url = url;
    }

    public String getPath() {
      return path;
    }

    public void setPath(String path) {
      this.path = path + "/";
    }

    public Optional<String> getProxy() {
      return Optional.ofNullable(proxy);
    }

    public void setProxy(@Nullable String proxy) {
      this.proxy = proxy;
    }

    public String getKey() {
      return Objects.requireNonNull(key);
    }

    public void setKey(@Nullable String key) {
      this.key = key;
    }

    public void setRegion(String region) {
      this.region = region;
      driver.put("region", region.trim());
    }

    public String getPassword() {
      return "masked";
    }

    public void setPassword(String password) {
      driver.put("password", password);
    }

    public List<String> getOrder() {
      return order;
    }

    public void setOrder(List<String> order) {
      if (!order.isEmpty()) {
        this.order = order;
      }
    }

    public Set<String> getHeaders() {
      return headers;
    }

    public void setHeaders(Set<String> headers) {
      this.headers = headers;
    }
  }

  /** Setters that derive state from their argument. */
  static class Connection {
    @Nullable String token;
    String header = "";
    @Nullable String url;
    boolean open;
    @Nullable Range range;
    int limit;

    public void setToken(@Nullable String token) {
      this.token = token;
      header = "Bearer " + token;
    }

    public void setUrl(String url) {
      open = false;
      this.url = url.trim();
      open = true;
    }

    public @Nullable Range getRange() {
      return range;
    }

    public void setRange(@Nullable Range range) {
      this.range = range;
    }

    public void setLimit(int limit) {
      this.limit = limit;
    }
  }

  @Import(ConfigImportIT.Application.class)
  static class AdvisedApplication {
    @Bean
    @ConfigurationProperties("connection")
    Connection connection() {
      Connection connection = new Connection();
      connection.open = true;
      return connection;
    }

    @Bean
    static ConfigurationPropertiesBindHandlerAdvisor unlimited() {
      return parent ->
          new AbstractBindHandler(parent) {
            @Override
            public Object onFailure(
                ConfigurationPropertyName name, Bindable<?> target, BindContext bind, Exception e)
                throws Exception {
              return name.toString().equals("connection.limit")
                  ? Integer.MAX_VALUE
                  : super.onFailure(name, target, bind, e);
            }
          };
    }
  }

  static class Range {
    private int min;
    private int max = 10;

    public int getMin() {
      return min;
    }

    public void setMin(int min) {
      this.min = min;
    }

    public int getMax() {
      return max;
    }

    public void setMax(int max) {
      this.max = max;
    }

    @Override
    public String toString() {
      return min + ".." + max;
    }
  }

  private void start(String text, Class<?>... configurations) {
    put(name, text);
    app = run(configurations);
  }

  private ConfigurableApplicationContext run(Class<?>... configurations) {
    return CloudApplications.of(Application.class, cluster)
        .sources(configurations)
        .run("--spring.config.import=stele:" + name);
  }

  private static void put(String document, String text) {
    store
        .facts()
        .put(Keys.config(document), ConfigDocument.text("", text))
        .orTimeout(60, TimeUnit.SECONDS)
        .join();
  }

  private void accept(String text) {
    String marker = "" + documents++;
    put(name, text + "\nmarker: " + marker);
    eventually(() -> assertThat(settled("${marker}")).isEqualTo(marker));
  }

  /** The reason must differ from that of the previous refusal. */
  private void refuse(String text, String reason) {
    put(name, text);
    eventually(() -> assertThat(health(app)).contains(reason));
  }

  /** Waits for a refresh in progress. */
  private String settled(String placeholder) {
    synchronized (app.getBean("steleConfigRefresher")) {
      return app.getEnvironment().resolvePlaceholders(placeholder);
    }
  }

  private static Logger logger(String name) {
    return (Logger) LoggerFactory.getLogger(name);
  }

  @Test
  void aChangeRunsEachSetterOnceAndLeavesWorkInProgressAlone() {
    SETTER_CALLS.clear();
    start("mailer: {url: a, threads: 2}", EarlyCloudRebinding.class);
    Mailer mailer = app.getBean(Mailer.class);
    mailer.outbox.add("mail");
    mailer.audit.pending.add("event");
    accept("mailer: {url: b, threads: 3}");
    refuse("mailer: {url: c, threads: 4, timeout: 5 secs}", "Could not bind mailer.timeout");
    assertThat(SETTER_CALLS).containsExactly("a", "b");
    assertThat(mailer.connectedTo).isEqualTo("b");
    accept("");
    assertThat(mailer.connectedTo).isEmpty();
    assertThat(mailer.outbox).containsExactly("mail");
    assertThat(app.getBean(Audit.class).pending).containsExactly("event");
    assertThat(mailer.workers.isShutdown()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(classes = {Application.class, EarlyCloudRebinding.class})
  void aChangeEqualsANewStartAndARefusalLeavesNothing(Class<?> rebinding) {
    String all =
        "settings: {range.min: 1, tags: [a, b], ranges: {x.min: 1, y.max: 2}, label: l,"
            + " routes: {code: 2, a.b: 3, Up: 4}, extra.max: 5, delay: 1s}";
    start(all, rebinding);
    Settings settings = app.getBean(Settings.class);
    for (String text :
        List.of(
            "settings: {range.max: 20, ranges.y.min: 1, routes.up: 5, extra.min: 1}",
            all,
            "settings: {tags: c, delay: ''}",
            "")) {
      accept(text);
      String expected;
      try (var fresh = run()) {
        expected = fresh.getBean(Settings.class).toString();
      }
      assertThat(settings).hasToString(expected);
      eventually(() -> assertThat(health(app)).doesNotContain("refused"));
      refuse(all.replace("range.min: 1", "range.min: 99"), "IllegalStateException");
      assertThat(settings).hasToString(expected);
    }
  }

  @Test
  void defaultsComeFromFieldsAndWhatCannotBeResetIsNamed() {
    String all =
        """
        unusual: {allow: a.*, host: old, url: u, path: /v2, proxy: p, key: k, region: eu,
          order: [down, up], headers: [x]}
        left.rows.k: a
        right.rows.k: a
        """;
    start(all, EarlyCloudRebinding.class);
    Unusual bean = app.getBean(Unusual.class);
    assertThat(bean.getAllow()).hasToString("a.*");
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger("dev.stele.spring.config").addAppender(log);
    try {
      accept("unusual.host: new\nright.rows.k: a");
      assertThat(bean.getUrl()).isEqualTo("https://new");
      assertThat(bean.path).isEqualTo("/api/");
      assertThat(bean.proxy).isNull();
      assertThat(bean.key).isNull();
      assertThat(bean.order).isEmpty();
      assertThat(bean.headers.contains("ACCEPT")).isTrue();
      assertThat(bean.region).isEqualTo("eu");
      assertThat(app.getBean("right", Table.class).rows).containsOnlyKeys("k");
      assertThat(health(app)).contains("keptUntilRestart=[left.rows, unusual.region]");
      refuse(all + "unusual.password: SECRET\nlimit: many", "scopedTarget.limit");
      assertThat(bean.proxy).isNull();
      assertThat(health(app)).contains("[left.rows, unusual.password, unusual.region]");
    } finally {
      logger("dev.stele.spring.config").detachAppender(log);
    }
    assertThat(log.list)
        .extracting(ILoggingEvent::getFormattedMessage)
        .anyMatch(it -> it.endsWith("until a restart: [left.rows, unusual.region]"))
        .anyMatch(it -> it.endsWith("restart: [left.rows, unusual.password, unusual.region]"));
    accept(all + "unusual.password: next");
    assertThat(health(app)).doesNotContain("keptUntilRestart");
  }

  @Test
  void derivedStateOtherSourcesAndAdvisorsSurviveAChange() {
    put(name, "connection: {token: t, url: u, limit: 1}");
    app =
        CloudApplications.of(AdvisedApplication.class, cluster)
            .sources(EarlyCloudRebinding.class)
            .run("--spring.config.import=stele:" + name);
    app.getEnvironment()
        .getPropertySources()
        .addLast(
            new PropertySource<Object>("without names") {
              @Override
              public @Nullable Object getProperty(String key) {
                return key.equals("connection.range.min") ? "3" : null;
              }
            });
    Connection bean = app.getBean(Connection.class);
    accept("connection: {token: t, url: u, limit: unlimited}");
    assertThat(bean.limit).isEqualTo(Integer.MAX_VALUE);
    Range range = bean.range;
    assertThat(range).hasToString("3..10");
    accept("");
    assertThat(bean.range).isSameAs(range);
    assertThat(bean.header).isEqualTo("Bearer t");
    assertThat(bean.open).isTrue();
    assertThat(health(app)).contains("keptUntilRestart=[connection.token, connection.url]");
  }

  @Test
  void aMapKeepsTheEntriesThatTheApplicationAdded() {
    start("settings.ranges.x.min: 1", EarlyCloudRebinding.class);
    Map<String, Range> ranges = app.getBean(Settings.class).getRanges();
    ranges.put("own", new Range());
    accept("settings.ranges.y.min: 1");
    assertThat(ranges).containsOnlyKeys("own", "y");
  }

  @Test
  void loggingLevelsAreCheckedUndoneAndReset() {
    start("logging.level.rebind.first: DEBUG");
    logger("rebind.second").setLevel(Level.ERROR);
    refuse("logging.level.rebind.first: LOUD", "Could not bind logging.level.rebind.first");
    refuse("logging.level.rebind.second: TRACE\nlimit: many", "scopedTarget.limit");
    assertThat(logger("rebind.first").getLevel()).isEqualTo(Level.DEBUG);
    assertThat(logger("rebind.second").getLevel()).isEqualTo(Level.ERROR);
    app.getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("outside", Map.of("logging.level.rebind.third", "LOUD")));
    accept("logging.level.rebind.second: TRACE");
    assertThat(logger("rebind.second").getLevel()).isEqualTo(Level.TRACE);
    refuse("logging.level.rebind.second: LOUD", "Could not bind logging.level.rebind.second");
    accept("");
    assertThat(logger("rebind.second").getLevel()).isEqualTo(Level.ERROR);
    assertThat(logger("rebind.first").getLevel()).isEqualTo(Level.DEBUG);
    assertThat(health(app)).contains("keptUntilRestart=[logging.level.rebind.first]");
  }

  @Test
  void aRefusedDocumentAppliesOnceAnotherMakesItValid() {
    start("");
    Range range = app.getBean(Settings.class).getRange();
    refuse("settings.range.min: 20", "refused");
    put(name + "-default", "settings.range.max: 50");
    eventually(() -> assertThat(health(app)).doesNotContain("refused"));
    assertThat(range).hasToString("20..50");
    refuse("settings.range.min: 60", "refused");
    put(name + "-default", "settings.range.max: 70");
    eventually(() -> assertThat(health(app)).doesNotContain("refused"));
    assertThat(range).hasToString("60..70");
  }

  @Test
  void aRefusalNamesThePlaceAndTheKindButNoValue() {
    start("");
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger("dev.stele.spring.config").addAppender(log);
    try {
      Map.of(
              "a: 1\nb: *SECRET", "line 2: unknown alias or tag",
              "a: !SECRET", "line 1: unknown alias or tag",
              "a: {SECRET: 1, SECRET: 2}", "duplicate key",
              "a: !!int SECRET", "is malformed: NumberFormatException",
              "pool.size: SECRET", "pool.size to int: NumberFormatException",
              "pool.size: -1", "pool: violates negative",
              "limit: SECRET", "changed: [limit]",
              "settings: {label: SECRET, range.min: 99}", "Settings.afterPropertiesSet")
          .forEach((text, reason) -> {
            refuse(text, reason);
            assertThat(health(app)).doesNotContain("SECRET");
          });
    } finally {
      logger("dev.stele.spring.config").detachAppender(log);
    }
    assertThat(log.list)
        .isNotEmpty()
        .allMatch(it -> it.getThrowableProxy() == null)
        .noneMatch(it -> it.getFormattedMessage().contains("SECRET"));
  }
}
