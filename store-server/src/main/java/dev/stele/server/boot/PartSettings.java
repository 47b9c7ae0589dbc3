// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.ReportSettings;
import dev.stele.server.api.etcd.member.PeerSchemes;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.OpenFiles;
import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.diagnostics.HttpListener.HttpSettings;
import dev.stele.server.integrity.Scrubber.ScrubSettings;
import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.LifecycleSettings;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.EtcdSettings;
import dev.stele.server.transport.WebSettings;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/** Translates the node's configuration into the settings of each part. */
final class PartSettings {
  /** A longer timeout would block a machine's shutdown. */
  private static final Duration LONGEST_HANDOVER = Duration.ofMinutes(1);

  private static final int GENERATED_SECRET_BYTES = 32;

  private PartSettings() {}

  static StorageSettings storage(StoreConfig config) {
    StoreConfig.Storage storage = config.storage();
    return new StorageSettings(
        storage.writeBufferBytes(),
        storage.blockCacheBytes(),
        storage.rowCacheBytes(),
        storage.compression(),
        storage.backgroundJobs(),
        storage.flushCommands(),
        storage.flushBytes(),
        storage.flushInterval().toMillis(),
        config.node().heapBytes(),
        storage.reserveBytes(),
        config.etcd().quotaBytes());
  }

  static ScrubSettings scrubs(StoreConfig.Storage storage) {
    return new ScrubSettings(storage.scrubInterval(), storage.scrubBytesPerSecond());
  }

  static ConsensusSettings consensus(StoreConfig config, DataDirectory directory, NodeTls tls) {
    StoreConfig.Raft raft = config.raft();
    Duration stop = config.node().stopTimeout();
    return new ConsensusSettings(
        config.cluster().name(),
        config.node().id(),
        config.cluster().nodes(),
        place(config, directory.marker().belonging()),
        raft.listen().toString(),
        directory.raft(),
        raft.electionTimeoutMin(),
        raft.electionTimeoutMax(),
        raft.segmentBytes(),
        raft.laggardLogBytes(),
        raft.minFreeSpaceBytes(),
        stop.compareTo(LONGEST_HANDOVER) < 0 ? stop : LONGEST_HANDOVER,
        config.cluster().kinds(),
        config.cluster().auth(),
        config.node().knownFeatureLevel(),
        tls,
        config.node().heapBytes());
  }

  private static ConsensusSettings.Place place(StoreConfig config, Belonging belonging) {
    return switch (belonging) {
      case UNDECIDED ->
          config.cluster().join()
              ? ConsensusSettings.Place.NEWCOMER
              : ConsensusSettings.Place.FOUNDER;
      case FOUNDER -> ConsensusSettings.Place.FOUNDER;
      case NEWCOMER -> ConsensusSettings.Place.NEWCOMER;
      case ADDED -> ConsensusSettings.Place.ADDED;
      case REMOVED, RELAY -> throw new IllegalStateException("Raft does not run at " + belonging);
    };
  }

  static ApiSettings api(StoreConfig config) {
    ApiSettings defaults =
        ApiSettings.at(config.api().listen().host(), config.api().listen().port());
    return new ApiSettings(
        defaults.host(),
        defaults.port(),
        defaults.eventLoops(),
        defaults.readers(),
        defaults.maxCallsPerConnection(),
        defaults.maxMetadataBytes(),
        OpenFiles.ofThisProcess().connections(wantedConnections(config)),
        config.node().stopTimeout(),
        config.etcd().listen().map(at -> etcd(config, at)),
        config.web().listen().map(at -> web(config.web(), at)));
  }

  /** The limit on client connections, if there are enough descriptors. */
  static int wantedConnections(StoreConfig config) {
    StoreConfig.Api api = config.api();
    return api.maxConnections() == 0
        ? ApiSettings.defaultConnections(config.node().heapBytes())
        : api.maxConnections();
  }

  private static EtcdSettings etcd(StoreConfig config, Endpoint at) {
    StoreConfig.Etcd etcd = config.etcd();
    return new EtcdSettings(
        at.host(),
        at.port(),
        etcd.advertise().isEmpty() ? List.of(etcdUrl(config, at)) : etcd.advertise(),
        etcd.progressInterval(),
        new EtcdLimits(etcd.maxTxnOps(), (int) etcd.maxRequestBytes()),
        config.node().dataDir(),
        etcd.name(),
        !etcd.plaintext().isEmpty(),
        etcd.tokenTtl(),
        etcd.gateway(),
        ownHosts(config),
        config.web().origins());
  }

  /** The host names that the operator has given this node. */
  private static List<String> ownHosts(StoreConfig config) {
    StoreConfig.Etcd etcd = config.etcd();
    return Stream.of(
            config.web().hosts().stream(),
            Stream.of(config.address().api(), config.http().listen().host()),
            Stream.concat(etcd.listen().stream(), etcd.otherListeners().stream())
                .map(Endpoint::host),
            etcd.advertise().stream().map(url -> url.replaceAll("^\\w+://|/$", "")))
        .flatMap(hosts -> hosts)
        .toList();
  }

  private static String etcdUrl(StoreConfig config, Endpoint at) {
    boolean encrypted =
        config.tls().mode() == NodeTls.Mode.REQUIRE || !config.etcd().cert().isEmpty();
    String api = config.address().api();
    boolean isWildcard = at.host().matches("0\\.0\\.0\\.0|[0:]+");
    return (encrypted && !config.etcd().isPlaintext(at) ? "https://" : "http://")
        + (isWildcard ? api.substring(0, api.lastIndexOf(':') + 1) + at.port() : at);
  }

  private static WebSettings web(StoreConfig.Web web, Endpoint at) {
    return new WebSettings(at.host(), at.port(), web.hosts(), web.origins());
  }

  static ReportSettings reports(StoreConfig.Members members) {
    return new ReportSettings(
        members.reportThresholdPercent(),
        members.reportInterval(),
        members.reportWritesPerSecond());
  }

  static HttpSettings http(StoreConfig config, StoreConfig.Http at) {
    return new HttpSettings(
        at.listen().host(),
        at.listen().port(),
        at.tls(),
        ownHosts(config),
        config.etcd().hasOwnTls(),
        !config.etcd().name().isEmpty());
  }

  /**
   * A single node may have no secret. It gets a random one, so that no caller can impersonate a
   * peer.
   */
  static PeerIdentity identity(StoreConfig config) {
    List<String> secrets = CredentialRefresh.secrets(config);
    if (secrets.contains(PeerSchemes.PUBLIC_SECRET)
        && config.tls().mode() != NodeTls.Mode.REQUIRE) {
      throw new StartException(
          "node %s cannot start: the cluster secret %s is public, so it needs https. Finish rotating it first"
              .formatted(config.node().id(), PeerSchemes.PUBLIC_SECRET),
          null,
          StartException.INPUT);
    }
    if (secrets.isEmpty()) {
      byte[] random = new byte[GENERATED_SECRET_BYTES];
      new SecureRandom().nextBytes(random);
      secrets = List.of(HexFormat.of().formatHex(random));
    }
    return new PeerIdentity(peerId(config), secrets);
  }

  /** The id under which peers know this server. */
  static String peerId(StoreConfig config) {
    return (config.relay().isOn() ? PeerIdentity.RELAY : "") + config.node().id();
  }

  static LifecycleSettings lifecycle(StoreConfig config) {
    StoreConfig.Cluster cluster = config.cluster();
    return new LifecycleSettings(
        cluster.nodes().size(),
        cluster.join(),
        cluster.founding() == StoreConfig.Founding.ALL,
        cluster.rejoin() != StoreConfig.Rejoin.OFF,
        cluster.rejoin() == StoreConfig.Rejoin.DAMAGED && !config.relay().isOn(),
        !(cluster.secret() + cluster.secretFile()).isEmpty()
            && config.node().knownFeatureLevel() >= FeatureLevels.INCARNATIONS);
  }
}
