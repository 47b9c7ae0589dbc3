// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import dev.stele.server.common.NodeTls;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.model.Limits;
import dev.stele.server.maintenance.CompactionPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.storage.StorageSettings.Compression;
import dev.stele.tls.TlsFiles;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;

/**
 * The configuration of one node. Every instance is valid, however it was made: the constructors
 * throw {@link ConfigException} for a value out of range, and for values that don't go together.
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
    Log log) {
  public StoreConfig {
    List<ConfigProblem> problems = ConfigRules.broken(cluster, node, api, raft, http, tls);
    if (!problems.isEmpty()) {
      throw new ConfigException(problems);
    }
  }

  /** Without TLS, and with the usual settings for permissions. */
  public StoreConfig(
      Cluster cluster,
      Node node,
      Api api,
      Raft raft,
      Http http,
      Storage storage,
      Compaction compaction,
      Members members,
      Log log) {
    this(cluster, node, api, raft, http, Tls.OFF, storage, compaction, members, Auth.USUAL, log);
  }

  /** For programs that embed a node. */
  public static ConfigBuilder builder() {
    return new ConfigBuilder();
  }

  /** One node by itself, on loopback. */
  public static StoreConfig defaults() {
    return of(Map.of());
  }

  /**
   * The defaults with some keys set, as {@code --set} does.
   *
   * @param settings texts by the names of {@link Settings}
   * @throws ConfigException with everything that is wrong
   */
  public static StoreConfig of(Map<String, String> settings) {
    List<String> overrides =
        settings.entrySet().stream().map(set -> set.getKey() + "=" + set.getValue()).toList();
    return ConfigLoader.load(ConfigSources.none().withOverrides(overrides)).config();
  }

  /** The same with other listeners. */
  public StoreConfig at(Endpoint apiListen, Endpoint httpListen) {
    return new StoreConfig(
        cluster,
        node,
        new Api(apiListen, api.maxConnections()),
        raft,
        new Http(httpListen, http.tls()),
        tls,
        storage,
        compaction,
        members,
        auth,
        log);
  }

  /** Where the others reach this node. */
  public NodeAddress address() {
    return cluster.node(node.id());
  }

  /**
   * What all nodes agree on.
   *
   * @param secret empty when there is none, or a file has it
   * @param secretFile path of the {@link SecretFile}; empty when there is none
   * @param join whether this node waits to be added to a running cluster, if it has no data yet
   * @param kinds policies of kinds that a new cluster begins with, each good by itself;
   *     unmodifiable
   * @param auth the mode of permissions that a new cluster begins with; empty: {@code open}
   */
  public record Cluster(
      String name,
      String secret,
      String secretFile,
      List<NodeAddress> nodes,
      boolean join,
      SortedMap<String, KindPolicy> kinds,
      String auth) {
    public Cluster {
      name = Settings.CLUSTER_NAME.require(name);
      secret = Settings.CLUSTER_SECRET.require(secret);
      secretFile = Settings.CLUSTER_SECRET_FILE.require(secretFile);
      nodes = Settings.CLUSTER_NODES.require(List.copyOf(nodes));
      kinds = Collections.unmodifiableSortedMap(kinds);
      auth = Settings.CLUSTER_AUTH.require(auth);
    }

    /** Without a file of secrets, and without permissions in a new cluster. */
    public Cluster(
        String name,
        String secret,
        List<NodeAddress> nodes,
        boolean join,
        SortedMap<String, KindPolicy> kinds) {
      this(name, secret, "", nodes, join, kinds, "");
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
   * This node.
   *
   * @param maxFeatureLevel the highest whose rules it says that it knows; 0: all that it does
   */
  public record Node(String id, Path dataDir, Duration stopTimeout, int maxFeatureLevel) {
    public Node {
      id = Settings.NODE_ID.require(id);
      dataDir = Settings.NODE_DATA_DIR.require(dataDir);
      stopTimeout = Settings.NODE_STOP_TIMEOUT.require(stopTimeout);
      maxFeatureLevel = Settings.NODE_MAX_FEATURE_LEVEL.require(maxFeatureLevel);
    }

    /** The highest feature level whose rules it knows, from 1. */
    public int knownFeatureLevel() {
      return maxFeatureLevel == 0 ? Limits.FEATURE_LEVEL_MAX : maxFeatureLevel;
    }
  }

  /**
   * The listener for clients and for the other nodes' calls.
   *
   * @param maxConnections of clients; 0: as many as the heap bears
   */
  public record Api(Endpoint listen, int maxConnections) {
    public Api {
      maxConnections = Settings.API_MAX_CONNECTIONS.require(maxConnections);
      listen = Settings.API_LISTEN.require(listen);
    }
  }

  /**
   * Consensus.
   *
   * @param segmentBytes of one file of the log
   * @param laggardLogBytes of the log that are kept for nodes that are behind
   * @param checkpointBytesPerSecond that nodes which copy this one's state get together
   * @param minFreeSpaceBytes that the disk must have for the node to start
   */
  public record Raft(
      Endpoint listen,
      boolean allowUnauthenticatedNetwork,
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
   * The listener for metrics and health.
   *
   * @param tls whether it speaks HTTPS
   */
  public record Http(Endpoint listen, boolean tls) {
    public Http {
      listen = Settings.HTTP_LISTEN.require(listen);
    }

    /** Without TLS. */
    public Http(Endpoint listen) {
      this(listen, false);
    }
  }

  /**
   * Encryption. The files are paths; empty when there is none.
   *
   * @param cert of this node
   * @param ca makes certificates for nodes and clients
   * @param clientCa makes certificates for clients only
   */
  public record Tls(NodeTls.Mode mode, String cert, String key, String ca, String clientCa) {
    /** Nothing is encrypted. */
    public static final Tls OFF = new Tls(NodeTls.Mode.OFF, "", "", "", "");

    public Tls {
      cert = Settings.TLS_CERT.require(cert);
      key = Settings.TLS_KEY.require(key);
      ca = Settings.TLS_CA.require(ca);
      clientCa = Settings.TLS_CLIENT_CA.require(clientCa);
    }

    /** The files that are there; only while the mode is not {@code OFF}. */
    public TlsFiles files() {
      return new TlsFiles(
          Path.of(ca),
          Optional.of(Path.of(cert)),
          Optional.of(Path.of(key)),
          clientCa.isEmpty() ? Optional.empty() : Optional.of(Path.of(clientCa)));
    }
  }

  /**
   * The store on disk.
   *
   * @param scrubInterval zero: the files of the store are not checked
   * @param reserveBytes kept free on the disk, the Raft log's too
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
   * @param keepAge zero: age is no reason to give any up
   * @param keepRevisions 0: their number is none
   * @param keepBytes 0: no size limit
   */
  public record Compaction(Duration keepAge, int keepRevisions, long keepBytes) {
    public Compaction {
      keepAge = Settings.COMPACTION_KEEP_AGE.require(keepAge);
      keepRevisions = Settings.COMPACTION_KEEP_REVISIONS.require(keepRevisions);
      keepBytes = Settings.COMPACTION_KEEP_SIZE.require(keepBytes);
    }

    /** With the default size limit. */
    public Compaction(Duration keepAge, int keepRevisions) {
      this(keepAge, keepRevisions, CompactionPolicy.standard().keepBytes());
    }
  }

  /**
   * What members say of themselves, and how often it is written.
   *
   * @param reportThresholdPercent of a written capacity
   * @param reportInterval between two writes of one member
   * @param reportWritesPerSecond of all members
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
   * Permissions.
   *
   * @param staleAccess how long a node without a leader goes by the permissions that it knows
   */
  public record Auth(Duration staleAccess) {
    static final Auth USUAL = new Auth(Settings.AUTH_STALE_ACCESS.defaultValue());

    public Auth {
      staleAccess = Settings.AUTH_STALE_ACCESS.require(staleAccess);
    }
  }

  /** The node's log lines. The process applies these settings, not the node. */
  public record Log(LogFormat format, LogLevel level) {}
}
