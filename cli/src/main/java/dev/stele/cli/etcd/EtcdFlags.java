// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.server.api.etcd.member.PeerUrl;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * etcd's flags, from the command line and {@code ETCD_*} variables, or from its configuration file.
 * Each is ignored with a warning, or left to {@link EtcdFlagSettings}, which refuses only those
 * that would protect something in etcd and cannot in Stele.
 */
final class EtcdFlags {
  private static final String VARIABLE_PREFIX = "ETCD_";

  /** etcd gives a flag this prefix until it is stable, and accepts both names for a release. */
  private static final String EXPERIMENTAL = "experimental-";

  private static final Pattern DURATION =
      Pattern.compile("([0-9]+\\.?[0-9]*|\\.[0-9]+)(ns|us|ms|s|m|h)");

  private static final Set<String> MAPPED =
      words(
          """
          name data-dir listen-client-urls advertise-client-urls listen-peer-urls
          initial-advertise-peer-urls listen-metrics-urls initial-cluster initial-cluster-state
          initial-cluster-token cert-file key-file trusted-ca-file client-cert-auth peer-cert-file
          peer-key-file peer-trusted-ca-file peer-client-cert-auth max-txn-ops max-request-bytes
          auto-compaction-mode auto-compaction-retention election-timeout
          watch-progress-notify-interval log-level log-format force-new-cluster config-file
          listen-client-http-urls cipher-suites tls-min-version tls-max-version quota-backend-bytes
          auth-token auth-token-ttl auto-tls peer-auto-tls client-crl-file peer-crl-file
          client-cert-allowed-cn client-cert-allowed-hostname peer-cert-allowed-cn
          peer-cert-allowed-hostname host-whitelist proxy discovery discovery-srv discovery-endpoints
          enable-grpc-gateway cors\
          """);

  /** Stele's own flags, which also count beside a configuration file. */
  private static final Set<String> OWN =
      words("without-users root-password-file api-port-offset revisions");

  /** The default URL in place of a Unix socket would admit more callers than etcd does. */
  private static final Set<String> NEED_TCP =
      words("listen-client-urls listen-peer-urls initial-advertise-peer-urls");

  private static final Set<String> IGNORED =
      words(
          """
          snapshot-count snapshot-catchup-entries max-snapshots max-wals wal-dir heartbeat-interval
          backend-batch-interval backend-batch-limit backend-bbolt-freelist-type
          feature-gates max-concurrent-streams max-learners grpc-keepalive-min-time
          grpc-keepalive-interval grpc-keepalive-timeout raft-read-timeout raft-write-timeout metrics
          logger log-outputs log-output log-package-levels log-rotation-config-json v2-deprecation
          corrupt-check-time compact-hash-check-time compaction-batch-limit compaction-sleep-interval
          warning-apply-duration warning-unary-request-duration downgrade-check-time
          bootstrap-defrag-threshold-megabytes wait-cluster-ready-timeout snapshot-catch-up-entries
          bcrypt-cost self-signed-cert-validity discovery-fallback discovery-proxy
          discovery-dial-timeout discovery-request-timeout discovery-keepalive-time
          discovery-keepalive-timeout proxy-failure-wait proxy-refresh-interval proxy-dial-timeout
          proxy-write-timeout proxy-read-timeout distributed-tracing-address
          distributed-tracing-service-name distributed-tracing-instance-id
          distributed-tracing-sampling-rate enable-v2v3 discovery-srv-name discovery-token discovery-user
          discovery-password discovery-cert discovery-key discovery-cacert client-cert-file
          client-key-file peer-client-cert-file peer-client-key-file\
          """);

  /** Like all switches, these take a value only after {@code =}. */
  private static final Set<String> IGNORED_SWITCHES =
      words(
          """
          debug enable-pprof enable-log-rotation pre-vote strict-reconfig-check unsafe-no-fsync
          initial-election-tick-advance initial-corrupt-check compact-hash-check-enabled memory-mlock
          enable-lease-checkpoint enable-lease-checkpoint-persist socket-reuse-port
          socket-reuse-address txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag
          enable-distributed-tracing set-member-localaddr
          peer-skip-client-san-verification enable-v2 next-cluster-version-compatible
          discovery-insecure-transport discovery-insecure-skip-tls-verify cluster-active-size
          cluster-remove-delay cluster-sync-interval config force max-result-buffer max-retry-attempts
          peer-heartbeat-interval peer-election-timeout retry-interval snapshot v vv\
          """);

  private final Map<String, String> values = new LinkedHashMap<>();
  private final List<String> ignored = new ArrayList<>();
  private final List<String> overridden = new ArrayList<>();

  /**
   * @param directory where a relative {@code --config-file} starts
   * @throws CliException for a flag that is unknown, refused or incomplete
   */
  EtcdFlags(List<String> arguments, Map<String, String> environment, Path directory) {
    Iterator<String> rest = arguments.iterator();
    while (rest.hasNext()) {
      String argument = rest.next();
      if (argument.equals("--") && !rest.hasNext()) {
        break;
      }
      String[] parts = argument.replaceFirst("^--?", "").split("=", 2);
      String flag = stable(parts[0]);
      if (!argument.startsWith("-") || !isKnown(flag)) {
        throw invalid(parts[0], "is not a flag that Stele knows: remove it");
      }
      if (parts.length == 1 && !isSwitch(flag) && !rest.hasNext()) {
        throw invalid(flag, "needs a value");
      }
      values.put(flag, parts.length == 2 ? parts[1] : (isSwitch(flag) ? "true" : rest.next()));
    }
    boolean hasFile =
        !get("config-file", environment.getOrDefault("ETCD_CONFIG_FILE", "")).isEmpty();
    new TreeMap<>(environment).forEach((name, value) -> takeVariable(name, value, hasFile));
    get("config-file").ifPresent(file -> takeFile(directory.resolve(file)));
    values.keySet().forEach(this::check);
  }

  /** As in etcd, the file replaces all other flags, and its unknown keys are tolerated. */
  private void takeFile(Path file) {
    values.remove("config-file");
    values.keySet().stream()
        .filter(flag -> !OWN.contains(flag))
        .forEach(flag -> overridden.add("--" + flag));
    values.keySet().retainAll(OWN);
    EtcdConfigFile content = new EtcdConfigFile(file);
    ignored.addAll(content.misplaced());
    content
        .flags()
        .forEach((key, value) -> {
          if (isKnown(stable(key))) {
            values.put(stable(key), value);
          } else {
            ignored.add(key);
          }
        });
  }

  private static Set<String> words(String text) {
    return Set.of(text.split("\\s+", -1));
  }

  private static String stable(String flag) {
    return flag.startsWith(EXPERIMENTAL) ? flag.substring(EXPERIMENTAL.length()) : flag;
  }

  private static boolean isKnown(String flag) {
    return MAPPED.contains(flag) || OWN.contains(flag) || isIgnored(flag);
  }

  private static boolean isIgnored(String flag) {
    return IGNORED.contains(flag) || IGNORED_SWITCHES.contains(flag);
  }

  private static boolean isSwitch(String flag) {
    return IGNORED_SWITCHES.contains(flag)
        || flag.endsWith("client-cert-auth")
        || flag.equals("force-new-cluster")
        || flag.equals("enable-grpc-gateway")
        || flag.equals("without-users")
        || flag.endsWith("auto-tls");
  }

  /** Like etcd, tolerates unknown variables: Kubernetes sets some for a service named etcd. */
  private void takeVariable(String variable, String value, boolean hasFile) {
    if (!variable.startsWith(VARIABLE_PREFIX) || value.isEmpty()) {
      return;
    }
    String flag =
        stable(
            variable
                .substring(VARIABLE_PREFIX.length())
                .toLowerCase(Locale.ROOT)
                .replace('_', '-'));
    if (!isKnown(flag)) {
      ignored.add(variable);
    } else if (!values.computeIfAbsent(flag, absent -> value).equals(value) && !hasFile) {
      throw invalid(flag, "conflicts with the variable " + variable + ": remove one of them");
    }
  }

  private void check(String flag) {
    if (isIgnored(flag)) {
      ignored.add("--" + flag);
    } else if (flag.equals("proxy") && !get(flag, "off").equals("off")) {
      throw invalid(flag, "is not supported: Stele has no proxy mode");
    } else if (flag.endsWith("-urls")) {
      list(flag).stream().filter(url -> !usable(flag).contains(url)).forEach(ignored::add);
      if (NEED_TCP.contains(flag) && usable(flag).isEmpty() && !list(flag).isEmpty()) {
        throw invalid(
            flag, "has only Unix sockets, which Stele cannot serve: add an http or https URL");
      }
    }
  }

  /** Leaves out Unix sockets, and all URLs with port 0 that are not the only one left. */
  private List<String> usable(String flag) {
    List<String> tcp = list(flag).stream().filter(url -> !isSocket(url)).toList();
    List<String> fixed = tcp.stream().filter(url -> !url.matches(".*:0+/?")).toList();
    return fixed.isEmpty() ? tcp.stream().limit(1).toList() : fixed;
  }

  private static boolean isSocket(String url) {
    return url.matches("unixs?:.*");
  }

  static CliException invalid(String flag, String problem) {
    return CliException.badInput("--" + flag, "--" + flag + " " + problem)
        .withAdvice("The node was not started. See docs/operations/replace-etcd.md.");
  }

  /** Warnings about the flags and variables that have no effect. */
  List<String> warnings() {
    List<String> warnings = new ArrayList<>();
    if (!ignored.isEmpty()) {
      warnings.add("ignored, because Stele has no equivalent: " + String.join(", ", ignored));
    }
    if (!overridden.isEmpty()) {
      warnings.add(
          "ignored as in etcd, because --config-file is set: " + String.join(", ", overridden));
    }
    return warnings;
  }

  void set(String flag, Object value) {
    values.put(flag, value.toString());
  }

  /** Empty if the flag is absent or its value is empty. */
  Optional<String> get(String flag) {
    return Optional.ofNullable(values.get(flag)).filter(value -> !value.isEmpty());
  }

  String get(String flag, String byDefault) {
    return get(flag).orElse(byDefault);
  }

  /** Whether the flag is stated with an empty value. An empty variable states nothing. */
  boolean isEmpty(String flag) {
    return "".equals(values.get(flag));
  }

  boolean isOn(String flag) {
    return switch (values.getOrDefault(flag, "false").toLowerCase(Locale.ROOT)) {
      case "true", "t", "1" -> true;
      case "false", "f", "0" -> false;
      default -> throw invalid(flag, "must be true or false, but is '" + values.get(flag) + "'");
    };
  }

  /** The first of {@code allowed} is the default. */
  String choice(String flag, String... allowed) {
    String value = get(flag, allowed[0]);
    if (!List.of(allowed).contains(value)) {
      throw invalid(flag, "must be one of " + String.join(", ", allowed) + ", but is " + value);
    }
    return value;
  }

  Optional<Long> number(String flag) {
    if (!get(flag, "0").matches("[0-9]{1,18}")) {
      throw invalid(flag, "must be a whole number, but is " + get(flag, ""));
    }
    return get(flag).map(Long::parseLong);
  }

  Optional<Long> millis(String flag) {
    return nanos(flag).map(nanos -> -Math.floorDiv(-nanos, 1_000_000));
  }

  /** A duration in Go's notation, such as {@code 1h30m}. */
  Optional<Long> nanos(String flag) {
    if (!DURATION.matcher(get(flag, "")).replaceAll("").matches("0?")) {
      throw invalid(flag, "must be a duration such as 5s or 1h30m, but is " + get(flag, ""));
    }
    Map<String, Double> units =
        Map.of("ns", 1.0, "us", 1e3, "ms", 1e6, "s", 1e9, "m", 6e10, "h", 3.6e12);
    return get(flag)
        .map(text ->
            Math.round(
                DURATION
                    .matcher(text)
                    .results()
                    .mapToDouble(it -> Double.parseDouble(it.group(1)) * units.get(it.group(2)))
                    .sum()));
  }

  /** The entries of a comma-separated list. Templates often leave an empty one at the end. */
  List<String> list(String flag) {
    return Stream.of(get(flag, "").split(",", -1))
        .map(String::strip)
        .filter(it -> !it.isEmpty())
        .toList();
  }

  /** A comma-separated list of URLs; empty if the flag is absent. */
  List<PeerUrl> urls(String flag) {
    return usable(flag).stream()
        .map(text -> PeerUrl.parseListener(text).orElseGet(() -> url(flag, text)))
        .distinct()
        .toList();
  }

  List<PeerUrl> urls(String flag, String byDefault) {
    return list(flag).isEmpty() ? List.of(url(flag, byDefault)) : urls(flag);
  }

  static PeerUrl url(String flag, String text) {
    return PeerUrl.parse(text.strip())
        .orElseThrow(() ->
            invalid(flag, "needs URLs such as https://10.0.0.1:2379, but has '" + text + "'"));
  }
}
