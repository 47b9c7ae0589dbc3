// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import dev.stele.server.common.AnonymousCallers;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.storage.StorageSettings.Compression;
import dev.stele.tls.TlsFiles;
import dev.stele.tls.TlsPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.Stream;

/**
 * The configuration of one node. Every instance is valid: the constructors throw {@link
 * ConfigException} for values that are out of range or inconsistent.
 */
public record StoreConfig(
    Cluster cluster,
    Node node,
    Api api,
    Raft raft,
    Http http,
    Tls tls,
    Storage storage,
    Compaction compaction,
    Members members,
    Auth auth,
    Log log,
    Etcd etcd,
    Web web,
    Trace trace,
    Relay relay) {

  public StoreConfig {
    List<ConfigProblem> problems =
        ConfigRules.broken(cluster, node, api, raft, http, tls, auth, etcd, web, relay);
    if (!problems.isEmpty()) {
      throw new ConfigException(problems);
    }
  }

  /** Returns a builder, for programs that embed a node. */
  public static ConfigBuilder builder() {
    return new ConfigBuilder();
  }

  /** A single-node cluster on loopback. It has no data directory, so no node starts with it. */
  public static StoreConfig defaults() {
    return of(Map.of());
  }

  /**
   * The defaults with some keys set, as by {@code --set}.
   *
   * @param settings values by the key names of {@link Settings}
   * @throws ConfigException listing every problem
   */
  public static StoreConfig of(Map<String, String> settings) {
    List<String> overrides =
        settings.entrySet().stream().map(set -> set.getKey() + "=" + set.getValue()).toList();
    return ConfigLoader.load(ConfigSources.none().withOverrides(overrides)).config();
  }

  /** Returns a copy that plans with the JVM's whole heap, unless {@code node.max-heap} is set. */
  public StoreConfig withWholeHeap() {
    long jvm = Runtime.getRuntime().maxMemory();
    long heap =
        node.maxHeapBytes() == 0
            ? Math.max(Settings.MIN_HEAP, Math.min(Settings.MAX_HEAP, jvm))
            : node.maxHeapBytes();
    Node sized =
        new Node(
            node.id(),
            node.dataDir(),
            node.stopTimeout(),
            node.maxFeatureLevel(),
            node.leaderPriority(),
            heap);
    return new StoreConfig(
        cluster,
        sized,
        api,
        raft,
        http,
        tls,
        storage,
        compaction,
        members,
        auth,
        log,
        etcd,
        web,
        trace,
        relay);
  }

  /** Returns a copy with other listen addresses. */
  public StoreConfig at(Endpoint apiListen, Endpoint httpListen) {
    return new StoreConfig(
        cluster,
        node,
        new Api(apiListen, api.maxConnections()),
        raft,
        new Http(httpListen, http.tls(), http.alsoListen()),
        tls,
        storage,
        compaction,
        members,
        auth,
        log,
        etcd,
        web,
        trace,
        relay);
  }

  /** Returns a copy with other sizes of the store's caches. */
  public StoreConfig withCaches(long blockCacheBytes, long rowCacheBytes, long writeBufferBytes) {
    Storage resized =
        new Storage(
            blockCacheBytes,
            rowCacheBytes,
            writeBufferBytes,
            storage.compression(),
            storage.backgroundJobs(),
            storage.flushCommands(),
            storage.flushBytes(),
            storage.flushInterval(),
            storage.scrubInterval(),
            storage.scrubBytesPerSecond(),
            storage.reserveBytes());
    return new StoreConfig(
        cluster,
        node,
        api,
        raft,
        http,
        tls,
        resized,
        compaction,
        members,
        auth,
        log,
        etcd,
        web,
        trace,
        relay);
  }

  /** Returns a copy in which the default disk limits fit a volume of {@code volumeBytes}. */
  public StoreConfig onVolumeOf(long volumeBytes) {
    VolumeShares shares = new VolumeShares(volumeBytes);
    return new StoreConfig(
        cluster,
        node,
        api,
        shares.fit(raft),
        http,
        tls,
        shares.fit(storage, raft),
        shares.fit(compaction),
        members,
        auth,
        log,
        etcd,
        web,
        trace,
        relay);
  }

  private static Endpoint endpoint(Setting<?> key, String address) {
    try {
      return Endpoint.parse(address);
    } catch (BadValue bad) {
      throw new ConfigException(List.of(key.wrong(address, bad)));
    }
  }

  /** Where these settings keep out callers without a credential. */
  public AnonymousCallers anonymous() {
    return new Exposure(cluster, tls, auth, etcd).anonymous(api.listen());
  }

  /** This node's addresses for its peers. */
  public NodeAddress address() {
    if (relay.isOn()) {
      String advertised = relay.advertise().isEmpty() ? api.listen().toString() : relay.advertise();
      return new NodeAddress(node.id(), advertised, advertised);
    }
    return cluster.node(node.id());
  }

  /** When a node rejoins its cluster by itself, as a new incarnation. */
  public enum Rejoin {
    OFF,
    /** After it has lost its data. */
    EMPTY,
    /** Also if its data is damaged. */
    DAMAGED
  }

  /** How many empty founders form a new cluster. */
  public enum Founding {
    /** After 5 s without an answer from the others. */
    MAJORITY,
    ALL
  }

  /**
   * Settings that all nodes share.
   *
   * @param secret the cluster secret; empty if there is none, or if it is in a file
   * @param secretFile the path of the {@link SecretFile}; empty if there is none
   * @param join whether this node waits to be added to a running cluster, if it has no data yet
   * @param kinds a new cluster's initial kind policies, each individually valid; unmodifiable
   * @param auth a new cluster's initial authorization mode; empty: it depends on {@code tls.mode}
   */
  public record Cluster(
      String name,
      String secret,
      String secretFile,
      List<NodeAddress> nodes,
      boolean join,
      SortedMap<String, KindPolicy> kinds,
      String auth,
      Rejoin rejoin,
      Founding founding) {
    public Cluster {
      name = Settings.CLUSTER_NAME.require(name);
      secret = Settings.CLUSTER_SECRET.require(secret);
      secretFile = Settings.CLUSTER_SECRET_FILE.require(secretFile);
      nodes = Settings.CLUSTER_NODES.require(List.copyOf(nodes));
      kinds = Collections.unmodifiableSortedMap(kinds);
      auth = Settings.CLUSTER_AUTH.require(auth);
      rejoin = Settings.CLUSTER_REJOIN.require(rejoin);
      founding = Settings.CLUSTER_FOUNDING.require(founding);
    }

    NodeAddress node(String id) {
      return nodes.stream().filter(node -> node.id().equals(id)).findFirst().orElseThrow();
    }

    @Override
    public String toString() {
      return "Cluster[name=" + name + ", nodes=" + nodes + "]";
    }
  }

  /**
   * This node's settings.
   *
   * @param maxFeatureLevel the highest feature level that it advertises; 0: the highest that it
   *     supports
   * @param leaderPriority a leader hands over to a ready voter with a higher one
   * @param maxHeapBytes the node's share of the heap; 0: see {@link #heapBytes}
   */
  public record Node(
      String id,
      Path dataDir,
      Duration stopTimeout,
      int maxFeatureLevel,
      int leaderPriority,
      long maxHeapBytes) {
    private static final int DEFAULT_HEAP_SHARE = 5;
    private static final long SMALLEST_DEFAULT_HEAP_BYTES = 96L << 20;

    public Node {
      id = Settings.NODE_ID.require(id);
      dataDir = Settings.NODE_DATA_DIR.require(dataDir);
      stopTimeout = Settings.NODE_STOP_TIMEOUT.require(stopTimeout);
      maxFeatureLevel = Settings.NODE_MAX_FEATURE_LEVEL.require(maxFeatureLevel);
      leaderPriority = Settings.NODE_LEADER_PRIORITY.require(leaderPriority);
      maxHeapBytes = Settings.NODE_MAX_HEAP.require(maxHeapBytes);
    }

    /**
     * The heap that the node plans with: {@code node.max-heap}, or else a fifth of this JVM's heap
     * and at least 96 MiB. Never more than the JVM has.
     */
    public long heapBytes() {
      long jvm = Runtime.getRuntime().maxMemory();
      long modest = Math.max(SMALLEST_DEFAULT_HEAP_BYTES, jvm / DEFAULT_HEAP_SHARE);
      return Math.min(jvm, maxHeapBytes == 0 ? modest : maxHeapBytes);
    }

    /** The highest feature level that the node advertises, from 1. */
    public int knownFeatureLevel() {
      return maxFeatureLevel == 0 ? Limits.FEATURE_LEVEL_MAX : maxFeatureLevel;
    }
  }

  /**
   * The API listener, for clients and peers.
   *
   * @param maxConnections the maximum number of client connections; 0: derived from the heap size
   */
  public record Api(Endpoint listen, int maxConnections) {
    public Api {
      maxConnections = Settings.API_MAX_CONNECTIONS.require(maxConnections);
      listen = Settings.API_LISTEN.require(listen);
    }
  }

  /**
   * Raft settings.
   *
   * @param segmentBytes the size of one log segment
   * @param laggardLogBytes how much log is retained for lagging nodes
   * @param checkpointBytesPerSecond the total rate limit for sending snapshots to peers
   * @param minFreeSpaceBytes the free disk space that the node needs to start
   */
  public record Raft(
      Endpoint listen,
      Duration electionTimeoutMin,
      Duration electionTimeoutMax,
      long segmentBytes,
      long laggardLogBytes,
      long checkpointBytesPerSecond,
      long minFreeSpaceBytes) {
    public Raft {
      listen = Settings.RAFT_LISTEN.require(listen);
      electionTimeoutMin = Settings.RAFT_ELECTION_TIMEOUT_MIN.require(electionTimeoutMin);
      electionTimeoutMax = Settings.RAFT_ELECTION_TIMEOUT_MAX.require(electionTimeoutMax);
      segmentBytes = Settings.RAFT_SEGMENT_SIZE.require(segmentBytes);
      laggardLogBytes = Settings.RAFT_KEEP_LOG.require(laggardLogBytes);
      checkpointBytesPerSecond = Settings.RAFT_CHECKPOINT_RATE.require(checkpointBytesPerSecond);
      minFreeSpaceBytes = Settings.RAFT_MIN_FREE_SPACE.require(minFreeSpaceBytes);
    }
  }

  /**
   * Makes the server a relay.
   *
   * @param upstreams API addresses of nodes; empty if the server is a node
   * @param advertise where the nodes reach the relay; empty: its API listener's address
   */
  public record Relay(List<String> upstreams, String advertise) {
    public static final Relay OFF = new Relay(List.of(), "");

    public Relay {
      upstreams = Settings.RELAY_UPSTREAMS.require(List.copyOf(upstreams));
      advertise = Settings.RELAY_ADVERTISE.require(advertise);
    }

    public boolean isOn() {
      return !upstreams.isEmpty();
    }
  }

  /**
   * The listener for metrics and health checks.
   *
   * @param tls whether it uses HTTPS
   * @param alsoListen more addresses, each as a URL
   */
  public record Http(Endpoint listen, boolean tls, List<String> alsoListen) {
    public Http {
      listen = Settings.HTTP_LISTEN.require(listen);
      alsoListen = Settings.HTTP_ALSO_LISTEN.require(List.copyOf(alsoListen));
    }

    /** The addresses of {@link #alsoListen}. */
    public List<Http> otherListeners() {
      return alsoListen.stream()
          .map(url ->
              new Http(
                  endpoint(Settings.HTTP_ALSO_LISTEN, url.replaceFirst(".*//", "")),
                  url.startsWith("https:"),
                  List.of()))
          .toList();
    }
  }

  /**
   * The listener for etcd's protocol. The files are paths; empty if not set.
   *
   * @param listen empty if the listener is off
   * @param advertise this node's client URLs; empty: derived from {@code listen}
   * @param progressInterval between the progress notifications of an idle watch
   * @param tokenTtl how long the token of a login may stay unused
   * @param cert presented instead of the node's certificate
   * @param clientCa the CA certificates for clients that are named by their common name
   * @param maxTxnOps the most compares or operations in one branch of a transaction
   * @param maxRequestBytes the largest size of the keys and values in one request
   * @param alsoListen more addresses like {@code listen}, each {@code host:port}
   * @param name the member name under {@code stele etcd serve}; otherwise empty
   * @param clientCertAuth whether a common name identifies a caller
   * @param plaintext the addresses that are exempt from TLS, each {@code host:port}
   * @param quotaBytes the size of the store from which new data is rejected
   * @param gateway whether etcd's JSON gateway is served
   */
  public record Etcd(
      Optional<Endpoint> listen,
      List<String> advertise,
      Duration progressInterval,
      Duration tokenTtl,
      String cert,
      String key,
      String clientCa,
      int maxTxnOps,
      long maxRequestBytes,
      List<String> alsoListen,
      String name,
      boolean clientCertAuth,
      List<String> plaintext,
      long quotaBytes,
      boolean gateway) {
    /** The listener is off. */
    public static final Etcd OFF =
        new Etcd(
            Optional.empty(),
            List.of(),
            Settings.ETCD_PROGRESS_INTERVAL.defaultValue(),
            Settings.ETCD_TOKEN_TTL.defaultValue(),
            "",
            "",
            "",
            Settings.ETCD_MAX_TXN_OPS.defaultValue(),
            Settings.ETCD_MAX_REQUEST_BYTES.defaultValue(),
            List.of(),
            "",
            true,
            List.of(),
            Settings.ETCD_QUOTA.defaultValue(),
            true);

    public Etcd {
      listen = Settings.ETCD_LISTEN.require(listen);
      advertise = Settings.ETCD_ADVERTISE.require(List.copyOf(advertise));
      progressInterval = Settings.ETCD_PROGRESS_INTERVAL.require(progressInterval);
      tokenTtl = Settings.ETCD_TOKEN_TTL.require(tokenTtl);
      cert = Settings.ETCD_CERT.require(cert);
      key = Settings.ETCD_KEY.require(key);
      clientCa = Settings.ETCD_CLIENT_CA.require(clientCa);
      maxTxnOps = Settings.ETCD_MAX_TXN_OPS.require(maxTxnOps);
      maxRequestBytes = Settings.ETCD_MAX_REQUEST_BYTES.require(maxRequestBytes);
      alsoListen = Settings.ETCD_ALSO_LISTEN.require(List.copyOf(alsoListen));
      name = Settings.ETCD_NAME.require(name);
      plaintext = Settings.ETCD_PLAINTEXT.require(List.copyOf(plaintext));
      quotaBytes = Settings.ETCD_QUOTA.require(quotaBytes);
      var _ = endpoints(alsoListen);
    }

    /** Whether {@code address} is one of {@link #plaintext}. */
    public boolean isPlaintext(Endpoint address) {
      return plaintext.contains(address.toString());
    }

    /** Whether a member has certificates for etcd clients, which then need no {@code tls.mode}. */
    public boolean hasOwnTls() {
      return !name.isEmpty() && !cert.isEmpty();
    }

    /** The addresses of {@link #alsoListen}. */
    public List<Endpoint> otherListeners() {
      return endpoints(alsoListen);
    }

    private static List<Endpoint> endpoints(List<String> addresses) {
      return addresses.stream().map(it -> endpoint(Settings.ETCD_ALSO_LISTEN, it)).toList();
    }
  }

  /**
   * The listener for the JSON API.
   *
   * @param listen empty if the listener is off
   * @param hosts more names that the Host header may have without TLS
   * @param origins of the web pages that may call it
   */
  public record Web(Optional<Endpoint> listen, List<String> hosts, List<String> origins) {
    /** The listener is off. */
    public static final Web OFF = new Web(Optional.empty(), List.of(), List.of());

    public Web {
      listen = Settings.WEB_LISTEN.require(listen);
      hosts = Settings.WEB_HOSTS.require(List.copyOf(hosts));
      origins = Settings.WEB_ORIGINS.require(List.copyOf(origins));
    }
  }

  /**
   * TLS settings. The files are paths; empty if not set.
   *
   * @param cert this node's certificate
   * @param ca the CA certificates for nodes and clients
   * @param clientCa the CA certificates for clients only
   * @param minVersion 1.2 or 1.3, like {@code maxVersion}
   * @param cipherSuites those allowed in TLS 1.2; empty: all that Stele supports
   */
  public record Tls(
      NodeTls.Mode mode,
      String cert,
      String key,
      String ca,
      String clientCa,
      String minVersion,
      String maxVersion,
      List<String> cipherSuites) {
    /** TLS is disabled. */
    public static final Tls OFF =
        new Tls(
            NodeTls.Mode.OFF,
            "",
            "",
            "",
            "",
            Settings.TLS_MIN_VERSION.defaultValue(),
            Settings.TLS_MAX_VERSION.defaultValue(),
            List.of());

    public Tls {
      cert = Settings.TLS_CERT.require(cert);
      key = Settings.TLS_KEY.require(key);
      ca = Settings.TLS_CA.require(ca);
      clientCa = Settings.TLS_CLIENT_CA.require(clientCa);
      minVersion = Settings.TLS_MIN_VERSION.require(minVersion);
      maxVersion = Settings.TLS_MAX_VERSION.require(maxVersion);
      cipherSuites = Settings.TLS_CIPHER_SUITES.require(List.copyOf(cipherSuites));
    }

    /** The accepted versions and cipher suites. */
    public TlsPolicy policy() {
      return new TlsPolicy(
          Stream.of(maxVersion, minVersion).distinct().map("TLSv"::concat).toList(), cipherSuites);
    }

    /** The configured files. Valid only if the mode is not {@code OFF}. */
    public TlsFiles files() {
      return new TlsFiles(
          Path.of(ca),
          Optional.of(Path.of(cert)),
          Optional.of(Path.of(key)),
          clientCa.isEmpty() ? Optional.empty() : Optional.of(Path.of(clientCa)));
    }
  }

  /**
   * Storage settings.
   *
   * @param scrubInterval zero disables scrubbing
   * @param reserveBytes the space to keep free on the disk, also on the Raft log's
   */
  public record Storage(
      long blockCacheBytes,
      long rowCacheBytes,
      long writeBufferBytes,
      Compression compression,
      int backgroundJobs,
      int flushCommands,
      long flushBytes,
      Duration flushInterval,
      Duration scrubInterval,
      long scrubBytesPerSecond,
      long reserveBytes) {
    public Storage {
      blockCacheBytes = Settings.STORAGE_BLOCK_CACHE.require(blockCacheBytes);
      rowCacheBytes = Settings.STORAGE_ROW_CACHE.require(rowCacheBytes);
      writeBufferBytes = Settings.STORAGE_WRITE_BUFFER.require(writeBufferBytes);
      backgroundJobs = Settings.STORAGE_BACKGROUND_JOBS.require(backgroundJobs);
      flushCommands = Settings.STORAGE_FLUSH_COMMANDS.require(flushCommands);
      flushBytes = Settings.STORAGE_FLUSH_BYTES.require(flushBytes);
      flushInterval = Settings.STORAGE_FLUSH_INTERVAL.require(flushInterval);
      scrubInterval = Settings.STORAGE_SCRUB_INTERVAL.require(scrubInterval);
      scrubBytesPerSecond = Settings.STORAGE_SCRUB_RATE.require(scrubBytesPerSecond);
      reserveBytes = Settings.STORAGE_RESERVE.require(reserveBytes);
    }
  }

  /**
   * How much history is kept.
   *
   * @param keepAge zero: no age limit
   * @param keepRevisions 0: no limit on the number of revisions
   * @param keepBytes 0: no size limit
   * @param followEtcd whether the compactions of etcd clients also drop history
   * @param interval how often the age and revision limits are applied, and how much recent history
   *     {@code followEtcd} spares; zero: continuously, and none
   */
  public record Compaction(
      Duration keepAge, int keepRevisions, long keepBytes, boolean followEtcd, Duration interval) {
    public Compaction {
      keepAge = Settings.COMPACTION_KEEP_AGE.require(keepAge);
      keepRevisions = Settings.COMPACTION_KEEP_REVISIONS.require(keepRevisions);
      keepBytes = Settings.COMPACTION_KEEP_SIZE.require(keepBytes);
      interval = Settings.COMPACTION_INTERVAL.require(interval);
    }
  }

  /**
   * Limits on how often members' reports are written.
   *
   * @param reportThresholdPercent the minimum change, relative to the stored capacity
   * @param reportInterval the minimum time between two writes for one member
   * @param reportWritesPerSecond the rate limit for all members together
   */
  public record Members(
      int reportThresholdPercent, Duration reportInterval, int reportWritesPerSecond) {
    public Members {
      reportThresholdPercent =
          Settings.MEMBERS_REPORT_THRESHOLD_PERCENT.require(reportThresholdPercent);
      reportInterval = Settings.MEMBERS_REPORT_INTERVAL.require(reportInterval);
      reportWritesPerSecond =
          Settings.MEMBERS_REPORT_WRITES_PER_SECOND.require(reportWritesPerSecond);
    }
  }

  /**
   * Authorization settings.
   *
   * @param staleAccess how long a node without a leader keeps using its last known permissions
   * @param insecureNetwork whether the node may listen beyond loopback without requiring TLS
   */
  public record Auth(Duration staleAccess, boolean insecureNetwork) {
    public Auth {
      staleAccess = Settings.AUTH_STALE_ACCESS.require(staleAccess);
    }
  }

  /**
   * Tracing. The process applies this setting, not the node.
   *
   * @param endpoint the URL of an OTLP/HTTP collector; empty if tracing is off
   */
  public record Trace(String endpoint) {
    public static final Trace OFF = new Trace("");

    public Trace {
      endpoint = Settings.TRACE_ENDPOINT.require(endpoint);
    }
  }

  /**
   * The node's log lines. The process applies the format and the level, not the node.
   *
   * @param slow requests that take this long are recorded; zero turns that off
   */
  public record Log(LogFormat format, LogLevel level, Duration slow) {
    public Log {
      slow = Settings.LOG_SLOW.require(slow);
    }
  }
}
