// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.Terminal;
import dev.stele.server.api.etcd.member.PeerSchemes;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.MemberHosts;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.maintenance.CompactionPolicy;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import dev.stele.tls.TlsPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Translates etcd's flags into Stele's settings, except for the membership. */
final class EtcdFlagSettings {
  private static final String DEFAULT_CLIENT_URL = "http://localhost:2379";
  private static final String SECRET = "STELE_CLUSTER_SECRET";
  private static final String COMPACTION_INTERVAL = "STELE_COMPACTION_INTERVAL";
  private static final String DATA_DIR = "STELE_NODE_DATA_DIR";
  private static final Pattern ORIGIN =
      Pattern.compile("https?://([A-Za-z0-9][A-Za-z0-9.-]*|\\[[0-9A-Fa-f:]+])(:[0-9]{1,5})?");
  private static final long HOUR_MILLIS = 3_600_000;
  private static final long YEAR_SECONDS = 365 * 24 * 3_600;

  private final EtcdFlags flags;
  private final Path directory;

  /** The user's variables. {@link #environment} has our defaults as well. */
  private final Map<String, String> explicit;

  private final Map<String, String> environment;
  private final List<String> overrides = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private final PeerUrl peerUrl;
  private final PeerUrl peerListener;
  private final EtcdTlsFlags tls;
  private final Optional<RevisionScale> revisionScale;

  /**
   * @throws CliException if the flags are inconsistent
   */
  EtcdFlagSettings(EtcdFlags flags, Terminal terminal) throws IOException {
    this.flags = flags;
    boolean isShort = flags.choice("revisions", "short", "long").equals("short");
    this.revisionScale =
        flags.get("revisions").map(given -> isShort ? RevisionScale.SHORT : RevisionScale.LONG);
    this.directory = terminal.directory();
    this.explicit = terminal.environment();
    this.environment = new HashMap<>(explicit);
    checkDataVariable();
    PeerUrls peerUrls = PeerUrls.of(flags, memberDirectory());
    this.peerUrl = peerUrls.advertised();
    this.peerListener = peerUrls.listen();
    notes.addAll(flags.warnings());
    // STELE_* variables override these, and set what etcd has no flag for.
    environment.putIfAbsent("STELE_CLUSTER_NAME", "etcd");
    if (flags.get("initial-cluster-state").filter("new"::equals).isPresent()) {
      // The operator has stated that no cluster exists, so a majority forms one, as in etcd.
      environment.putIfAbsent("STELE_CLUSTER_FOUNDING", "majority");
    }

    environment.putIfAbsent("STELE_HTTP_LISTEN", "127.0.0.1:0");
    set("etcd.name", name());
    peerListener();
    List<PeerUrl> clients = clientListeners();
    List<PeerUrl> metrics = metricsListeners();
    boolean hasClientTls =
        Stream.concat(clients.stream(), metrics.stream()).anyMatch(PeerUrl::isEncrypted);
    tls = new EtcdTlsFlags(flags, directory, hasClientTls, peerUrl.isEncrypted(), notes::add);
    tls.settings().forEach(this::set);
    if (peerUrl.isEncrypted() && !hasSecret()) {
      // With tls.mode require, only a peer certificate lets a caller use it.
      set("cluster.secret", PeerSchemes.PUBLIC_SECRET);
    }
    hostWhitelist(clients);
    cors();
    discovery();
    tuning();
    compaction();
  }

  String name() {
    return flags.get("name", "default");
  }

  boolean namesClientsByCertificate() {
    return overrides.contains("etcd.client-cert-auth=true");
  }

  /** The scale that the operator asked for, in case this start restores data. */
  Optional<RevisionScale> revisionScale() {
    return revisionScale;
  }

  PeerUrl peerListenUrl() {
    return peerListener;
  }

  PeerUrl peerUrl() {
    return peerUrl;
  }

  /** Parses the peer URL of a member of this cluster. */
  PeerUrl peerUrl(String flag, String text) {
    return peerListener.port() == 0
        ? peerUrl
        : EtcdFlags.url(flag, text).withApiOffset(peerUrl.apiOffset());
  }

  /** The directory in which etcd keeps its files. Runbooks move or delete it. */
  Path memberDirectory() {
    return directory.resolve(flags.get("data-dir", name() + ".etcd")).resolve("member");
  }

  /** The files with which this node calls its peers. With http, they may be unusable. */
  Optional<TlsFiles> peerFiles() {
    return tls.peerFiles();
  }

  /** The configuration of {@code member}, whose warnings include what was ignored or changed. */
  LoadedConfig load(EtcdMember member) {
    return load(member, environment);
  }

  /** The configuration for a restore. {@code cluster.join} concerns only a node without data. */
  StoreConfig loadForRestore(EtcdMember member) {
    Map<String, String> variables = new HashMap<>(environment);
    variables.remove("STELE_CLUSTER_JOIN");
    return load(member, variables).config();
  }

  private LoadedConfig load(EtcdMember member, Map<String, String> variables) {
    boolean isExposed = !new Endpoint(peerListener.host(), 0).isLoopback();
    if (!peerUrl.isEncrypted()
        && !hasSecret()
        && (isExposed || member.joins() || member.nodes().size() > 1)) {
      throw EtcdFlags.invalid(
          "listen-peer-urls",
          "has no TLS, so the members need a shared secret: set "
              + SECRET
              + " to the same 16 or more characters on each"
              + (peerFiles().isPresent()
                  ? ". If they run with https and without one, first " + PeerSchemes.SECRET_STEPS
                  : ""));
    }
    List<String> all = new ArrayList<>(overrides);
    List<String> unusable = new ArrayList<>();
    if (!peerUrl.isEncrypted() && hasUsablePeerFiles(member, unusable::add)) {
      // Peers with https use TLS for all their connections, also with this member.
      all.remove("tls.mode=off");
      tls.peerSettings("allow").forEach((key, value) -> all.add(key + "=" + value));
    }
    all.addAll(member.settings());
    List<String> ignored = overridden(all);
    // The flag overrides its variable without a warning, because the container image sets that.
    all.add("node.data-dir=" + EtcdMember.dataDirectory(memberDirectory()));
    LoadedConfig loaded =
        ConfigLoader.load(ConfigSources.none().withEnvironment(variables).withOverrides(all));
    return new LoadedConfig(
        loaded.config(),
        loaded.values(),
        Stream.of(notes, unusable, ignored, loaded.warnings()).flatMap(List::stream).toList(),
        loaded.dataProblem());
  }

  /** Releases up to 1.1.0 ignore these files with http, so a bad one must not prevent the start. */
  private boolean hasUsablePeerFiles(EtcdMember member, Consumer<String> warnings) {
    if (peerFiles().isEmpty()) {
      return false;
    }
    try {
      TlsContext.ofHostNode(
          peerFiles().get(),
          environment.get("STELE_CLUSTER_NAME"),
          member.id(),
          new MemberHosts(member.nodes()),
          TlsPolicy.DEFAULT,
          Clock.systemUTC());
      return true;
    } catch (CertificateProblem e) {
      warnings.accept(
          "peer connections have no TLS, so no member can have https, because " + e.getMessage());
      return false;
    }
  }

  /** A warning for each variable that {@code settings} contradict. */
  private List<String> overridden(List<String> settings) {
    List<String> warnings = new ArrayList<>();
    for (String setting : settings) {
      String[] parts = setting.split("=", 2);
      String variable = "STELE_" + parts[0].toUpperCase(Locale.ROOT).replaceAll("[.-]", "_");
      String given = explicit.getOrDefault(variable, "");
      if (!given.isEmpty() && !given.equals(parts[1])) {
        warnings.add(variable + " is ignored, because etcd's flags set " + setting);
      }
    }
    return warnings;
  }

  /** The variable never counts, because a member that has run must keep its directory. */
  private void checkDataVariable() {
    if (explicit.getOrDefault(DATA_DIR, "").isEmpty() || flags.get("data-dir").isPresent()) {
      return;
    }
    if (Files.notExists(memberDirectory())) {
      throw EtcdFlags.invalid(
          "data-dir",
          "is not set, and "
              + DATA_DIR
              + " does not replace it: set the flag, or unset the variable");
    }
    notes.add(
        DATA_DIR
            + " is ignored, because this member's data is in "
            + memberDirectory()
            + ": set --data-dir instead");
  }

  private boolean hasSecret() {
    return !(environment.getOrDefault(SECRET, "") + environment.getOrDefault(SECRET + "_FILE", ""))
        .isEmpty();
  }

  private void peerListener() {
    if (peerListener.isEncrypted() != peerUrl.isEncrypted()) {
      throw EtcdFlags.invalid(
          "listen-peer-urls",
          "must have the scheme of the peer URL "
              + peerUrl
              + ": change it together with --initial-advertise-peer-urls");
    }
    if (flags.urls("listen-peer-urls").size() > 1
        || flags.urls("initial-advertise-peer-urls").size() > 1) {
      notes.add(
          "a member has one peer URL: listening at "
              + peerListener
              + ", and advertising "
              + peerUrl);
    }
    if (peerUrl.apiOffset() != PeerUrl.DEFAULT_API_OFFSET
        && flags.get("api-port-offset").isEmpty()) {
      notes.add(
          "members also call each other at %s, because the peer port plus two may be in use: open that port, or set --api-port-offset before the first start"
              .formatted(peerUrl.apiAddress()));
    }
    if (peerListener.port() == 0) {
      notes.add("the peer port is 0, so no member can join. The member list shows " + peerUrl);
    }
    set("raft.listen", PeerUrls.withPort(peerListener).address());
    set("api.listen", peerListener.apiAddress());
  }

  /** Each of them serves both gRPC and HTTP. */
  private List<PeerUrl> clientListeners() {
    List<PeerUrl> clients =
        Stream.concat(
                flags.urls("listen-client-urls", DEFAULT_CLIENT_URL).stream(),
                flags.urls("listen-client-http-urls").stream().filter(url -> url.port() > 0))
            .distinct()
            .map(PeerUrls::withPort)
            .toList();
    set("etcd.listen", clients.get(0).address());
    set("etcd.also-listen", join(clients.stream().skip(1).map(PeerUrl::address)));
    set(
        "etcd.plaintext",
        join(clients.stream().filter(url -> !url.isEncrypted()).map(PeerUrl::address)));
    if (flags.get("enable-grpc-gateway").isPresent()) {
      set("etcd.gateway", flags.isOn("enable-grpc-gateway"));
    }
    if (flags.get("advertise-client-urls").isPresent()) {
      set(
          "etcd.advertise",
          join(flags.urls("advertise-client-urls").stream().map(PeerUrl::toString)));
    }
    return clients;
  }

  private List<PeerUrl> metricsListeners() {
    List<PeerUrl> metrics = flags.urls("listen-metrics-urls");
    if (!metrics.isEmpty()) {
      set("http.listen", metrics.get(0).address());
      set("http.tls", metrics.get(0).isEncrypted());
      set("http.also-listen", join(metrics.stream().skip(1).map(PeerUrl::toString)));
    }
    return metrics;
  }

  /**
   * etcd takes 0 for its default, and the TTL of a JWT from the options of {@code --auth-token}.
   */
  private void tokenTtl() {
    List<String> options = flags.list("auth-token");
    if (options.contains("jwt")) {
      notes.add("the keys of --auth-token are ignored: Stele signs tokens of its own");
      options.stream()
          .filter(option -> option.startsWith("ttl="))
          .forEach(option -> {
            flags.set("auth-token", option.substring("ttl=".length()));
            within("auth-token", flags::millis, 1_000, 1_000 * YEAR_SECONDS)
                .ifPresent(millis -> set("etcd.token-ttl", millis + "ms"));
          });
    } else if (flags.number("auth-token-ttl").orElse(0L) != 0) {
      within("auth-token-ttl", flags::number, 1, YEAR_SECONDS)
          .ifPresent(seconds -> set("etcd.token-ttl", seconds + "s"));
    }
  }

  /** etcd checks the Host header only without TLS. */
  private void hostWhitelist(List<PeerUrl> clients) {
    String flag = "host-whitelist";
    if (flags.list(flag).isEmpty() || flags.list(flag).contains("*")) {
      return;
    }
    if (!clients.stream().allMatch(PeerUrl::isEncrypted)) {
      throw EtcdFlags.invalid(flag, "is not supported: remove it, or use https in all client URLs");
    }
    notes.add("--" + flag + " is ignored as in etcd, because all client URLs have https");
  }

  /** etcd's default, {@code *}, would let any web page use its visitor's access. */
  private void cors() {
    List<String> origins = new ArrayList<>();
    for (String origin : flags.list("cors")) {
      if (ORIGIN.matcher(origin).matches()) {
        origins.add(origin);
      } else {
        notes.add(
            "--cors " + origin + " is ignored: name each origin, as in https://app.example:8443");
      }
    }
    if (!origins.isEmpty()) {
      set("web.origins", join(origins.stream()));
    }
  }

  /** A member without data that ignored discovery would form a cluster of its own. */
  private void discovery() throws IOException {
    for (String flag : List.of("discovery", "discovery-srv", "discovery-endpoints")) {
      if (flags.get(flag).isEmpty()) {
        continue;
      }
      if (!EtcdMember.hasData(memberDirectory())
          && !Files.isDirectory(memberDirectory().resolve("snap"))) {
        throw EtcdFlags.invalid(
            flag, "is not supported: list the members in --initial-cluster instead");
      }
      notes.add("--" + flag + " is ignored as in etcd, because the member has data");
    }
  }

  private void tuning() {
    within("max-txn-ops", flags::number, 1, EtcdLimits.CEILING.operations())
        .ifPresent(operations -> set("etcd.max-txn-ops", operations));
    within("max-request-bytes", flags::number, 1 << 10, EtcdLimits.CEILING.requestBytes())
        .ifPresent(bytes -> set("etcd.max-request-bytes", bytes + "B"));
    // A negative value turns the quota off in etcd.
    if (flags.get("quota-backend-bytes", "").startsWith("-")) {
      set("etcd.quota", Limits.STORE_MAX_BYTES + "B");
    } else {
      within("quota-backend-bytes", flags::number, 1 << 10, Limits.STORE_MAX_BYTES)
          .ifPresent(bytes -> set("etcd.quota", bytes + "B"));
    }
    within("watch-progress-notify-interval", flags::millis, 100, HOUR_MILLIS)
        .ifPresent(millis -> set("etcd.progress-interval", millis + "ms"));
    tokenTtl();
    within("election-timeout", flags::number, 50, 30_000)
        .ifPresent(millis -> {
          set("raft.election-timeout-min", millis + "ms");
          set("raft.election-timeout-max", 2 * millis + "ms");
        });
    if (flags.get("log-level").isPresent()) {
      flags.set("log-level", flags.get("log-level", "").toLowerCase(Locale.ROOT));
      String level =
          flags.choice("log-level", "info", "debug", "warn", "error", "dpanic", "panic", "fatal");
      set("log.level", level.matches("d?panic|fatal") ? "error" : level);
    }
    if (flags.get("log-format").isPresent()) {
      set("log.format", flags.choice("log-format", "json", "console").replace("console", "text"));
    }
  }

  /** Without a retention, {@code etcd.listen} implies the settings that are closest to etcd. */
  private void compaction() {
    String flag = "auto-compaction-retention";
    boolean isPeriodic =
        flags.choice("auto-compaction-mode", "periodic", "revision").equals("periodic");
    boolean isUnset = flags.get(flag, "0").matches("[0.]+([a-z]+[0.]+)*[a-z]*");
    if (isUnset) {
      flags
          .get(flag)
          .ifPresent(
              zero -> notes.add("--" + flag + " is 0, but Stele's size limit for history applies"));
    } else if (isPeriodic) {
      Function<String, Optional<Long>> millis =
          flags.get(flag, "").matches("[0-9]{1,9}")
              ? hours -> flags.number(hours).map(number -> number * HOUR_MILLIS)
              : flags::millis;
      long age = within(flag, millis, 1_000, CompactionPolicy.AGE_MAX.toMillis()).orElse(1_000L);
      set("compaction.keep-age", age + "ms");
      set("compaction.keep-revisions", 0);
      environment.putIfAbsent(COMPACTION_INTERVAL, Math.min(age, HOUR_MILLIS) + "ms");
    } else {
      // etcd takes the nanoseconds of a duration for a number of revisions.
      Function<String, Optional<Long>> revisions =
          flags.get(flag, "").matches("[0-9]+") ? flags::number : flags::nanos;
      set("compaction.keep-age", "0s");
      set("compaction.keep-revisions", within(flag, revisions, 1, 999_999_999).orElse(1L));
      environment.putIfAbsent(COMPACTION_INTERVAL, "5m");
    }
  }

  /** The flag's value, moved into Stele's range. Empty for 0, which selects etcd's default. */
  private Optional<Long> within(
      String flag, Function<String, Optional<Long>> read, long min, long max) {
    return read.apply(flag)
        .filter(value -> value != 0)
        .map(value -> {
          long allowed = Math.max(min, Math.min(max, value));
          if (allowed != value) {
            notes.add(
                "--"
                    + flag
                    + " is beyond Stele's limit: using "
                    + allowed
                    + " instead of "
                    + value);
          }
          return allowed;
        });
  }

  private static String join(Stream<String> values) {
    return values.collect(Collectors.joining(","));
  }

  private void set(String key, Object value) {
    overrides.add(key + "=" + value);
  }
}
