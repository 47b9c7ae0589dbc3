// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static dev.stele.server.boot.config.Setting.ValueTypes.choice;
import static dev.stele.server.boot.config.Setting.ValueTypes.duration;
import static dev.stele.server.boot.config.Setting.ValueTypes.flag;
import static dev.stele.server.boot.config.Setting.ValueTypes.listener;
import static dev.stele.server.boot.config.Setting.ValueTypes.number;
import static dev.stele.server.boot.config.Setting.ValueTypes.path;
import static dev.stele.server.boot.config.Setting.ValueTypes.size;
import static dev.stele.server.boot.config.Setting.ValueTypes.text;

import dev.stele.server.admission.MemberReports.ReportSettings;
import dev.stele.server.boot.config.Setting.NodesType;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.model.Limits;
import dev.stele.server.integrity.IntegrityMonitor.Scrubber.ScrubSettings;
import dev.stele.server.maintenance.AutoCompactor.CompactionPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.StorageSettings.Compression;
import dev.stele.server.wire.call.ApiSettings.RequestLimits;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The table of keys. A key is {@code section.key}; its order here is its order everywhere.
 *
 * <p>Bounds that decide outcomes are no settings: every replica must have the same ({@link
 * dev.stele.server.core.model.Limits}).
 */
public final class Settings {
  private static final long KIB = 1L << 10;
  private static final long MIB = 1L << 20;
  private static final long GIB = 1L << 30;

  private static final StorageSettings STORAGE = StorageSettings.defaults();
  private static final ScrubSettings SCRUBS = ScrubSettings.standard();
  private static final CompactionPolicy COMPACTION = CompactionPolicy.standard();
  private static final ReportSettings REPORTS = ReportSettings.standard();

  static final Setting<String> CLUSTER_NAME =
      new Setting<>(
          "cluster.name",
          text("[a-z][a-z0-9-]{0,62}", "1 to 63 of a-z, 0-9 and -, a letter first"),
          "stele",
          "The cluster's name. A node refuses the data and the calls of other clusters. The"
              + " name never changes.");

  static final Setting<String> CLUSTER_SECRET =
      new Setting<>(
              "cluster.secret",
              text(
                  "|[!-~]{16,256}",
                  "16 to 256 printable ASCII characters without spaces, or empty"),
              "",
              "Nodes prove with it that they belong together: it is the same at all of them. It"
                  + " is needed with more than one node, and by listeners that are not on loopback."
                  + " Better set it by its environment variable than in a file.")
          .asSecret();

  static final Setting<String> CLUSTER_SECRET_FILE =
      new Setting<>(
          "cluster.secret-file",
          file(),
          "",
          "A file with the secret, in the place of cluster.secret. It may have several, one a line:"
              + " the node uses the first one and accepts all. It is read again when it changes, so"
              + " the secret can be replaced while the cluster runs. A relative path starts at this"
              + " file's folder.");

  static final Setting<List<NodeAddress>> CLUSTER_NODES =
      new Setting<>(
          "cluster.nodes",
          new NodesType(),
          List.of(new NodeAddress("n0", "127.0.0.1:7400", "127.0.0.1:7401")),
          "The nodes that form the cluster, the same list at all of them. Each has an id,"
              + " the address of its API for clients and the other nodes, and the address of its"
              + " Raft port for the other nodes. In a variable or after --set:"
              + " id=api/raft,id=api/raft.");

  static final Setting<Boolean> CLUSTER_JOIN =
      new Setting<>(
          "cluster.join",
          flag(),
          false,
          "A node without data waits until `stele cluster add` adds it to a running cluster.");

  static final Setting<String> CLUSTER_KINDS_FILE =
      new Setting<>(
          "cluster.kinds-file",
          file(),
          "",
          "Policies of kinds that a new cluster begins with, as in kinds.yaml beside this file. A"
              + " relative path starts at this file's folder. Read at each start, and used only"
              + " when the cluster is formed: from then on `stele kind set` changes policies.");

  static final Setting<String> CLUSTER_AUTH =
      new Setting<>(
          "cluster.auth",
          text("|open|observe|enforce", "open, observe or enforce, or empty"),
          "",
          "What a new cluster does with calls that no permission allows. open or empty: it serves"
              + " them. observe: it serves and counts them. enforce: it refuses them. Used only"
              + " when the cluster is formed: from then on `stele auth mode` changes it.");

  static final Setting<String> NODE_ID =
      new Setting<>(
          "node.id",
          text(NodesType.NODE_ID, "1 to 63 of a-z, 0-9 and -, no - first"),
          "n0",
          "Which of cluster.nodes this one is. A node that lost its data needs a new id.");

  static final Setting<Path> NODE_DATA_DIR =
      new Setting<>(
          "node.data-dir",
          path(),
          Path.of("data"),
          "The folder with all of the node's data. It must be on a local disk, and each node"
              + " needs its own.");

  static final Setting<Duration> NODE_STOP_TIMEOUT =
      new Setting<>(
          "node.stop-timeout",
          duration(Duration.ZERO, Duration.ofMinutes(10)),
          Duration.ofSeconds(10),
          "How long a graceful stop may wait for calls under way and for another leader.");

  static final Setting<Integer> NODE_MAX_FEATURE_LEVEL =
      new Setting<>(
          "node.max-feature-level",
          number(0, Limits.FEATURE_LEVEL_MAX),
          0,
          "Makes the node behave as one of an older release, which knows feature levels only"
              + " up to this one: to rehearse a rolling upgrade. 0: all that it knows.");

  static final Setting<Endpoint> API_LISTEN =
      new Setting<>(
          "api.listen",
          listener(true),
          new Endpoint("127.0.0.1", 7400),
          "Where clients and the other nodes are served (gRPC). Whoever reaches it may do"
              + " everything, unless permissions are enforced: see docs/operations/security.md.");

  static final Setting<Integer> API_MAX_CONNECTIONS =
      new Setting<>(
          "api.max-connections",
          number(0, RequestLimits.CONNECTIONS_MAX),
          0,
          "The most connections of clients. The other nodes' connections don't count. 0: one"
              + " for each 64 KiB of heap, at least 1024.");

  static final Setting<Endpoint> RAFT_LISTEN =
      new Setting<>(
          "raft.listen",
          listener(false),
          new Endpoint("127.0.0.1", 7401),
          "Where the other nodes' Raft messages arrive.");

  static final Setting<Boolean> RAFT_ALLOW_UNAUTHENTICATED_NETWORK =
      new Setting<>(
          "raft.allow-unauthenticated-network",
          flag(),
          false,
          "Raft connections prove that they know cluster.secret, but what follows is neither signed"
              + " nor encrypted without tls.mode: require: whoever sits between the nodes can"
              + " rewrite the store. If raft.listen is not on loopback, this must then be true, to"
              + " show that you know.");

  static final Setting<Duration> RAFT_ELECTION_TIMEOUT_MIN =
      new Setting<>(
          "raft.election-timeout-min",
          duration(Duration.ofMillis(50), Duration.ofSeconds(30)),
          Duration.ofMillis(300),
          "A follower that hears nothing from a leader calls an election after a random time"
              + " between this and the next setting. It should be longer than any pause of the"
              + " disk or the garbage collector.");

  static final Setting<Duration> RAFT_ELECTION_TIMEOUT_MAX =
      new Setting<>(
          "raft.election-timeout-max",
          duration(Duration.ofMillis(100), Duration.ofSeconds(60)),
          Duration.ofMillis(600),
          "The upper end of that random time. A follower may take twice as long to notice the"
              + " silence. A leader that has had no majority for this long steps down.");

  static final Setting<Long> RAFT_SEGMENT_SIZE =
      new Setting<>(
          "raft.segment-size",
          size(MIB, GIB),
          8 * MIB,
          "The size of one file of the log. A file is removed as a whole, once the store has"
              + " all of its entries on the disk.");

  static final Setting<Long> RAFT_KEEP_LOG =
      new Setting<>(
          "raft.keep-log",
          size(0, 1024 * GIB),
          256 * MIB,
          "How much of the log is kept for nodes that are down or behind. A node that needs more"
              + " when it returns copies the whole state of another node, which takes longer.");

  static final Setting<Long> RAFT_CHECKPOINT_RATE =
      new Setting<>(
          "raft.checkpoint-rate",
          size(MIB, 4 * GIB),
          64 * MIB,
          "The most that this node sends in a second to nodes that copy its state, all of"
              + " them together.");

  static final Setting<Long> RAFT_MIN_FREE_SPACE =
      new Setting<>(
          "raft.min-free-space",
          size(0, 1024 * GIB),
          GIB,
          "With less free space on the disk the node does not start.");

  static final Setting<Endpoint> HTTP_LISTEN =
      new Setting<>(
          "http.listen",
          listener(true),
          new Endpoint("127.0.0.1", 7402),
          "Where /metrics, /livez, /readyz and /version are served, to anybody.");

  static final Setting<Boolean> HTTP_TLS =
      new Setting<>(
          "http.tls",
          flag(),
          false,
          "Serves these pages over HTTPS only, with the certificate of the section tls.");

  static final Setting<NodeTls.Mode> TLS_MODE =
      new Setting<>(
          "tls.mode",
          choice(NodeTls.Mode.class),
          NodeTls.Mode.OFF,
          "Whether connections of clients and between nodes are encrypted. off: none. allow: those"
              + " of callers who can, on the way to require. require: all.");

  static final Setting<String> TLS_CERT =
      new Setting<>(
          "tls.cert",
          file(),
          "",
          "This node's certificate (PEM), followed by those between it and its authority. Its only"
              + " URI is spiffe://CLUSTER/node/ID. This file and the next ones are read again when"
              + " they change; a relative path starts at this file's folder.");

  static final Setting<String> TLS_KEY =
      new Setting<>("tls.key", file(), "", "The certificate's private key (PEM, PKCS #8).");

  static final Setting<String> TLS_CA =
      new Setting<>(
          "tls.ca",
          file(),
          "",
          "Certificates of the authorities that make certificates for nodes and clients.");

  static final Setting<String> TLS_CLIENT_CA =
      new Setting<>(
          "tls.client-ca",
          file(),
          "",
          "Certificates of further authorities, whose certificates name clients and never nodes.");

  static final Setting<Long> STORAGE_BLOCK_CACHE =
      new Setting<>(
          "storage.block-cache",
          size(MIB, 64 * GIB),
          STORAGE.blockCacheBytes(),
          "Memory for blocks read from disk, outside the Java heap.");

  static final Setting<Long> STORAGE_ROW_CACHE =
      new Setting<>(
          "storage.row-cache",
          size(0, GIB),
          STORAGE.rowCacheBytes(),
          "Heap for a cache of facts that are written often.");

  static final Setting<Long> STORAGE_WRITE_BUFFER =
      new Setting<>(
          "storage.write-buffer",
          size(6 * MIB, 4 * GIB),
          STORAGE.writeBufferBytes(),
          "The most memory, outside the Java heap, for data that are not on the disk yet."
              + " When it is full, writes wait for the disk.");

  static final Setting<Compression> STORAGE_COMPRESSION =
      new Setting<>(
          "storage.compression",
          choice(Compression.class),
          STORAGE.compression(),
          "How blocks on the disk are compressed.");

  static final Setting<Integer> STORAGE_BACKGROUND_JOBS =
      new Setting<>(
          "storage.background-jobs",
          number(2, 16),
          STORAGE.backgroundJobs(),
          "Threads that write and compact files in the background.");

  static final Setting<Integer> STORAGE_FLUSH_COMMANDS =
      new Setting<>(
          "storage.flush-commands",
          number(1, 10_000_000),
          STORAGE.flushCommands(),
          "The store is flushed to the disk after this many changes. This and the next two"
              + " settings limit what a start after a crash has to replay.");

  static final Setting<Long> STORAGE_FLUSH_BYTES =
      new Setting<>(
          "storage.flush-bytes",
          size(64 * KIB, 4 * GIB),
          STORAGE.flushBytes(),
          "The store is also flushed after this many bytes of facts.");

  static final Setting<Duration> STORAGE_FLUSH_INTERVAL =
      new Setting<>(
          "storage.flush-interval",
          duration(Duration.ofMillis(100), Duration.ofHours(1)),
          Duration.ofMillis(STORAGE.flushIntervalMillis()),
          "The store is also flushed this long after the first change that is not on the"
              + " disk.");

  static final Setting<Duration> STORAGE_SCRUB_INTERVAL =
      new Setting<>(
          "storage.scrub-interval",
          duration(Duration.ZERO, ScrubSettings.INTERVAL_MAX),
          SCRUBS.interval(),
          "How often all files of the store are read again, to find damage before the data"
              + " are needed. The first time is 5 minutes after the start. 0s: never.");

  static final Setting<Long> STORAGE_SCRUB_RATE =
      new Setting<>(
          "storage.scrub-rate",
          size(64 * KIB, 16 * GIB),
          SCRUBS.bytesPerSecond(),
          "How many bytes this reads in a second, on average. A single file is read in one"
              + " go.");

  static final Setting<Long> STORAGE_RESERVE =
      new Setting<>(
          "storage.reserve",
          size(0, 1024 * GIB),
          2 * GIB,
          "Space that is kept free on the disk. With less, the node raises the alarm"
              + " DISK_LOW, and new data are refused, while deletes, leases and reads go on. It"
              + " should be more than raft.min-free-space: otherwise a node that ends then does"
              + " not start again. 0B: the disk may run full, which ends the node.");

  static final Setting<Duration> COMPACTION_KEEP_AGE =
      new Setting<>(
          "compaction.keep-age",
          duration(Duration.ZERO, CompactionPolicy.AGE_MAX),
          COMPACTION.keepAge(),
          "How far back history can be read and watched. Older history is removed. A node"
              + " counts from its own start. 0s: no history is removed because of its age.");

  static final Setting<Integer> COMPACTION_KEEP_REVISIONS =
      new Setting<>(
          "compaction.keep-revisions",
          number(0, 999_999_999),
          (int) COMPACTION.keepRevisions(),
          "How many revisions of history are kept. Older ones are removed, however young"
              + " they are. 0: no history is removed because of its length.");

  static final Setting<Long> COMPACTION_KEEP_SIZE =
      new Setting<>(
          "compaction.keep-size",
          size(0, 1024 * GIB),
          COMPACTION.keepBytes(),
          "The most disk space for readable history. Beyond it, the oldest revisions are"
              + " compacted. 0B: no size limit. Has no effect if keep-age and keep-revisions are"
              + " both 0, which turns automatic compaction off.");

  static final Setting<Integer> MEMBERS_REPORT_THRESHOLD_PERCENT =
      new Setting<>(
          "members.report-threshold-percent",
          number(0, ReportSettings.THRESHOLD_MAX_PERCENT),
          REPORTS.thresholdPercent(),
          "The capacity that a member reports is written only if it differs by more than"
              + " this from what was written last. Health and labels are always written.");

  static final Setting<Duration> MEMBERS_REPORT_INTERVAL =
      new Setting<>(
          "members.report-interval",
          duration(Duration.ZERO, ReportSettings.INTERVAL_MAX),
          REPORTS.interval(),
          "The shortest time between two writes of what one member reports. 0s: every change"
              + " is written.");

  static final Setting<Integer> MEMBERS_REPORT_WRITES_PER_SECOND =
      new Setting<>(
          "members.report-writes-per-second",
          number(1, Limits.BUDGET_MAX_WRITES),
          REPORTS.writesPerSecond(),
          "How many reports of all members together are written in a second, on average, and"
              + " also how many at once. Changes of health go first: a quarter of what may be"
              + " written at once is for them alone.");

  static final Setting<Duration> AUTH_STALE_ACCESS =
      new Setting<>(
          "auth.stale-access",
          duration(Duration.ofSeconds(1), Duration.ofDays(366)),
          Duration.ofMinutes(10),
          "How long a node without a leader goes by the permissions that it knows. After that, it"
              + " serves only callers that may change the cluster.");

  static final Setting<LogFormat> LOG_FORMAT =
      new Setting<>(
          "log.format",
          choice(LogFormat.class),
          LogFormat.TEXT,
          "How log lines are written: text with key=value, or JSON.");

  static final Setting<LogLevel> LOG_LEVEL =
      new Setting<>(
          "log.level",
          choice(LogLevel.class),
          LogLevel.INFO,
          "The least severe messages that are logged.");

  /** What a section is about. */
  static final Map<String, String> SECTIONS =
      Map.ofEntries(
          Map.entry("cluster", "These settings are the same at every node."),
          Map.entry("node", "This node."),
          Map.entry("api", "The listener for clients and the other nodes' calls."),
          Map.entry("raft", "Consensus between the nodes."),
          Map.entry("http", "The listener for metrics and health."),
          Map.entry(
              "tls",
              "Encryption, and the certificates by which nodes and clients know each other."),
          Map.entry("storage", "The store on disk."),
          Map.entry(
              "compaction",
              "How much history is kept, beside the current facts. The leader's settings count."),
          Map.entry(
              "members",
              "How often it is written what members report of themselves. The leader's settings"
                  + " count."),
          Map.entry("auth", "How this node goes by permissions."),
          Map.entry("log", "The log lines of the node."));

  private static final List<Setting<?>> ALL =
      List.of(
          CLUSTER_NAME,
          CLUSTER_SECRET,
          CLUSTER_SECRET_FILE,
          CLUSTER_NODES,
          CLUSTER_JOIN,
          CLUSTER_KINDS_FILE,
          CLUSTER_AUTH,
          NODE_ID,
          NODE_DATA_DIR,
          NODE_STOP_TIMEOUT,
          NODE_MAX_FEATURE_LEVEL,
          API_LISTEN,
          API_MAX_CONNECTIONS,
          RAFT_LISTEN,
          RAFT_ALLOW_UNAUTHENTICATED_NETWORK,
          RAFT_ELECTION_TIMEOUT_MIN,
          RAFT_ELECTION_TIMEOUT_MAX,
          RAFT_SEGMENT_SIZE,
          RAFT_KEEP_LOG,
          RAFT_CHECKPOINT_RATE,
          RAFT_MIN_FREE_SPACE,
          HTTP_LISTEN,
          HTTP_TLS,
          TLS_MODE,
          TLS_CERT,
          TLS_KEY,
          TLS_CA,
          TLS_CLIENT_CA,
          STORAGE_BLOCK_CACHE,
          STORAGE_ROW_CACHE,
          STORAGE_WRITE_BUFFER,
          STORAGE_COMPRESSION,
          STORAGE_BACKGROUND_JOBS,
          STORAGE_FLUSH_COMMANDS,
          STORAGE_FLUSH_BYTES,
          STORAGE_FLUSH_INTERVAL,
          STORAGE_SCRUB_INTERVAL,
          STORAGE_SCRUB_RATE,
          STORAGE_RESERVE,
          COMPACTION_KEEP_AGE,
          COMPACTION_KEEP_REVISIONS,
          COMPACTION_KEEP_SIZE,
          MEMBERS_REPORT_THRESHOLD_PERCENT,
          MEMBERS_REPORT_INTERVAL,
          MEMBERS_REPORT_WRITES_PER_SECOND,
          AUTH_STALE_ACCESS,
          LOG_FORMAT,
          LOG_LEVEL);

  private Settings() {}

  private static Setting.ValueType<String> file() {
    return text("[^\0]*", "the path of a file, or empty");
  }

  /** Every key, in the order in which they are shown. */
  public static List<Setting<?>> all() {
    return ALL;
  }

  static Stream<String> names() {
    return ALL.stream().map(Setting::name);
  }
}
