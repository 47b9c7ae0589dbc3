# SPDX-License-Identifier: Apache-2.0
#
# The configuration of one node, with every key at its default. Only node.data-dir is required.
# Environment variables override this file, and --set section.key=value overrides both.
# `stele config print` shows each effective value and its source.
# Durations: 500ms, 10s, 5m, 1h. Sizes: 512B, 64KiB, 32MiB, 4GiB. An unknown key is an error.

# Lets the node listen beyond loopback although tls.mode is not require. Anyone who reaches the
# node, or its traffic, can then read and change everything. See docs/operations/security.md.
# STELE_INSECURE_NETWORK: true or false
insecure-network: false

# Use the same values on every node.
cluster:
  # The cluster's name, which cannot change. A node rejects data and peers from other clusters.
  # STELE_CLUSTER_NAME: 1 to 63 characters of a-z, 0-9 and -, starting with a letter
  name: stele

  # The shared secret that authenticates nodes to each other. Required with more than one node.
  # Prefer the environment variable or cluster.secret-file to this key.
  # STELE_CLUSTER_SECRET: 16 to 256 printable ASCII characters without spaces, or empty
  secret: ""

  # A file to use instead of cluster.secret, with one secret per line. The node uses the first and
  # accepts all. The file is reloaded when it changes, so the secret can be rotated online. A
  # relative path starts at the configuration file's directory.
  # STELE_CLUSTER_SECRET_FILE: a file path, or empty
  secret-file: ""

  # The initial members of the cluster; use the same list on every node. Each has an id, an API
  # address and a Raft address. In a variable or with --set: id=api/raft,id=api/raft.
  # STELE_CLUSTER_NODES: a list of 1 to 9 nodes, as in n0=127.0.0.1:7400/127.0.0.1:7401,n1=…
  nodes:
    - id: n0
      api: 127.0.0.1:7400
      raft: 127.0.0.1:7401

  # If true, a node without data never forms a cluster. It waits for `stele cluster add`, or rejoins
  # if it is a member already.
  # STELE_CLUSTER_JOIN: true or false
  join: false

  # How many of cluster.nodes must be running and empty to form a new cluster. A majority waits only
  # 5 s for the others, which may have an older cluster's data. So majority is meant for one start,
  # and is ignored in a configuration file.
  # STELE_CLUSTER_FOUNDING: one of majority, all
  founding: all

  # When this node rejoins its cluster by itself, from feature level 6. With empty: after it has
  # lost its data. With damaged: also if its data is damaged, which it sets aside.
  # STELE_CLUSTER_REJOIN: one of off, empty, damaged
  rejoin: empty

  # A file of initial kind policies, such as kinds.yaml. It is validated at every start, but applied
  # only when the cluster forms; afterwards use `stele kind set`. A relative path starts at the
  # configuration file's directory.
  # STELE_CLUSTER_KINDS_FILE: a file path, or empty
  kinds-file: ""

  # The weakest authorization mode, for requests that no role allows: open serves them, observe
  # serves and counts them, and enforce rejects them. The node raises the cluster's mode to this
  # one, also after a restore, and `stele auth mode` cannot go below it. Empty: no such limit, and a
  # new cluster starts in enforce with tls.mode require, otherwise in open.
  # STELE_CLUSTER_AUTH: open, observe or enforce, or empty
  auth: ""

# This node.
node:
  # This node's id in cluster.nodes.
  # STELE_NODE_ID: 1 to 63 characters of a-z, 0-9 and -, not starting with -
  id: n0

  # The data directory, which a node needs to start. It must be on a local disk, and each node needs
  # its own. Use an absolute path. A relative one is accepted only in the configuration file, and
  # only if it leads from that file's directory to existing data.
  # STELE_NODE_DATA_DIR: a directory path
  data-dir: ""

  # How long a graceful shutdown waits for requests in flight and for a leadership transfer.
  # STELE_NODE_STOP_TIMEOUT: a duration from 0s to 10m
  stop-timeout: 10s

  # Keeps the cluster from raising its feature level above this one, so that you can still roll back
  # an upgrade. One node is enough. A node does not start if the cluster is already above it. 0: no
  # limit.
  # STELE_NODE_MAX_FEATURE_LEVEL: an integer from 0 to 9
  max-feature-level: 0

  # A leader transfers leadership to a voter with a higher priority, once that voter has been ready
  # for 10 s. Elections ignore it.
  # STELE_NODE_LEADER_PRIORITY: an integer from 0 to 100
  leader-priority: 0

  # The share of the JVM's heap that the node plans with, for calls, watches and caches. 0B: all of
  # it in a server process, and a fifth (at least 96MiB) in an embedded node.
  # STELE_NODE_MAX_HEAP: 0B, or a size from 32MiB to 1024GiB
  max-heap: 0B

# The listener for client and peer RPCs.
api:
  # The gRPC address for clients and peers.
  # STELE_API_LISTEN: host:port to listen on; port 0 picks a free port
  listen: 127.0.0.1:7400

  # The maximum number of client connections, excluding peers. 0: one per 24 KiB of heap, at least
  # 1024.
  # STELE_API_MAX_CONNECTIONS: an integer from 0 to 65536
  max-connections: 0

# Consensus between the nodes.
raft:
  # The address for Raft messages from peers.
  # STELE_RAFT_LISTEN: host:port to listen on, with a port from 1 to 65535
  listen: 127.0.0.1:7401

  # The minimum election timeout. A follower that hears nothing from the leader starts an election
  # after a random time between the minimum and the maximum. It should exceed any disk or garbage
  # collection pause.
  # STELE_RAFT_ELECTION_TIMEOUT_MIN: a duration from 50ms to 30s
  election-timeout-min: 300ms

  # The maximum election timeout. A follower can take twice this long to detect a silent leader. A
  # leader without a quorum for this long steps down.
  # STELE_RAFT_ELECTION_TIMEOUT_MAX: a duration from 100ms to 1m
  election-timeout-max: 600ms

  # The size of a Raft log segment. A segment is deleted as a whole, once all its entries are
  # flushed to the store. A size above both 8MiB and 1/32 of the heap is reduced to the larger of
  # the two, with a warning.
  # STELE_RAFT_SEGMENT_SIZE: a size from 1MiB to 1GiB
  segment-size: 8MiB

  # How much Raft log to keep for nodes that are down or lagging. The heap also limits it, to about
  # 120,000 entries per 256MiB. A node that is further behind installs a snapshot from a peer, which
  # takes longer. The default is lowered to an eighth of a small volume.
  # STELE_RAFT_KEEP_LOG: a size from 0B to 1024GiB
  keep-log: 256MiB

  # The total bytes per second that this node sends to peers that install a snapshot.
  # STELE_RAFT_CHECKPOINT_RATE: a size from 1MiB to 4GiB
  checkpoint-rate: 64MiB

  # The free disk space that the node needs to start. The default is lowered to an eighth of a small
  # volume.
  # STELE_RAFT_MIN_FREE_SPACE: a size from 0B to 1024GiB
  min-free-space: 1GiB

# Runs this server as a relay.
relay:
  # The API addresses of the cluster's nodes. If set, this server is a relay: it follows a node's
  # log and serves clients, but does not vote. It ignores cluster.nodes and the section raft, except
  # for raft.min-free-space. See docs/operations/relays.md.
  # STELE_RELAY_UPSTREAMS: comma-separated addresses such as n0.example:7400, or empty
  upstreams: ""

  # The address at which the nodes reach this relay's api.listen. Empty: api.listen, which must then
  # name one host and port.
  # STELE_RELAY_ADVERTISE: host:port, or empty
  advertise: ""

# The listener for metrics and health.
http:
  # The address for /metrics, /livez, /readyz and /version.
  # STELE_HTTP_LISTEN: host:port to listen on; port 0 picks a free port
  listen: 127.0.0.1:7402

  # Refuses plain HTTP, also for probes. A node with TLS always serves HTTPS, and accepts
  # credentials only that way.
  # STELE_HTTP_TLS: true or false
  tls: false

  # More addresses that serve the same as http.listen, each with its own scheme.
  # STELE_HTTP_ALSO_LISTEN: comma-separated URLs such as http://127.0.0.1:2381, or empty
  also-listen: ""

# The listener for etcd's v3 protocol.
etcd:
  # The address for etcd v3 clients, with gRPC and JSON, such as 127.0.0.1:7403. Empty: off. Needs
  # feature level 4. tls.mode and authorization apply as on api.listen.
  # STELE_ETCD_LISTEN: host:port to listen on, with a port from 1 to 65535, or empty
  listen: ""

  # More addresses that serve the same as etcd.listen.
  # STELE_ETCD_ALSO_LISTEN: comma-separated addresses such as 127.0.0.1:7403, or empty
  also-listen: ""

  # The addresses of etcd.listen and etcd.also-listen that work like an http URL of etcd: whatever
  # tls.mode is, they use no TLS, admit anonymous callers, and accept passwords and tokens in
  # plaintext.
  # STELE_ETCD_PLAINTEXT: comma-separated addresses such as 127.0.0.1:7403, or empty
  plaintext: ""

  # The member name, which `stele etcd serve` sets. With it, the node uses etcd's peer certificates
  # and member RPCs, and any accepted etcd client can manage users in mode open. Leave it empty for
  # `stele server`.
  # STELE_ETCD_NAME: up to 253 printable characters, or empty
  name: ""

  # This node's client URLs in etcd's member list, which clients such as Patroni connect to. Empty:
  # etcd.listen, with the host from cluster.nodes in place of 0.0.0.0, and with https if tls.mode is
  # require or etcd.cert is set.
  # STELE_ETCD_ADVERTISE: comma-separated URLs such as https://n0.example:7403, or empty
  advertise: ""

  # How often an idle etcd watch with progress_notify receives a progress notification.
  # STELE_ETCD_PROGRESS_INTERVAL: a duration from 100ms to 1h
  progress-interval: 5s

  # How long the token that an etcd client gets for its password stays valid without being used.
  # STELE_ETCD_TOKEN_TTL: a duration from 1s to 8760h
  token-ttl: 5m

  # The most compares or operations in one branch of an etcd transaction. More than the default
  # needs feature level 5.
  # STELE_ETCD_MAX_TXN_OPS: an integer from 1 to 4096
  max-txn-ops: 128

  # The largest size of the keys and values in one etcd request. More than the default needs feature
  # level 5.
  # STELE_ETCD_MAX_REQUEST_BYTES: a size from 1KiB to 3MiB
  max-request-bytes: 1536KiB

  # Once the current keys and values reach this size, the node raises ETCD_QUOTA, and no client can
  # add data. History does not count. Use the same value on every node. More than 4GiB needs feature
  # level 7.
  # STELE_ETCD_QUOTA: a size from 1KiB to 16GiB
  quota: 4GiB

  # A certificate (PEM) that etcd.listen presents instead of tls.cert, such as the one that etcd
  # used. Reloaded when it changes, like all TLS files.
  # STELE_ETCD_CERT: a file path, or empty
  cert: ""

  # The private key of etcd.cert.
  # STELE_ETCD_KEY: a file path, or empty
  key: ""

  # CA certificates for clients that are named by their common name, as etcd's are. Such a client is
  # the caller cn:NAME, and is accepted on etcd.listen only. All listeners then refuse anonymous
  # callers.
  # STELE_ETCD_CLIENT_CA: a file path, or empty
  client-ca: ""

  # Whether a certificate's common name identifies its caller. If false, the certificate only admits
  # the connection, and the client needs a password or a token for any role.
  # STELE_ETCD_CLIENT_CERT_AUTH: true or false
  client-cert-auth: true

  # Whether the etcd listener also serves etcd's JSON gateway, at /v3/.
  # STELE_ETCD_GATEWAY: true or false
  gateway: true

# The listener for the JSON API.
web:
  # The address for the JSON API, such as 127.0.0.1:7404. Empty: off. tls.mode and authorization
  # apply as on api.listen.
  # STELE_WEB_LISTEN: host:port to listen on, with a port from 1 to 65535, or empty
  listen: ""

  # More names that a request without TLS may have in its Host header. IP addresses, local names and
  # the nodes' hosts are always accepted. This prevents DNS rebinding.
  # STELE_WEB_HOSTS: comma-separated host names without a port, or empty
  hosts: ""

  # The origins of web pages that may call the JSON API and etcd's gateway from a browser. The
  # node's own pages can always call the JSON API.
  # STELE_WEB_ORIGINS: comma-separated origins such as https://app.example, or empty
  origins: ""

# Encryption and certificates.
tls:
  # TLS for client and peer connections. off: plaintext only. allow: both, for migration. require:
  # TLS only, and anonymous callers are refused. The default is require once a certificate file is
  # set.
  # STELE_TLS_MODE: one of off, allow, require
  # mode: require

  # This node's certificate (PEM), followed by any intermediate CAs. Its only URI SAN must be
  # spiffe://CLUSTER/node/ID. All TLS files are reloaded when they change; a relative path starts at
  # the configuration file's directory.
  # STELE_TLS_CERT: a file path, or empty
  cert: ""

  # The certificate's private key (PEM: PKCS #8, PKCS #1 or SEC 1).
  # STELE_TLS_KEY: a file path, or empty
  key: ""

  # CA certificates to trust for nodes and clients.
  # STELE_TLS_CA: a file path, or empty
  ca: ""

  # More CA certificates, trusted for clients only.
  # STELE_TLS_CLIENT_CA: a file path, or empty
  client-ca: ""

  # The lowest TLS version that the listeners accept.
  # STELE_TLS_MIN_VERSION: 1.2 or 1.3
  min-version: 1.2

  # The highest TLS version that the listeners accept.
  # STELE_TLS_MAX_VERSION: 1.2 or 1.3
  max-version: 1.3

  # The cipher suites that the listeners accept in TLS 1.2. Empty: all six. Those of TLS 1.3 cannot
  # be restricted.
  # STELE_TLS_CIPHER_SUITES: comma-separated IANA names of suites with ECDHE, and with GCM or
  # ChaCha20, or empty
  cipher-suites: ""

# The store on disk.
storage:
  # Off-heap memory for caching disk blocks.
  # STELE_STORAGE_BLOCK_CACHE: a size from 1MiB to 64GiB
  block-cache: 8MiB

  # Off-heap memory for caching frequently written facts. Lowered at startup to fit into the JVM's
  # direct memory.
  # STELE_STORAGE_ROW_CACHE: a size from 0B to 1GiB
  row-cache: 8MiB

  # The maximum off-heap memory for unflushed data. When it is full, writes wait for the disk.
  # STELE_STORAGE_WRITE_BUFFER: a size from 6MiB to 4GiB
  write-buffer: 96MiB

  # The compression of blocks on disk.
  # STELE_STORAGE_COMPRESSION: one of none, lz4
  compression: lz4

  # The number of background threads for flushes and RocksDB compactions.
  # STELE_STORAGE_BACKGROUND_JOBS: an integer from 2 to 16
  background-jobs: 2

  # Flush the store after this many changes. The three flush settings limit how much log a node
  # replays after a crash.
  # STELE_STORAGE_FLUSH_COMMANDS: an integer from 1 to 10000000
  flush-commands: 10000

  # Flush the store after this many bytes of facts.
  # STELE_STORAGE_FLUSH_BYTES: a size from 64KiB to 4GiB
  flush-bytes: 32MiB

  # Flush the store this long after the first unflushed change.
  # STELE_STORAGE_FLUSH_INTERVAL: a duration from 100ms to 1h
  flush-interval: 10s

  # How often to reread the whole store to detect disk corruption. The first scrub starts 5 minutes
  # after startup. 0s: never.
  # STELE_STORAGE_SCRUB_INTERVAL: a duration from 0s to 8784h
  scrub-interval: 24h

  # The average bytes per second that a scrub reads. A single file is read without pausing.
  # STELE_STORAGE_SCRUB_RATE: a size from 64KiB to 16GiB
  scrub-rate: 16MiB

  # Below this much free disk space, the node raises DISK_LOW and new data is rejected; reads,
  # deletes and leases still work. It should exceed raft.min-free-space, so that the node can still
  # restart. 0B: the disk can fill up, which stops the node. The default is lowered to a quarter of
  # a small volume.
  # STELE_STORAGE_RESERVE: a size from 0B to 1024GiB
  reserve: 2GiB

# History retention. The leader's settings apply.
compaction:
  # How long history is kept for reads and watches, counted from the node's start. 0s: no age limit.
  # With etcd.listen, and unless this or keep-revisions is set, the defaults are those of etcd's
  # clients: keep-age 8784h, keep-revisions 0, follow-etcd true and interval 1h.
  # STELE_COMPACTION_KEEP_AGE: a duration from 0s to 8784h
  # keep-age: 1h

  # How many revisions of history are kept, whatever their age. 0: no limit.
  # STELE_COMPACTION_KEEP_REVISIONS: an integer from 0 to 999999999
  # keep-revisions: 1000000

  # The most disk space for readable history. Beyond it, the oldest revisions are compacted. 0B: no
  # size limit. Has no effect if keep-age and keep-revisions are both 0, which turns automatic
  # compaction off. The default is lowered to a quarter of a small volume.
  # STELE_COMPACTION_KEEP_SIZE: a size from 0B to 1024GiB
  keep-size: 4GiB

  # How often keep-age and keep-revisions are applied, and how much recent history follow-etcd
  # spares. 0s: history is compacted as soon as possible.
  # STELE_COMPACTION_INTERVAL: a duration from 0s to 1h
  # interval: 0s

  # If true, a compaction by an etcd client also drops that history for native readers and watchers,
  # and frees its disk space. If false, it only hides the history from etcd clients.
  # STELE_COMPACTION_FOLLOW_ETCD: true or false
  # follow-etcd: false

# Rate limits for member reports. The leader's settings apply.
members:
  # A reported capacity is written only if it differs from the stored one by more than this
  # percentage. Changes of health and labels are always written.
  # STELE_MEMBERS_REPORT_THRESHOLD_PERCENT: an integer from 0 to 100
  report-threshold-percent: 10

  # The minimum interval between two writes of one member's reports. 0s: no minimum.
  # STELE_MEMBERS_REPORT_INTERVAL: a duration from 0s to 1h
  report-interval: 1s

  # The rate limit and burst size for writing reports, across all members. A quarter of the burst is
  # reserved for health changes.
  # STELE_MEMBERS_REPORT_WRITES_PER_SECOND: an integer from 1 to 1000000
  report-writes-per-second: 200

# Authorization.
auth:
  # How long a node without a leader trusts its last known permissions. After that, it serves only
  # callers that can change the cluster.
  # STELE_AUTH_STALE_ACCESS: a duration from 1s to 8784h
  stale-access: 10m

# Logging.
log:
  # The log format: text with key=value fields, or JSON.
  # STELE_LOG_FORMAT: one of text, json
  format: text

  # The minimum log level.
  # STELE_LOG_LEVEL: one of error, warn, info, debug, trace
  level: info

  # Requests that take this long are logged with the time of each stage, and listed by `stele
  # cluster slow`. 0s: off.
  # STELE_LOG_SLOW: a duration from 0s to 1m
  slow: 250ms

# OpenTelemetry tracing.
trace:
  # The OTLP/HTTP collector for spans, such as http://127.0.0.1:4318. Without a path, /v1/traces is
  # used. Empty: tracing is off. See docs/operations/tracing.md.
  # STELE_TRACE_ENDPOINT: an http or https URL without credentials or a query, or empty
  endpoint: ""
