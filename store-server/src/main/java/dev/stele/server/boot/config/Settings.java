// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static dev.stele.server.boot.config.Setting.ValueTypes.DIRECTORY;
import static dev.stele.server.boot.config.Setting.ValueTypes.FILE;
import static dev.stele.server.boot.config.Setting.ValueTypes.choice;
import static dev.stele.server.boot.config.Setting.ValueTypes.duration;
import static dev.stele.server.boot.config.Setting.ValueTypes.flag;
import static dev.stele.server.boot.config.Setting.ValueTypes.list;
import static dev.stele.server.boot.config.Setting.ValueTypes.listener;
import static dev.stele.server.boot.config.Setting.ValueTypes.number;
import static dev.stele.server.boot.config.Setting.ValueTypes.optionalListener;
import static dev.stele.server.boot.config.Setting.ValueTypes.size;
import static dev.stele.server.boot.config.Setting.ValueTypes.sizeOrZero;
import static dev.stele.server.boot.config.Setting.ValueTypes.text;
import static dev.stele.server.boot.config.Setting.ValueTypes.word;

import dev.stele.server.admission.ReportSettings;
import dev.stele.server.boot.config.Setting.NodesType;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.Limits;
import dev.stele.server.integrity.Scrubber.ScrubSettings;
import dev.stele.server.maintenance.CompactionPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.StorageSettings.Compression;
import dev.stele.server.transport.ApiSettings;
import dev.stele.tls.TlsPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The table of keys. All but one are {@code section.key}; the order here is used everywhere.
 *
 * <p>Limits that affect the outcome of commands are not settings: they must be identical on every
 * replica ({@link dev.stele.server.core.model.Limits}).
 */
public final class Settings {
  private static final long KIB = 1L << 10;
  private static final long MIB = 1L << 20;
  private static final long GIB = 1L << 30;

  static final long MIN_HEAP = 32 * MIB;
  static final long MAX_HEAP = 1024 * GIB;

  private static final String HOST = "([0-9A-Za-z._-]+|\\[[0-9A-Fa-f:.]+])";
  private static final String PORT =
      ":([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
  private static final String URL = "https?://" + HOST + "(:[0-9]{1,5})?";

  private static final StorageSettings STORAGE = StorageSettings.defaults();
  private static final ScrubSettings SCRUBS = ScrubSettings.standard();
  private static final CompactionPolicy COMPACTION = CompactionPolicy.standard();
  private static final ReportSettings REPORTS = ReportSettings.standard();

  static final Setting<Boolean> INSECURE_NETWORK =
      new Setting<>(
          "insecure-network",
          flag(),
          false,
          "Lets the node listen beyond loopback although tls.mode is not require. Anyone who"
              + " reaches the node, or its traffic, can then read and change everything. See"
              + " docs/operations/security.md.");

  static final Setting<String> CLUSTER_NAME =
      new Setting<>(
          "cluster.name",
          text(
              "[a-z][a-z0-9-]{0,62}",
              "1 to 63 characters of a-z, 0-9 and -, starting with a letter"),
          "stele",
          "The cluster's name, which cannot change. A node rejects data and peers from"
              + " other clusters.");

  static final Setting<String> CLUSTER_SECRET =
      new Setting<>(
              "cluster.secret",
              text(
                  "|[!-~]{16,256}",
                  "16 to 256 printable ASCII characters without spaces, or empty"),
              "",
              "The shared secret that authenticates nodes to each other. Required with more"
                  + " than one node. Prefer the environment variable or cluster.secret-file to this key.")
          .asSecret();

  static final Setting<String> CLUSTER_SECRET_FILE =
      new Setting<>(
          "cluster.secret-file",
          FILE,
          "",
          "A file to use instead of cluster.secret, with one secret per line. The node uses"
              + " the first and accepts all. The file is reloaded when it changes, so the secret"
              + " can be rotated online. A relative path starts at the configuration file's"
              + " directory.");

  static final Setting<List<NodeAddress>> CLUSTER_NODES =
      new Setting<>(
          "cluster.nodes",
          new NodesType(),
          List.of(new NodeAddress("n0", "127.0.0.1:7400", "127.0.0.1:7401")),
          "The initial members of the cluster; use the same list on every node. Each has an"
              + " id, an API address and a Raft address. In a variable or with --set:"
              + " id=api/raft,id=api/raft.");

  static final Setting<Boolean> CLUSTER_JOIN =
      new Setting<>(
          "cluster.join",
          flag(),
          false,
          "If true, a node without data never forms a cluster. It waits for `stele cluster add`,"
              + " or rejoins if it is a member already.");

  static final Setting<StoreConfig.Founding> CLUSTER_FOUNDING =
      new Setting<>(
          "cluster.founding",
          choice(StoreConfig.Founding.class),
          StoreConfig.Founding.ALL,
          "How many of cluster.nodes must be running and empty to form a new cluster. A majority"
              + " waits only 5 s for the others, which may have an older cluster's data. So majority"
              + " is meant for one start, and is ignored in a configuration file.");

  static final Setting<StoreConfig.Rejoin> CLUSTER_REJOIN =
      new Setting<>(
          "cluster.rejoin",
          choice(StoreConfig.Rejoin.class),
          StoreConfig.Rejoin.EMPTY,
          "When this node rejoins its cluster by itself, from feature level 6. With empty: after it"
              + " has lost its data. With damaged: also if its data is damaged, which it sets aside.");

  static final Setting<String> CLUSTER_KINDS_FILE =
      new Setting<>(
          "cluster.kinds-file",
          FILE,
          "",
          "A file of initial kind policies, such as kinds.yaml. It is validated at every"
              + " start, but applied only when the cluster forms; afterwards use `stele kind"
              + " set`. A relative path starts at the configuration file's directory.");

  static final Setting<String> CLUSTER_AUTH =
      new Setting<>(
          "cluster.auth",
          word("|open|observe|enforce", "open, observe or enforce, or empty"),
          "",
          "The weakest authorization mode, for requests that no role allows: open serves them,"
              + " observe serves and counts them, and enforce rejects them. The node raises the"
              + " cluster's mode to this one, also after a restore, and `stele auth mode` cannot"
              + " go below it. Empty: no such limit, and a new cluster starts in enforce with tls.mode"
              + " require, otherwise in open.");

  static final Setting<String> NODE_ID =
      new Setting<>(
          "node.id",
          text(NodesType.NODE_ID, "1 to 63 characters of a-z, 0-9 and -, not starting with -"),
          "n0",
          "This node's id in cluster.nodes.");

  static final Setting<Path> NODE_DATA_DIR =
      new Setting<>(
          "node.data-dir",
          DIRECTORY,
          DataLocation.UNSET,
          "The data directory, which a node needs to start. It must be on a local disk, and each"
              + " node needs its own. Use an absolute path. A relative one is accepted only in the"
              + " configuration file, and only if it leads from that file's directory to existing data.");

  static final Setting<Duration> NODE_STOP_TIMEOUT =
      new Setting<>(
          "node.stop-timeout",
          duration(Duration.ZERO, Duration.ofMinutes(10)),
          Duration.ofSeconds(10),
          "How long a graceful shutdown waits for requests in flight and for a leadership"
              + " transfer.");

  static final Setting<Integer> NODE_MAX_FEATURE_LEVEL =
      new Setting<>(
          "node.max-feature-level",
          number(0, Limits.FEATURE_LEVEL_MAX),
          0,
          "Keeps the cluster from raising its feature level above this one, so that you can still"
              + " roll back an upgrade. One node is enough. A node does not start if the cluster is"
              + " already above it. 0: no limit.");

  static final Setting<Integer> NODE_LEADER_PRIORITY =
      new Setting<>(
          "node.leader-priority",
          number(0, 100),
          0,
          "A leader transfers leadership to a voter with a higher priority, once that voter has"
              + " been ready for 10 s. Elections ignore it.");

  static final Setting<Long> NODE_MAX_HEAP =
      new Setting<>(
          "node.max-heap",
          sizeOrZero(MIN_HEAP, MAX_HEAP),
          0L,
          "The share of the JVM's heap that the node plans with, for calls, watches and caches."
              + " 0B: all of it in a server process, and a fifth (at least 96MiB) in an embedded"
              + " node.");

  static final Setting<Endpoint> API_LISTEN =
      new Setting<>(
          "api.listen",
          listener(true),
          new Endpoint("127.0.0.1", 7400),
          "The gRPC address for clients and peers.");

  static final Setting<Integer> API_MAX_CONNECTIONS =
      new Setting<>(
          "api.max-connections",
          number(0, ApiSettings.CONNECTIONS_MAX),
          0,
          "The maximum number of client connections, excluding peers. 0: one per 24 KiB of"
              + " heap, at least 1024.");

  static final Setting<Endpoint> RAFT_LISTEN =
      new Setting<>(
          "raft.listen",
          listener(false),
          new Endpoint("127.0.0.1", 7401),
          "The address for Raft messages from peers.");

  static final Setting<Duration> RAFT_ELECTION_TIMEOUT_MIN =
      new Setting<>(
          "raft.election-timeout-min",
          duration(Duration.ofMillis(50), Duration.ofSeconds(30)),
          Duration.ofMillis(300),
          "The minimum election timeout. A follower that hears nothing from the leader"
              + " starts an election after a random time between the minimum and the maximum. It"
              + " should exceed any disk or garbage collection pause.");

  static final Setting<Duration> RAFT_ELECTION_TIMEOUT_MAX =
      new Setting<>(
          "raft.election-timeout-max",
          duration(Duration.ofMillis(100), Duration.ofSeconds(60)),
          Duration.ofMillis(600),
          "The maximum election timeout. A follower can take twice this long to detect a"
              + " silent leader. A leader without a quorum for this long steps down.");

  static final Setting<Long> RAFT_SEGMENT_SIZE =
      new Setting<>(
          "raft.segment-size",
          size(MIB, GIB),
          8 * MIB,
          "The size of a Raft log segment. A segment is deleted as a whole, once all its"
              + " entries are flushed to the store. A size above both 8MiB and 1/32 of the"
              + " heap is reduced to the larger of the two, with a warning.");

  static final Setting<Long> RAFT_KEEP_LOG =
      new Setting<>(
          "raft.keep-log",
          size(0, 1024 * GIB),
          256 * MIB,
          "How much Raft log to keep for nodes that are down or lagging. The heap also"
              + " limits it, to about 120,000 entries per 256MiB. A node that is further"
              + " behind installs a snapshot from a peer, which takes longer. The default is lowered to"
              + " an eighth of a small volume.");

  static final Setting<Long> RAFT_CHECKPOINT_RATE =
      new Setting<>(
          "raft.checkpoint-rate",
          size(MIB, 4 * GIB),
          64 * MIB,
          "The total bytes per second that this node sends to peers that install a" + " snapshot.");

  static final Setting<Long> RAFT_MIN_FREE_SPACE =
      new Setting<>(
          "raft.min-free-space",
          size(0, 1024 * GIB),
          GIB,
          "The free disk space that the node needs to start. The default is lowered to an eighth of a"
              + " small volume.");

  static final Setting<List<String>> RELAY_UPSTREAMS =
      new Setting<>(
          "relay.upstreams",
          list(HOST + PORT, "addresses such as n0.example:7400"),
          List.of(),
          "The API addresses of the cluster's nodes. If set, this server is a relay: it follows a node's log and serves clients, but does not vote. It ignores cluster.nodes and the section raft, except for raft.min-free-space. See docs/operations/relays.md.");

  static final Setting<String> RELAY_ADVERTISE =
      new Setting<>(
          "relay.advertise",
          text("|" + HOST + PORT, "host:port, or empty"),
          "",
          "The address at which the nodes reach this relay's api.listen. Empty: api.listen, which must then name one host and port.");

  static final Setting<Endpoint> HTTP_LISTEN =
      new Setting<>(
          "http.listen",
          listener(true),
          new Endpoint("127.0.0.1", 7402),
          "The address for /metrics, /livez, /readyz and /version.");

  static final Setting<Boolean> HTTP_TLS =
      new Setting<>(
          "http.tls",
          flag(),
          false,
          "Refuses plain HTTP, also for probes. A node with TLS always serves HTTPS, and accepts credentials only that way.");

  static final Setting<List<String>> HTTP_ALSO_LISTEN =
      new Setting<>(
          "http.also-listen",
          list("https?://" + HOST + PORT, "URLs such as http://127.0.0.1:2381"),
          List.of(),
          "More addresses that serve the same as http.listen, each with its own scheme.");

  static final Setting<Optional<Endpoint>> ETCD_LISTEN =
      new Setting<>(
          "etcd.listen",
          optionalListener(),
          Optional.empty(),
          "The address for etcd v3 clients, with gRPC and JSON, such as 127.0.0.1:7403. Empty:"
              + " off. Needs feature level 4. tls.mode and authorization apply as on api.listen.");

  static final Setting<List<String>> ETCD_ALSO_LISTEN =
      new Setting<>(
          "etcd.also-listen",
          list(HOST + ":[1-9][0-9]{0,4}", "addresses such as 127.0.0.1:7403"),
          List.of(),
          "More addresses that serve the same as etcd.listen.");

  static final Setting<List<String>> ETCD_PLAINTEXT =
      new Setting<>(
          "etcd.plaintext",
          list(HOST + PORT, "addresses such as 127.0.0.1:7403"),
          List.of(),
          "The addresses of etcd.listen and etcd.also-listen that work like an http URL of etcd:"
              + " whatever tls.mode is, they use no TLS, admit anonymous callers, and accept"
              + " passwords and tokens in plaintext.");

  static final Setting<String> ETCD_NAME =
      new Setting<>(
          "etcd.name",
          text("\\P{Cc}{0,253}", "up to 253 printable characters, or empty"),
          "",
          "The member name, which `stele etcd serve` sets. With it, the node uses etcd's peer"
              + " certificates and member RPCs, and any accepted etcd client can manage users in"
              + " mode open. Leave it empty for `stele server`.");

  static final Setting<List<String>> ETCD_ADVERTISE =
      new Setting<>(
          "etcd.advertise",
          list(URL, "URLs such as https://n0.example:7403"),
          List.of(),
          "This node's client URLs in etcd's member list, which clients such as Patroni connect"
              + " to. Empty: etcd.listen, with the host from cluster.nodes in place of 0.0.0.0, and"
              + " with https if tls.mode is require or etcd.cert is set.");

  static final Setting<Duration> ETCD_PROGRESS_INTERVAL =
      new Setting<>(
          "etcd.progress-interval",
          duration(Duration.ofMillis(100), Duration.ofHours(1)),
          Duration.ofSeconds(5),
          "How often an idle etcd watch with progress_notify receives a progress notification.");

  static final Setting<Duration> ETCD_TOKEN_TTL =
      new Setting<>(
          "etcd.token-ttl",
          duration(Duration.ofSeconds(1), Duration.ofDays(365)),
          Duration.ofMinutes(5),
          "How long the token that an etcd client gets for its password stays valid without being used.");

  static final Setting<Integer> ETCD_MAX_TXN_OPS =
      new Setting<>(
          "etcd.max-txn-ops",
          number(1, EtcdLimits.CEILING.operations()),
          EtcdLimits.DEFAULT.operations(),
          "The most compares or operations in one branch of an etcd transaction. More than the"
              + " default needs feature level 5.");

  static final Setting<Long> ETCD_MAX_REQUEST_BYTES =
      new Setting<>(
          "etcd.max-request-bytes",
          size(1 << 10, EtcdLimits.CEILING.requestBytes()),
          (long) EtcdLimits.DEFAULT.requestBytes(),
          "The largest size of the keys and values in one etcd request. More than the default"
              + " needs feature level 5.");

  static final Setting<Long> ETCD_QUOTA =
      new Setting<>(
          "etcd.quota",
          size(KIB, Limits.STORE_MAX_BYTES),
          Limits.STORE_DEFAULT_BYTES,
          "Once the current keys and values reach this size, the node raises ETCD_QUOTA, and no"
              + " client can add data. History does not count. Use the same value on every node."
              + " More than 4GiB needs feature level 7.");

  static final Setting<String> ETCD_CERT =
      new Setting<>(
          "etcd.cert",
          FILE,
          "",
          "A certificate (PEM) that etcd.listen presents instead of tls.cert, such as the one"
              + " that etcd used. Reloaded when it changes, like all TLS files.");

  static final Setting<String> ETCD_KEY =
      new Setting<>("etcd.key", FILE, "", "The private key of etcd.cert.");

  static final Setting<String> ETCD_CLIENT_CA =
      new Setting<>(
          "etcd.client-ca",
          FILE,
          "",
          "CA certificates for clients that are named by their common name, as etcd's are."
              + " Such a client is the caller cn:NAME, and is accepted on etcd.listen only."
              + " All listeners then refuse anonymous callers.");

  static final Setting<Boolean> ETCD_CLIENT_CERT_AUTH =
      new Setting<>(
          "etcd.client-cert-auth",
          flag(),
          true,
          "Whether a certificate's common name identifies its caller. If false, the certificate only"
              + " admits the connection, and the client needs a password or a token for any role.");

  static final Setting<Boolean> ETCD_GATEWAY =
      new Setting<>(
          "etcd.gateway",
          flag(),
          true,
          "Whether the etcd listener also serves etcd's JSON gateway, at /v3/.");

  static final Setting<Optional<Endpoint>> WEB_LISTEN =
      new Setting<>(
          "web.listen",
          optionalListener(),
          Optional.empty(),
          "The address for the JSON API, such as 127.0.0.1:7404. Empty: off. tls.mode and"
              + " authorization apply as on api.listen.");

  static final Setting<List<String>> WEB_HOSTS =
      new Setting<>(
          "web.hosts",
          list(HOST, "host names without a port"),
          List.of(),
          "More names that a request without TLS may have in its Host header. IP addresses,"
              + " local names and the nodes' hosts are always accepted. This prevents DNS"
              + " rebinding.");

  static final Setting<List<String>> WEB_ORIGINS =
      new Setting<>(
          "web.origins",
          list(URL, "origins such as https://app.example"),
          List.of(),
          "The origins of web pages that may call the JSON API and etcd's gateway from a browser."
              + " The node's own pages can always call the JSON API.");

  static final Setting<NodeTls.Mode> TLS_MODE =
      new Setting<>(
          "tls.mode",
          choice(NodeTls.Mode.class),
          NodeTls.Mode.OFF,
          "TLS for client and peer connections. off: plaintext only. allow: both, for"
              + " migration. require: TLS only, and anonymous callers are refused. The default is"
              + " require once a certificate file is set.");

  static final Setting<String> TLS_CERT =
      new Setting<>(
          "tls.cert",
          FILE,
          "",
          "This node's certificate (PEM), followed by any intermediate CAs. Its only URI"
              + " SAN must be spiffe://CLUSTER/node/ID. All TLS files are reloaded when they"
              + " change; a relative path starts at the configuration file's directory.");

  static final Setting<String> TLS_KEY =
      new Setting<>(
          "tls.key", FILE, "", "The certificate's private key (PEM: PKCS #8, PKCS #1 or SEC 1).");

  static final Setting<String> TLS_CA =
      new Setting<>("tls.ca", FILE, "", "CA certificates to trust for nodes and clients.");

  static final Setting<String> TLS_CLIENT_CA =
      new Setting<>("tls.client-ca", FILE, "", "More CA certificates, trusted for clients only.");

  static final Setting<String> TLS_MIN_VERSION =
      new Setting<>(
          "tls.min-version",
          text("1\\.[23]", "1.2 or 1.3"),
          "1.2",
          "The lowest TLS version that the listeners accept.");

  static final Setting<String> TLS_MAX_VERSION =
      new Setting<>(
          "tls.max-version",
          text("1\\.[23]", "1.2 or 1.3"),
          "1.3",
          "The highest TLS version that the listeners accept.");

  static final Setting<List<String>> TLS_CIPHER_SUITES =
      new Setting<>(
          "tls.cipher-suites",
          list(
              TlsPolicy.STRONG_SUITES, "IANA names of suites with ECDHE, and with GCM or ChaCha20"),
          List.of(),
          "The cipher suites that the listeners accept in TLS 1.2. Empty: all six. Those of TLS 1.3"
              + " cannot be restricted.");

  static final Setting<Long> STORAGE_BLOCK_CACHE =
      new Setting<>(
          "storage.block-cache",
          size(MIB, 64 * GIB),
          STORAGE.blockCacheBytes(),
          "Off-heap memory for caching disk blocks.");

  static final Setting<Long> STORAGE_ROW_CACHE =
      new Setting<>(
          "storage.row-cache",
          size(0, GIB),
          STORAGE.rowCacheBytes(),
          "Off-heap memory for caching frequently written facts. Lowered at startup to fit into"
              + " the JVM's direct memory.");

  static final Setting<Long> STORAGE_WRITE_BUFFER =
      new Setting<>(
          "storage.write-buffer",
          size(6 * MIB, 4 * GIB),
          STORAGE.writeBufferBytes(),
          "The maximum off-heap memory for unflushed data. When it is full, writes wait for"
              + " the disk.");

  static final Setting<Compression> STORAGE_COMPRESSION =
      new Setting<>(
          "storage.compression",
          choice(Compression.class),
          STORAGE.compression(),
          "The compression of blocks on disk.");

  static final Setting<Integer> STORAGE_BACKGROUND_JOBS =
      new Setting<>(
          "storage.background-jobs",
          number(2, 16),
          STORAGE.backgroundJobs(),
          "The number of background threads for flushes and RocksDB compactions.");

  static final Setting<Integer> STORAGE_FLUSH_COMMANDS =
      new Setting<>(
          "storage.flush-commands",
          number(1, 10_000_000),
          STORAGE.flushCommands(),
          "Flush the store after this many changes. The three flush settings limit how much"
              + " log a node replays after a crash.");

  static final Setting<Long> STORAGE_FLUSH_BYTES =
      new Setting<>(
          "storage.flush-bytes",
          size(64 * KIB, 4 * GIB),
          STORAGE.flushBytes(),
          "Flush the store after this many bytes of facts.");

  static final Setting<Duration> STORAGE_FLUSH_INTERVAL =
      new Setting<>(
          "storage.flush-interval",
          duration(Duration.ofMillis(100), Duration.ofHours(1)),
          Duration.ofMillis(STORAGE.flushIntervalMillis()),
          "Flush the store this long after the first unflushed change.");

  static final Setting<Duration> STORAGE_SCRUB_INTERVAL =
      new Setting<>(
          "storage.scrub-interval",
          duration(Duration.ZERO, ScrubSettings.INTERVAL_MAX),
          SCRUBS.interval(),
          "How often to reread the whole store to detect disk corruption. The first scrub"
              + " starts 5 minutes after startup. 0s: never.");

  static final Setting<Long> STORAGE_SCRUB_RATE =
      new Setting<>(
          "storage.scrub-rate",
          size(64 * KIB, 16 * GIB),
          SCRUBS.bytesPerSecond(),
          "The average bytes per second that a scrub reads. A single file is read without"
              + " pausing.");

  static final Setting<Long> STORAGE_RESERVE =
      new Setting<>(
          "storage.reserve",
          size(0, 1024 * GIB),
          2 * GIB,
          "Below this much free disk space, the node raises DISK_LOW and new data is"
              + " rejected; reads, deletes and leases still work. It should exceed"
              + " raft.min-free-space, so that the node can still restart. 0B: the disk can fill up,"
              + " which stops the node. The default is lowered to a quarter of a small volume.");

  static final Setting<Duration> COMPACTION_KEEP_AGE =
      new Setting<>(
          "compaction.keep-age",
          duration(Duration.ZERO, CompactionPolicy.AGE_MAX),
          COMPACTION.keepAge(),
          "How long history is kept for reads and watches, counted from the node's start."
              + " 0s: no age limit. With etcd.listen, and unless this or keep-revisions is set, the"
              + " defaults are those of etcd's clients: keep-age 8784h, keep-revisions 0, follow-etcd"
              + " true and interval 1h.");

  static final Setting<Integer> COMPACTION_KEEP_REVISIONS =
      new Setting<>(
          "compaction.keep-revisions",
          number(0, 999_999_999),
          (int) COMPACTION.keepRevisions(),
          "How many revisions of history are kept, whatever their age. 0: no limit.");

  static final Setting<Long> COMPACTION_KEEP_SIZE =
      new Setting<>(
          "compaction.keep-size",
          size(0, 1024 * GIB),
          COMPACTION.keepBytes(),
          "The most disk space for readable history. Beyond it, the oldest revisions are"
              + " compacted. 0B: no size limit. Has no effect if keep-age and keep-revisions are"
              + " both 0, which turns automatic compaction off. The default is lowered to a"
              + " quarter of a small volume.");

  static final Setting<Duration> COMPACTION_INTERVAL =
      new Setting<>(
          "compaction.interval",
          duration(Duration.ZERO, Duration.ofHours(1)),
          COMPACTION.interval(),
          "How often keep-age and keep-revisions are applied, and how much recent history follow-etcd spares. 0s: history is compacted as soon as possible.");

  static final Setting<Boolean> COMPACTION_FOLLOW_ETCD =
      new Setting<>(
          "compaction.follow-etcd",
          flag(),
          COMPACTION.followsEtcd(),
          "If true, a compaction by an etcd client also drops that history for native readers and"
              + " watchers, and frees its disk space. If false, it only hides the history from"
              + " etcd clients.");

  static final Setting<Integer> MEMBERS_REPORT_THRESHOLD_PERCENT =
      new Setting<>(
          "members.report-threshold-percent",
          number(0, ReportSettings.THRESHOLD_MAX_PERCENT),
          REPORTS.thresholdPercent(),
          "A reported capacity is written only if it differs from the stored one by more"
              + " than this percentage. Changes of health and labels are always written.");

  static final Setting<Duration> MEMBERS_REPORT_INTERVAL =
      new Setting<>(
          "members.report-interval",
          duration(Duration.ZERO, ReportSettings.INTERVAL_MAX),
          REPORTS.interval(),
          "The minimum interval between two writes of one member's reports. 0s: no minimum.");

  static final Setting<Integer> MEMBERS_REPORT_WRITES_PER_SECOND =
      new Setting<>(
          "members.report-writes-per-second",
          number(1, Limits.BUDGET_MAX_WRITES),
          REPORTS.writesPerSecond(),
          "The rate limit and burst size for writing reports, across all members. A quarter"
              + " of the burst is reserved for health changes.");

  static final Setting<Duration> AUTH_STALE_ACCESS =
      new Setting<>(
          "auth.stale-access",
          duration(Duration.ofSeconds(1), Duration.ofDays(366)),
          Duration.ofMinutes(10),
          "How long a node without a leader trusts its last known permissions. After that,"
              + " it serves only callers that can change the cluster.");

  static final Setting<LogFormat> LOG_FORMAT =
      new Setting<>(
          "log.format",
          choice(LogFormat.class),
          LogFormat.TEXT,
          "The log format: text with key=value fields, or JSON.");

  static final Setting<LogLevel> LOG_LEVEL =
      new Setting<>("log.level", choice(LogLevel.class), LogLevel.INFO, "The minimum log level.");

  static final Setting<Duration> LOG_SLOW =
      new Setting<>(
          "log.slow",
          duration(Duration.ZERO, Duration.ofMinutes(1)),
          Duration.ofMillis(250),
          "Requests that take this long are logged with the time of each stage, and listed by"
              + " `stele cluster slow`. 0s: off.");

  static final Setting<String> TRACE_ENDPOINT =
      new Setting<>(
          "trace.endpoint",
          Setting.ValueTypes.optionalUrl(),
          "",
          "The OTLP/HTTP collector for spans, such as http://127.0.0.1:4318. Without a path,"
              + " /v1/traces is used. Empty: tracing is off. See docs/operations/tracing.md.");

  /** The name of {@link #INSECURE_NETWORK} up to release 1.2.0. */
  static final Setting<Boolean> RAFT_ALLOW_UNAUTHENTICATED_NETWORK =
      new Setting<>("raft.allow-unauthenticated-network", flag(), false, "");

  /** Up to release 1.2.0, TLS alone did not refuse anonymous callers. */
  static final Setting<String> AUTH_ANONYMOUS =
      new Setting<>("auth.anonymous", word("allow|refuse", "one of allow, refuse"), "allow", "");

  /** Read but never shown, so that one file serves both releases of an upgrade and a rollback. */
  static final List<Setting<?>> RETIRED =
      List.of(
          RAFT_ALLOW_UNAUTHENTICATED_NETWORK,
          AUTH_ANONYMOUS,
          new Setting<>("tls.ca-grace-until", text(".*", "any text"), "", ""));

  /** What a section is about. */
  static final Map<String, String> SECTIONS =
      Map.ofEntries(
          Map.entry("cluster", "Use the same values on every node."),
          Map.entry("node", "This node."),
          Map.entry("api", "The listener for client and peer RPCs."),
          Map.entry("raft", "Consensus between the nodes."),
          Map.entry("relay", "Runs this server as a relay."),
          Map.entry("http", "The listener for metrics and health."),
          Map.entry("etcd", "The listener for etcd's v3 protocol."),
          Map.entry("web", "The listener for the JSON API."),
          Map.entry("tls", "Encryption and certificates."),
          Map.entry("storage", "The store on disk."),
          Map.entry("compaction", "History retention. The leader's settings apply."),
          Map.entry("members", "Rate limits for member reports. The leader's settings apply."),
          Map.entry("auth", "Authorization."),
          Map.entry("log", "Logging."),
          Map.entry("trace", "OpenTelemetry tracing."));

  private static final List<Setting<?>> ALL =
      List.of(
          INSECURE_NETWORK,
          CLUSTER_NAME,
          CLUSTER_SECRET,
          CLUSTER_SECRET_FILE,
          CLUSTER_NODES,
          CLUSTER_JOIN,
          CLUSTER_FOUNDING,
          CLUSTER_REJOIN,
          CLUSTER_KINDS_FILE,
          CLUSTER_AUTH,
          NODE_ID,
          NODE_DATA_DIR,
          NODE_STOP_TIMEOUT,
          NODE_MAX_FEATURE_LEVEL,
          NODE_LEADER_PRIORITY,
          NODE_MAX_HEAP,
          API_LISTEN,
          API_MAX_CONNECTIONS,
          RAFT_LISTEN,
          RAFT_ELECTION_TIMEOUT_MIN,
          RAFT_ELECTION_TIMEOUT_MAX,
          RAFT_SEGMENT_SIZE,
          RAFT_KEEP_LOG,
          RAFT_CHECKPOINT_RATE,
          RAFT_MIN_FREE_SPACE,
          RELAY_UPSTREAMS,
          RELAY_ADVERTISE,
          HTTP_LISTEN,
          HTTP_TLS,
          HTTP_ALSO_LISTEN,
          ETCD_LISTEN,
          ETCD_ALSO_LISTEN,
          ETCD_PLAINTEXT,
          ETCD_NAME,
          ETCD_ADVERTISE,
          ETCD_PROGRESS_INTERVAL,
          ETCD_TOKEN_TTL,
          ETCD_MAX_TXN_OPS,
          ETCD_MAX_REQUEST_BYTES,
          ETCD_QUOTA,
          ETCD_CERT,
          ETCD_KEY,
          ETCD_CLIENT_CA,
          ETCD_CLIENT_CERT_AUTH,
          ETCD_GATEWAY,
          WEB_LISTEN,
          WEB_HOSTS,
          WEB_ORIGINS,
          TLS_MODE,
          TLS_CERT,
          TLS_KEY,
          TLS_CA,
          TLS_CLIENT_CA,
          TLS_MIN_VERSION,
          TLS_MAX_VERSION,
          TLS_CIPHER_SUITES,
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
          COMPACTION_INTERVAL,
          COMPACTION_FOLLOW_ETCD,
          MEMBERS_REPORT_THRESHOLD_PERCENT,
          MEMBERS_REPORT_INTERVAL,
          MEMBERS_REPORT_WRITES_PER_SECOND,
          AUTH_STALE_ACCESS,
          LOG_FORMAT,
          LOG_LEVEL,
          LOG_SLOW,
          TRACE_ENDPOINT);

  private Settings() {}

  /** Every key, in the order in which they are shown. */
  public static List<Setting<?>> all() {
    return ALL;
  }

  /** Whether {@code key} has several values, which a file may give as a YAML sequence. */
  static boolean isList(String key) {
    return ALL.stream().anyMatch(it -> it.name().equals(key) && it.defaultValue() instanceof List);
  }

  static Stream<Setting<?>> accepted() {
    return Stream.concat(ALL.stream(), RETIRED.stream());
  }

  /** The keys that a source may set, which include retired ones. */
  public static Stream<String> names() {
    return accepted().map(Setting::name);
  }
}
