// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import dev.stele.server.boot.config.ConfigFile.Assigned;
import dev.stele.server.common.AnonymousCallers;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.maintenance.CompactionPolicy;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** Reads all sources, checks all keys, and reports everything that is wrong at once. */
public final class ConfigLoader {
  /** Begins the name of the temporary file in which a command keeps what a pipe delivered. */
  public static final String PIPE_COPY_PREFIX = "stele-input-";

  /** An unknown variable within this edit distance of a known one is treated as a typo. */
  static final int SLIP_MAX_EDITS = 3;

  /** What a JVM puts in place of bytes that it can't decode. */
  private static final char REPLACED = '\uFFFD';

  /**
   * The variables that Kubernetes injects into each pod for a service whose name begins with stele.
   * Some resemble a key, such as STELE_CLUSTER_PORT.
   */
  private static final Pattern OF_A_SERVICE =
      Pattern.compile(
          "STELE(_.+)?_(SERVICE_HOST|SERVICE_PORT(_.+)?"
              + "|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)");

  private final List<ConfigProblem> problems = new ArrayList<>();
  private final Map<String, Assigned> assigned = new HashMap<>();

  private final Ambiguities ambiguities;

  private ConfigLoader(Ambiguities ambiguities) {
    this.ambiguities = ambiguities;
  }

  /**
   * Builds the configuration from {@code sources}.
   *
   * @throws ConfigException listing every problem
   */
  public static LoadedConfig load(ConfigSources sources) {
    Optional<Path> regular = sources.file().filter(file -> !isPipe(file));
    ConfigLoader loader = new ConfigLoader(new Ambiguities(regular, sources.environment()));
    sources.file().ifPresent(file -> ConfigFile.read(file, loader.assigned, loader.problems));
    loader.ambiguities.dropMajorityFounding(loader.assigned);
    loader.environment(sources.environment());
    sources.overrides().forEach(loader::override);
    loader.implyTls();
    loader.implyEtcdRetention();
    return loader.finish(regular);
  }

  /** Whoever gives a node certificates expects it to use them. */
  private void implyTls() {
    for (Setting<?> file :
        List.of(Settings.TLS_CERT, Settings.TLS_KEY, Settings.TLS_CA, Settings.TLS_CLIENT_CA)) {
      Assigned given = assigned.get(file.name());
      if (given != null && !given.text().isBlank()) {
        assigned.putIfAbsent(
            Settings.TLS_MODE.name(), new Assigned("require", "implied by " + file, false));
      }
    }
  }

  /**
   * etcd's clients expect history until they compact it: a quiet watch resumes from its last event.
   * Kubernetes compacts every five minutes, so an hour is spared for reverts and native watchers.
   */
  private void implyEtcdRetention() {
    Assigned listen = assigned.get(Settings.ETCD_LISTEN.name());
    if (listen == null
        || listen.text().isBlank()
        || assigned.containsKey(Settings.COMPACTION_KEEP_AGE.name())
        || assigned.containsKey(Settings.COMPACTION_KEEP_REVISIONS.name())) {
      return;
    }
    // Without any limit by age or revisions, the size limit would not apply either.
    implyByEtcd(Settings.COMPACTION_KEEP_AGE, CompactionPolicy.AGE_MAX.toHours() + "h");
    implyByEtcd(Settings.COMPACTION_KEEP_REVISIONS, "0");
    if (!assigned.containsKey(Settings.COMPACTION_FOLLOW_ETCD.name())) {
      implyByEtcd(Settings.COMPACTION_FOLLOW_ETCD, "true");
      implyByEtcd(Settings.COMPACTION_INTERVAL, "1h");
    }
  }

  private void implyByEtcd(Setting<?> setting, String text) {
    assigned.putIfAbsent(
        setting.name(), new Assigned(text, "implied by " + Settings.ETCD_LISTEN, false));
  }

  /** A pipe has no directory, so relative paths in it start at the working directory. */
  private static boolean isPipe(Path file) {
    return String.valueOf(file.getFileName()).startsWith(PIPE_COPY_PREFIX)
        || file.startsWith("/proc")
        || file.startsWith("/dev/fd")
        || file.startsWith("/dev/stdin");
  }

  /**
   * Other programs have variables of this prefix as well (STELE_TOKEN), so only what resembles a
   * key is an error.
   */
  private void environment(Map<String, String> variables) {
    Map<String, Setting<?>> known = new TreeMap<>();
    Settings.accepted().forEach(setting -> known.put(setting.environmentVariable(), setting));
    new TreeMap<>(variables)
        .forEach((variable, text) -> {
          Setting<?> setting = known.get(variable);
          if (setting != null && text.indexOf(REPLACED) >= 0) {
            problems.add(
                new ConfigProblem(List.of(setting.name()), "(" + variable + ") is not UTF-8"));
          } else if (setting != null) {
            assigned.put(setting.name(), new Assigned(text, "environment " + variable, false));
          } else if (variable.startsWith("STELE_") && !isOfAService(variable)) {
            SpellingHint.of(variable, known.keySet().stream())
                .filter(near -> near.distance() <= SLIP_MAX_EDITS)
                .ifPresent(near -> problems.add(unknownVariable(variable, near.candidate())));
          }
        });
  }

  static boolean isOfAService(String variable) {
    return OF_A_SERVICE.matcher(variable).matches();
  }

  private static ConfigProblem unknownVariable(String variable, String near) {
    return new ConfigProblem(
        List.of(variable), "is not a configuration variable; did you mean " + near + "?");
  }

  private void override(String keyValue) {
    int equals = keyValue.indexOf('=');
    if (equals < 0) {
      problems.add(
          new ConfigProblem(
              List.of("--set"), "\"" + keyValue + "\" is invalid; expected key=value"));
      return;
    }
    String key = keyValue.substring(0, equals).strip();
    if (Settings.names().noneMatch(key::equals)) {
      problems.add(SpellingHint.unknownKey(key, "--set"));
      return;
    }
    assigned.put(key, new Assigned(keyValue.substring(equals + 1).strip(), "--set", false));
  }

  private LoadedConfig finish(Optional<Path> file) {
    Values values = new Values();
    List<LoadedConfig.Effective> effective = new ArrayList<>();
    Set<String> faulty = new HashSet<>();
    for (Setting<?> setting : Settings.all()) {
      if (!take(setting, values, effective)) {
        faulty.add(setting.name());
      }
    }
    Settings.RETIRED.forEach(setting -> take(setting, values, new ArrayList<>()));
    if (values.get(Settings.RAFT_ALLOW_UNAUTHENTICATED_NETWORK)) {
      String origin = "implied by " + Settings.RAFT_ALLOW_UNAUTHENTICATED_NETWORK;
      replace(Settings.INSECURE_NETWORK, true, values, effective, _ -> origin);
    }
    DataLocation data = locateData(values, effective, file);
    Optional<StoreConfig> config =
        assemble(values, faulty, kinds(values, file), file.orElse(Path.of("")));
    if (values.get(Settings.AUTH_ANONYMOUS).equals("refuse")
        && config.filter(it -> it.anonymous() != AnonymousCallers.REFUSED).isPresent()) {
      problems.add(
          new ConfigProblem(
              List.of(Settings.AUTH_ANONYMOUS.name()),
              "is no longer a setting, and this node would serve anonymous callers: set tls.mode"
                  + " to require, or cluster.auth to enforce"));
    }
    if (!problems.isEmpty()) {
      throw new ConfigException(problems);
    }
    StoreConfig whole = config.orElseThrow();
    List<String> warnings = new ArrayList<>(ambiguities.warnings());
    warnings.addAll(ConfigRules.warnings(whole));
    return new LoadedConfig(whole, effective, warnings, data.problem());
  }

  /** Replaces the data directory as it was written with the directory that it means. */
  private DataLocation locateData(
      Values values, List<LoadedConfig.Effective> effective, Optional<Path> file) {
    Setting<Path> key = Settings.NODE_DATA_DIR;
    Assigned given = assigned.get(key.name());
    DataLocation data =
        DataLocation.of(
            values.get(key),
            file.filter(_ -> given != null && given.isInFile()),
            Path.of("").toAbsolutePath());
    replace(key, data.directory(), values, effective, origin -> origin);
    return data;
  }

  private static <T> void replace(
      Setting<T> key,
      T value,
      Values values,
      List<LoadedConfig.Effective> effective,
      UnaryOperator<String> origin) {
    values.put(key, value);
    effective.replaceAll(
        it -> it.key().equals(key.name()) ? shown(key, value, origin.apply(it.origin())) : it);
  }

  /**
   * Reads the kinds file. A relative path is resolved against the configuration file's directory,
   * not the working directory.
   */
  private SortedMap<String, KindPolicy> kinds(Values values, Optional<Path> configFile) {
    String kindsFile = values.get(Settings.CLUSTER_KINDS_FILE);
    if (kindsFile.isEmpty()) {
      return Collections.emptySortedMap();
    }
    Path beside = configFile.orElse(Path.of(""));
    return KindsFile.read(beside.resolveSibling(kindsFile), problems);
  }

  private <T> boolean take(
      Setting<T> setting, Values values, List<LoadedConfig.Effective> effective) {
    Assigned given = assigned.get(setting.name());
    if (given == null) {
      values.put(setting, setting.defaultValue());
      effective.add(shown(setting, setting.defaultValue(), "default"));
      return true;
    }
    String problem;
    try {
      if (!Ambiguities.hasPlaceholder(given.text()) || isExistingData(setting, given.text())) {
        T value = setting.parse(ambiguities.expandHome(setting, given.text()));
        values.put(setting, value);
        effective.add(shown(setting, value, given.origin()));
        return true;
      }
      problem =
          (setting.isSecret() ? "" : "\"" + given.text() + "\" ")
              + "is invalid; placeholders are not expanded: render the file first, or set the variable "
              + setting.environmentVariable();
    } catch (BadValue bad) {
      problem = setting.wrong(setting.isSecret() ? Setting.MASK : given.text(), bad).message();
    }
    problems.add(new ConfigProblem(List.of(setting.name()), "(" + given.origin() + ") " + problem));
    values.put(setting, setting.defaultValue());
    return false;
  }

  /** An earlier release may have created the directory under that literal name. */
  private static boolean isExistingData(Setting<?> setting, String text) {
    return setting.equals(Settings.NODE_DATA_DIR) && new File(text).isDirectory();
  }

  private static <T> LoadedConfig.Effective shown(Setting<T> setting, T value, String origin) {
    return new LoadedConfig.Effective(setting.name(), setting.show(value), origin);
  }

  /**
   * Checks the cross-key rules, except those about a key with an invalid value: their errors would
   * only confuse.
   */
  private Optional<StoreConfig> assemble(
      Values values, Set<String> faulty, SortedMap<String, KindPolicy> kinds, Path file) {
    try {
      return Optional.of(values.toConfig(kinds, file));
    } catch (ConfigException broken) {
      broken.problems().stream()
          .filter(problem -> problem.keys().stream().noneMatch(faulty::contains))
          .forEach(problems::add);
      return Optional.empty();
    }
  }

  /** A value for every key, from which a {@link StoreConfig} is made. */
  static final class Values {
    private final Map<Setting<?>, Object> values = new HashMap<>();

    <T> void put(Setting<T> setting, T value) {
      values.put(setting, value);
    }

    @SuppressWarnings("unchecked") // put is the only way in, and pairs the types
    <T> T get(Setting<T> setting) {
      return (T) Objects.requireNonNull(values.get(setting), setting.name());
    }

    /**
     * The configuration.
     *
     * @param kinds the contents of the kinds file
     * @param file the configuration file; relative certificate paths are resolved against its
     *     directory
     * @throws ConfigException when the values are inconsistent
     */
    StoreConfig toConfig(SortedMap<String, KindPolicy> kinds, Path file) {
      return new StoreConfig(
          new StoreConfig.Cluster(
              get(Settings.CLUSTER_NAME),
              get(Settings.CLUSTER_SECRET),
              beside(file, get(Settings.CLUSTER_SECRET_FILE)),
              get(Settings.CLUSTER_NODES),
              get(Settings.CLUSTER_JOIN),
              kinds,
              get(Settings.CLUSTER_AUTH),
              get(Settings.CLUSTER_REJOIN),
              get(Settings.CLUSTER_FOUNDING)),
          new StoreConfig.Node(
              get(Settings.NODE_ID),
              get(Settings.NODE_DATA_DIR),
              get(Settings.NODE_STOP_TIMEOUT),
              get(Settings.NODE_MAX_FEATURE_LEVEL),
              get(Settings.NODE_LEADER_PRIORITY),
              get(Settings.NODE_MAX_HEAP)),
          new StoreConfig.Api(get(Settings.API_LISTEN), get(Settings.API_MAX_CONNECTIONS)),
          new StoreConfig.Raft(
              get(Settings.RAFT_LISTEN),
              get(Settings.RAFT_ELECTION_TIMEOUT_MIN),
              get(Settings.RAFT_ELECTION_TIMEOUT_MAX),
              get(Settings.RAFT_SEGMENT_SIZE),
              get(Settings.RAFT_KEEP_LOG),
              get(Settings.RAFT_CHECKPOINT_RATE),
              get(Settings.RAFT_MIN_FREE_SPACE)),
          new StoreConfig.Http(
              get(Settings.HTTP_LISTEN), get(Settings.HTTP_TLS), get(Settings.HTTP_ALSO_LISTEN)),
          tls(file),
          storage(),
          new StoreConfig.Compaction(
              get(Settings.COMPACTION_KEEP_AGE),
              get(Settings.COMPACTION_KEEP_REVISIONS),
              get(Settings.COMPACTION_KEEP_SIZE),
              get(Settings.COMPACTION_FOLLOW_ETCD),
              get(Settings.COMPACTION_INTERVAL)),
          new StoreConfig.Members(
              get(Settings.MEMBERS_REPORT_THRESHOLD_PERCENT),
              get(Settings.MEMBERS_REPORT_INTERVAL),
              get(Settings.MEMBERS_REPORT_WRITES_PER_SECOND)),
          new StoreConfig.Auth(get(Settings.AUTH_STALE_ACCESS), get(Settings.INSECURE_NETWORK)),
          new StoreConfig.Log(
              get(Settings.LOG_FORMAT), get(Settings.LOG_LEVEL), get(Settings.LOG_SLOW)),
          etcd(file),
          new StoreConfig.Web(
              get(Settings.WEB_LISTEN), get(Settings.WEB_HOSTS), get(Settings.WEB_ORIGINS)),
          new StoreConfig.Trace(get(Settings.TRACE_ENDPOINT)),
          new StoreConfig.Relay(get(Settings.RELAY_UPSTREAMS), get(Settings.RELAY_ADVERTISE)));
    }

    private StoreConfig.Tls tls(Path file) {
      return new StoreConfig.Tls(
          get(Settings.TLS_MODE),
          beside(file, get(Settings.TLS_CERT)),
          beside(file, get(Settings.TLS_KEY)),
          beside(file, get(Settings.TLS_CA)),
          beside(file, get(Settings.TLS_CLIENT_CA)),
          get(Settings.TLS_MIN_VERSION),
          get(Settings.TLS_MAX_VERSION),
          get(Settings.TLS_CIPHER_SUITES));
    }

    private StoreConfig.Etcd etcd(Path file) {
      return new StoreConfig.Etcd(
          get(Settings.ETCD_LISTEN),
          get(Settings.ETCD_ADVERTISE),
          get(Settings.ETCD_PROGRESS_INTERVAL),
          get(Settings.ETCD_TOKEN_TTL),
          beside(file, get(Settings.ETCD_CERT)),
          beside(file, get(Settings.ETCD_KEY)),
          beside(file, get(Settings.ETCD_CLIENT_CA)),
          get(Settings.ETCD_MAX_TXN_OPS),
          get(Settings.ETCD_MAX_REQUEST_BYTES),
          get(Settings.ETCD_ALSO_LISTEN),
          get(Settings.ETCD_NAME),
          get(Settings.ETCD_CLIENT_CERT_AUTH),
          get(Settings.ETCD_PLAINTEXT),
          get(Settings.ETCD_QUOTA),
          get(Settings.ETCD_GATEWAY));
    }

    private StoreConfig.Storage storage() {
      return new StoreConfig.Storage(
          get(Settings.STORAGE_BLOCK_CACHE),
          get(Settings.STORAGE_ROW_CACHE),
          get(Settings.STORAGE_WRITE_BUFFER),
          get(Settings.STORAGE_COMPRESSION),
          get(Settings.STORAGE_BACKGROUND_JOBS),
          get(Settings.STORAGE_FLUSH_COMMANDS),
          get(Settings.STORAGE_FLUSH_BYTES),
          get(Settings.STORAGE_FLUSH_INTERVAL),
          get(Settings.STORAGE_SCRUB_INTERVAL),
          get(Settings.STORAGE_SCRUB_RATE),
          get(Settings.STORAGE_RESERVE));
    }
  }

  private static String beside(Path file, String path) {
    return path.isEmpty() ? path : file.resolveSibling(path).toString();
  }
}
