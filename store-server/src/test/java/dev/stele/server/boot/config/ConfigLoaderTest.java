// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ConfigLoaderTest {
  private static final Path SHIPPED = Path.of("../config/server.yaml");

  private static final Pattern VARIABLE = Pattern.compile("# (STELE_[A-Z_]+):");

  @TempDir private Path directory;

  @Test
  void theShippedFileSetsEveryKeyToItsDefault() {
    LoadedConfig shipped = ConfigLoader.load(ConfigSources.none().withFile(SHIPPED));
    assertThat(shipped.config()).isEqualTo(StoreConfig.defaults());
    assertThat(shipped.values())
        .filteredOn(value -> !value.origin().startsWith(SHIPPED + " line "))
        .map(LoadedConfig.Effective::key)
        .as("the keys whose defaults depend on other keys")
        .containsExactly(
            "tls.mode",
            "compaction.keep-age",
            "compaction.keep-revisions",
            "compaction.interval",
            "compaction.follow-etcd");
  }

  @Test
  void theReleasedFileAndItsDefaultsKeepTheirMeaning() throws IOException {
    ReleasedInterface released = new ReleasedInterface("server.yaml");
    released.assertKept(
        effective(ConfigSources.none().withFile(released.path())), effective(ConfigSources.none()));
    released.assertKept(
        VARIABLE
            .matcher(Files.readString(released.path()))
            .results()
            .map(it -> it.group(1))
            .toList(),
        Settings.accepted().map(Setting::environmentVariable).toList());
  }

  @Test
  void aCopyOfTheReleasedFileLetsNoMajorityFormACluster() throws IOException {
    ConfigSources copy = ConfigSources.none().withFile(new ReleasedInterface("server.yaml").path());

    LoadedConfig loaded = ConfigLoader.load(copy);
    LoadedConfig stated =
        ConfigLoader.load(copy.withEnvironment(Map.of("STELE_CLUSTER_FOUNDING", "majority")));

    assertThat(loaded.config().cluster().founding()).isEqualTo(StoreConfig.Founding.ALL);
    assertThat(loaded.warnings()).anyMatch(it -> it.startsWith("cluster.founding: majority"));
    assertThat(stated.config().cluster().founding()).isEqualTo(StoreConfig.Founding.MAJORITY);
  }

  private static List<String> effective(ConfigSources sources) {
    return ConfigLoader.load(sources).values().stream()
        .map(value -> value.key() + " = " + value.value())
        .toList();
  }

  @Test
  void laterSourceWinsAndIsReportedAsOrigin() {
    Path file = file("log:\n  level: warn\n  format: json\nnode: {stop-timeout: 1s}\n");
    LoadedConfig loaded =
        ConfigLoader.load(
            ConfigSources.none()
                .withFile(file)
                .withEnvironment(
                    Map.of("STELE_LOG_LEVEL", "debug", "STELE_LOG_FORMAT", "text", "PATH", "/bin"))
                .withOverrides(List.of("log.level=error", "log.level=trace")));
    assertThat(loaded.config().log())
        .isEqualTo(
            new StoreConfig.Log(LogFormat.TEXT, LogLevel.TRACE, Settings.LOG_SLOW.defaultValue()));
    assertThat(loaded.print())
        .contains("log.level = trace  (--set)\n")
        .contains("log.format = text  (environment STELE_LOG_FORMAT)\n")
        .contains("node.stop-timeout = 1s  (" + file + " line 4)\n")
        .contains("node.id = n0  (default)\n");
    assertThat(loaded.values()).hasSameSizeAs(Settings.all());
  }

  /** In this language the capital letter of i is not I. */
  @Test
  void turkishLocaleDoesNotAffectParsing() {
    Locale before = Locale.getDefault();
    Locale.setDefault(Locale.forLanguageTag("tr-TR"));
    try {
      Map<String, String> variables =
          Map.of("STELE_NODE_STOP_TIMEOUT", "1s", "STELE_LOG_LEVEL", "info");
      LoadedConfig loaded = ConfigLoader.load(ConfigSources.none().withEnvironment(variables));
      assertThat(loaded.print())
          .contains("node.stop-timeout = 1s  (environment STELE_NODE_STOP_TIMEOUT)\n")
          .contains("log.level = info  (environment STELE_LOG_LEVEL)\n");
    } finally {
      Locale.setDefault(before);
    }
  }

  @Test
  void nodesAreListInFileAndStringElsewhere() {
    String line = "n0=127.0.0.1:7400/127.0.0.1:7401,n1=127.0.0.1:7410/127.0.0.1:7411";
    Path file =
        file(
            """
            cluster:
              secret: 0123456789012345
              nodes:
                - {id: n0, api: '127.0.0.1:7400', raft: '127.0.0.1:7401'}
                - id: n1
                  api: 127.0.0.1:7410
                  raft: 127.0.0.1:7411
            """);
    StoreConfig fromFile = ConfigLoader.load(ConfigSources.none().withFile(file)).config();
    assertThat(fromFile)
        .isEqualTo(
            StoreConfig.of(Map.of("cluster.nodes", line, "cluster.secret", "0123456789012345")));
  }

  @Test
  void reportsAllErrorsAtOnce() {
    Path file = file("log:\n  level: loud\n  colour: red\nraft:\n  election-timeout-min: 300\n");
    assertThat(
            problems(
                ConfigSources.none()
                    .withFile(file)
                    .withEnvironment(Map.of("STELE_STORAGE_BLOCK_CACHE", "a lot"))
                    .withOverrides(List.of("http.listen=nowhere", "api.listn=x", "bare"))))
        .containsExactlyInAnyOrder(
            "log.colour: (" + file + " line 3) is an unknown key; did you mean log.slow?",
            "log.level: ("
                + file
                + " line 2) \"loud\" is invalid; expected one of error, warn, info, debug, trace",
            "raft.election-timeout-min: ("
                + file
                + " line 5) \"300\" is invalid; expected a duration from 50ms to 30s: an integer"
                + " with its unit, as in 500ms, 10s, 5m or 1h",
            "storage.block-cache: (environment STELE_STORAGE_BLOCK_CACHE) \"a lot\" is"
                + " invalid; expected a size from 1MiB to 64GiB: an integer with its unit, as in"
                + " 512B, 64KiB, 32MiB or 4GiB",
            "http.listen: (--set) \"nowhere\" is invalid; expected host:port to listen on;"
                + " port 0 picks a free port: host:port, as in 127.0.0.1:7400 or [::1]:7400, port"
                + " at most 65535",
            "api.listn: (--set) is an unknown key; did you mean api.listen?",
            "--set: \"bare\" is invalid; expected key=value");
  }

  @Test
  void invalidSecretIsNotEchoed() {
    assertThat(
            problems(ConfigSources.none().withEnvironment(Map.of("STELE_CLUSTER_SECRET", "pst"))))
        .singleElement()
        .asString()
        .doesNotContain("pst")
        .startsWith("cluster.secret: (environment STELE_CLUSTER_SECRET) \"********\" is invalid");
  }

  @Test
  void misspelledVariableFailsAndUnrelatedOneIsIgnored() {
    assertThat(problems(ConfigSources.none().withEnvironment(Map.of("STELE_NODE_IDS", "n0"))))
        .containsExactly(
            "STELE_NODE_IDS: is not a configuration variable; did you mean STELE_NODE_ID?");
    Map<String, String> strangers =
        Map.of(
            "STELE_TOKEN", "7",
            "STELE_ENDPOINTS", "127.0.0.1:7400",
            "STELE_RAFT_PORT_7401_TCP", "tcp://10.0.0.1:7401",
            "STELE_API_SERVICE_HOST", "10.0.0.1",
            "STELE_API_PORT", "tcp://10.0.0.1:7400");
    assertThat(problems(ConfigSources.none().withEnvironment(strangers))).isEmpty();
  }

  @Test
  void kubernetesServiceVariablesAreNotTypos() {
    Stream<String> keys = Settings.names().map(name -> "stele-" + name.replace('.', '-'));
    Stream<String> groups = Settings.names().map(name -> "stele-" + name.replaceFirst("\\..*", ""));
    Stream.of(Stream.of("stele", "stele-cluste", "stele-nod"), keys, groups)
        .flatMap(names -> names)
        .distinct()
        .forEach(service ->
            assertThat(problems(ConfigSources.none().withEnvironment(ofService(service))))
                .as(service)
                .isEmpty());
  }

  /** The variables of a pod that was started after {@code service}. */
  private static Map<String, String> ofService(String service) {
    String name = service.replace('-', '_').toUpperCase(Locale.ROOT);
    return Map.of(
        name + "_SERVICE_HOST", "10.0.0.1",
        name + "_SERVICE_PORT", "7400",
        name + "_SERVICE_PORT_API", "7400",
        name + "_PORT", "tcp://10.0.0.1:7400",
        name + "_PORT_7400_TCP", "tcp://10.0.0.1:7400",
        name + "_PORT_7400_TCP_PROTO", "tcp",
        name + "_PORT_7400_TCP_PORT", "7400",
        name + "_PORT_7400_TCP_ADDR", "10.0.0.1");
  }

  @Test
  void noVariableCollidesWithKubernetesServiceVariables() {
    assertThat(Settings.all())
        .extracting(Setting::environmentVariable)
        .noneMatch(ConfigLoader::isOfAService);
  }

  @Test
  void duplicateKeyIsRejected() {
    assertThat(problems("log:\n  level: info\n  level: info\n"))
        .singleElement()
        .asString()
        .startsWith("log.level: is set in ")
        .endsWith(" twice, in lines 2 and 3");
    assertThat(problems("log: {level: info}\nlog.level: info\n")).hasSize(1);
  }

  @Test
  void everyDocumentOfTheFileApplies() {
    Path file = file("---\ncluster: {name: a}\n---\ncluster: {secret: sixteen-characters}\n---\n");
    StoreConfig config = ConfigLoader.load(ConfigSources.none().withFile(file)).config();
    assertThat(config.cluster().name()).isEqualTo("a");
    assertThat(config.cluster().secret()).isEqualTo("sixteen-characters");
  }

  @Test
  void stringsAreNotCoercedByYaml() {
    Path file = file("cluster:\n  secret: 0000000000000123\n  name: no\n");
    StoreConfig config = ConfigLoader.load(ConfigSources.none().withFile(file)).config();
    assertThat(config.cluster().secret()).isEqualTo("0000000000000123");
    assertThat(config.cluster().name()).isEqualTo("no");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "log: [",
        "a: &a {b: *a}",
        "- log",
        "just words",
        "log:\n  level:\n",
        "log:\n  level: {a: b}\n",
        "log: info",
        "cluster:\n  nodes: {id: n0}\n",
        "cluster:\n  nodes: [[n0]]\n",
        "cluster:\n  nodes: [{id: n0, api: '127.0.0.1:1'}]\n",
        "cluster:\n  nodes: [{id: n0, api: '127.0.0.1:1', raft: '127.0.0.1:2', http: x}]\n",
        "cluster:\n  nodes: [{id: n0, id: n1, api: '127.0.0.1:1', raft: '127.0.0.1:2'}]\n",
        "!!java.lang.Object {}",
        "? {a: b}\n: c",
        "log: {level: info}\n---\nlog: {level: info}\n",
        "\"\0\"",
      })
  void malformedConfigFileIsRejected(String yaml) {
    assertThat(problems(yaml)).isNotEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"# nothing\n", "log:\n", "log: {}\n", "---\n"})
  void fileWithoutSettingsChangesNothing(String yaml) {
    assertThat(ConfigLoader.load(ConfigSources.none().withFile(file(yaml))).config())
        .isEqualTo(StoreConfig.defaults());
  }

  /** The list of nodes was lost, and the node would form a cluster of its own. */
  @ParameterizedTest
  @ValueSource(strings = {"", "\n", " \r\n"})
  void anEmptyFileIsRefused(String yaml) {
    assertThat(problems(yaml)).singleElement().asString().contains("is empty", "/dev/null");
    assertThat(problems(ConfigSources.none().withFile(Path.of("/dev/null")))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"\n", "\r\n", "\r"})
  void aByteOrderMarkAndOtherLineEndsChangeNothing(String lineEnd) {
    String yaml =
        "\uFEFFcluster: # größer\n  name: edge\nlog:\n  level: debug\n".replace("\n", lineEnd);
    StoreConfig config = ConfigLoader.load(ConfigSources.none().withFile(file(yaml))).config();
    assertThat(config.cluster().name()).isEqualTo("edge");
    assertThat(config.log().level()).isEqualTo(LogLevel.DEBUG);
  }

  @Test
  void unsupportedEncodingIsNamedInError() throws IOException {
    String yaml = "log:\n  level: debug\ncluster:\n  name: größe\n";
    for (Charset utf16 : List.of(UTF_16, UTF_16LE, UTF_16BE)) {
      Path file = Files.write(directory.resolve("utf16.yaml"), yaml.getBytes(utf16));
      assertThat(problems(ConfigSources.none().withFile(file)))
          .singleElement()
          .asString()
          .contains("is UTF-16", "save it as UTF-8");
    }
    Path file = Files.write(directory.resolve("latin.yaml"), yaml.getBytes(ISO_8859_1));
    assertThat(problems(ConfigSources.none().withFile(file)))
        .singleElement()
        .asString()
        .contains("is not UTF-8: line 4 has the byte 0xf6");
  }

  @Test
  void anEmptyNodeListIsRefusedFromEverySource() {
    ConfigSources none = ConfigSources.none();
    for (ConfigSources sources :
        List.of(
            none.withFile(file("cluster: {nodes: []}")),
            none.withEnvironment(Map.of("STELE_CLUSTER_NODES", " ")),
            none.withOverrides(List.of("cluster.nodes=")))) {
      assertThat(problems(sources)).singleElement().asString().contains("the list is empty");
    }
    ConfigBuilder builder =
        StoreConfig.builder().dataDir(directory).ports(9000).set("cluster.nodes", "");
    assertThat(catchThrowableOfType(ConfigException.class, builder::build))
        .hasMessageContaining("the list is empty");
  }

  @Test
  void aVariableThatCouldNotBeDecodedIsRefused() {
    assertThat(
            problems(
                ConfigSources.none().withEnvironment(Map.of("STELE_CLUSTER_NAME", "gr\uFFFD"))))
        .containsExactly("cluster.name: (STELE_CLUSTER_NAME) is not UTF-8");
  }

  @Test
  void aFileIsReadUpToOneMebibyte() throws IOException {
    String comment = "#".repeat(ConfigFile.MAX_BYTES);
    assertThat(problems(comment)).isEmpty();
    assertThat(problems(comment + "#")).singleElement().asString().contains("at most 1MiB");
  }

  @Test
  void missingFileIsAnError() {
    assertThat(problems(ConfigSources.none().withFile(directory.resolve("absent.yaml"))))
        .singleElement()
        .asString()
        .contains("absent.yaml", "cannot be read");
  }

  @Test
  void computesEditDistance() {
    assertThat(SpellingHint.distance("", "")).isZero();
    assertThat(SpellingHint.distance("", "abc")).isEqualTo(3);
    assertThat(SpellingHint.distance("kitten", "sitting")).isEqualTo(3);
    assertThat(SpellingHint.distance("flaw", "lawn")).isEqualTo(2);
  }

  private List<String> problems(String yaml) {
    return problems(ConfigSources.none().withFile(file(yaml)));
  }

  private static List<String> problems(ConfigSources sources) {
    ConfigException thrown =
        catchThrowableOfType(ConfigException.class, () -> ConfigLoader.load(sources));
    return thrown == null
        ? List.of()
        : thrown.problems().stream().map(ConfigProblem::toString).toList();
  }

  private Path file(String yaml) {
    try {
      return Files.writeString(Files.createTempFile(directory, "server", ".yaml"), yaml);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
