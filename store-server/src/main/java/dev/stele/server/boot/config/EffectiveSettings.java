// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/** Turns a configuration back into keys and values, however it was built. */
public final class EffectiveSettings {
  private final Map<String, String> values = new LinkedHashMap<>();

  private EffectiveSettings() {}

  /**
   * The keys in the order of {@link Settings}, with secrets masked. {@code cluster.kinds-file} is
   * left out, because a configuration keeps only that file's contents.
   */
  public static Map<String, String> of(StoreConfig config) {
    EffectiveSettings settings = new EffectiveSettings();
    settings.clusterAndListeners(config);
    settings.storageAndOperation(config);
    return Collections.unmodifiableMap(settings.values);
  }

  private void clusterAndListeners(StoreConfig config) {
    put(Settings.INSECURE_NETWORK, config.auth().insecureNetwork());
    put(Settings.CLUSTER_NAME, config.cluster().name());
    put(Settings.CLUSTER_SECRET, config.cluster().secret());
    put(Settings.CLUSTER_SECRET_FILE, config.cluster().secretFile());
    put(Settings.CLUSTER_NODES, config.cluster().nodes());
    put(Settings.CLUSTER_JOIN, config.cluster().join());
    put(Settings.CLUSTER_FOUNDING, config.cluster().founding());
    put(Settings.CLUSTER_REJOIN, config.cluster().rejoin());
    put(Settings.CLUSTER_AUTH, config.cluster().auth());
    put(Settings.NODE_ID, config.node().id());
    put(Settings.NODE_DATA_DIR, config.node().dataDir());
    put(Settings.NODE_STOP_TIMEOUT, config.node().stopTimeout());
    put(Settings.NODE_MAX_FEATURE_LEVEL, config.node().maxFeatureLevel());
    put(Settings.NODE_LEADER_PRIORITY, config.node().leaderPriority());
    put(Settings.NODE_MAX_HEAP, config.node().maxHeapBytes());
    put(Settings.API_LISTEN, config.api().listen());
    put(Settings.API_MAX_CONNECTIONS, config.api().maxConnections());
    put(Settings.RAFT_LISTEN, config.raft().listen());
    put(Settings.RAFT_ELECTION_TIMEOUT_MIN, config.raft().electionTimeoutMin());
    put(Settings.RAFT_ELECTION_TIMEOUT_MAX, config.raft().electionTimeoutMax());
    put(Settings.RAFT_SEGMENT_SIZE, config.raft().segmentBytes());
    put(Settings.RAFT_KEEP_LOG, config.raft().laggardLogBytes());
    put(Settings.RAFT_CHECKPOINT_RATE, config.raft().checkpointBytesPerSecond());
    put(Settings.RAFT_MIN_FREE_SPACE, config.raft().minFreeSpaceBytes());
    put(Settings.RELAY_UPSTREAMS, config.relay().upstreams());
    put(Settings.RELAY_ADVERTISE, config.relay().advertise());
    put(Settings.HTTP_LISTEN, config.http().listen());
    put(Settings.HTTP_TLS, config.http().tls());
    put(Settings.HTTP_ALSO_LISTEN, config.http().alsoListen());
    put(Settings.ETCD_LISTEN, config.etcd().listen());
    put(Settings.ETCD_ALSO_LISTEN, config.etcd().alsoListen());
    put(Settings.ETCD_PLAINTEXT, config.etcd().plaintext());
    put(Settings.ETCD_NAME, config.etcd().name());
    put(Settings.ETCD_ADVERTISE, config.etcd().advertise());
    put(Settings.ETCD_PROGRESS_INTERVAL, config.etcd().progressInterval());
    put(Settings.ETCD_TOKEN_TTL, config.etcd().tokenTtl());
    put(Settings.ETCD_MAX_TXN_OPS, config.etcd().maxTxnOps());
    put(Settings.ETCD_MAX_REQUEST_BYTES, config.etcd().maxRequestBytes());
    put(Settings.ETCD_QUOTA, config.etcd().quotaBytes());
    put(Settings.ETCD_CERT, config.etcd().cert());
    put(Settings.ETCD_KEY, config.etcd().key());
    put(Settings.ETCD_CLIENT_CA, config.etcd().clientCa());
    put(Settings.ETCD_CLIENT_CERT_AUTH, config.etcd().clientCertAuth());
    put(Settings.ETCD_GATEWAY, config.etcd().gateway());
    put(Settings.WEB_LISTEN, config.web().listen());
    put(Settings.WEB_HOSTS, config.web().hosts());
    put(Settings.WEB_ORIGINS, config.web().origins());
    put(Settings.TLS_MODE, config.tls().mode());
    put(Settings.TLS_CERT, config.tls().cert());
    put(Settings.TLS_KEY, config.tls().key());
    put(Settings.TLS_CA, config.tls().ca());
    put(Settings.TLS_CLIENT_CA, config.tls().clientCa());
    put(Settings.TLS_MIN_VERSION, config.tls().minVersion());
    put(Settings.TLS_MAX_VERSION, config.tls().maxVersion());
    put(Settings.TLS_CIPHER_SUITES, config.tls().cipherSuites());
  }

  private void storageAndOperation(StoreConfig config) {
    put(Settings.STORAGE_BLOCK_CACHE, config.storage().blockCacheBytes());
    put(Settings.STORAGE_ROW_CACHE, config.storage().rowCacheBytes());
    put(Settings.STORAGE_WRITE_BUFFER, config.storage().writeBufferBytes());
    put(Settings.STORAGE_COMPRESSION, config.storage().compression());
    put(Settings.STORAGE_BACKGROUND_JOBS, config.storage().backgroundJobs());
    put(Settings.STORAGE_FLUSH_COMMANDS, config.storage().flushCommands());
    put(Settings.STORAGE_FLUSH_BYTES, config.storage().flushBytes());
    put(Settings.STORAGE_FLUSH_INTERVAL, config.storage().flushInterval());
    put(Settings.STORAGE_SCRUB_INTERVAL, config.storage().scrubInterval());
    put(Settings.STORAGE_SCRUB_RATE, config.storage().scrubBytesPerSecond());
    put(Settings.STORAGE_RESERVE, config.storage().reserveBytes());
    put(Settings.COMPACTION_KEEP_AGE, config.compaction().keepAge());
    put(Settings.COMPACTION_KEEP_REVISIONS, config.compaction().keepRevisions());
    put(Settings.COMPACTION_KEEP_SIZE, config.compaction().keepBytes());
    put(Settings.COMPACTION_INTERVAL, config.compaction().interval());
    put(Settings.COMPACTION_FOLLOW_ETCD, config.compaction().followEtcd());
    put(Settings.MEMBERS_REPORT_THRESHOLD_PERCENT, config.members().reportThresholdPercent());
    put(Settings.MEMBERS_REPORT_INTERVAL, config.members().reportInterval());
    put(Settings.MEMBERS_REPORT_WRITES_PER_SECOND, config.members().reportWritesPerSecond());
    put(Settings.AUTH_STALE_ACCESS, config.auth().staleAccess());
    put(Settings.LOG_FORMAT, config.log().format());
    put(Settings.LOG_LEVEL, config.log().level());
    put(Settings.LOG_SLOW, config.log().slow());
    put(Settings.TRACE_ENDPOINT, config.trace().endpoint());
  }

  private <T> void put(Setting<T> setting, T value) {
    values.put(setting.name(), setting.show(value));
  }
}
