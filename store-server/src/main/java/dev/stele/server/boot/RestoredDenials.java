// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.port.Caller;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;

/**
 * Refuses to restore a cluster whose nodes the snapshot denies, because they could never elect a
 * leader. Dropping the denials instead would readmit the removed nodes' certificates.
 */
final class RestoredDenials {
  private RestoredDenials() {}

  static void requireNone(Permissions permissions, StoreConfig config) throws RestoreException {
    List<String> denied =
        config.cluster().nodes().stream()
            .map(node -> node.id())
            .filter(id -> permissions.isDenied(node(config, id)))
            .toList();
    if (!denied.isEmpty()) {
      throw new RestoreException(
          ("the snapshot denies the node ids %s, as it does for every node that was removed, so the"
                  + " other nodes would refuse them. Give these nodes new ids in cluster.nodes and"
                  + " node.id, with certificates from 'stele cert node NEW-ID --host HOST', and"
                  + " restore again")
              .formatted(String.join(", ", denied)));
    }
    if (self(config).filter(permissions::isDenied).isPresent()) {
      throw new RestoreException(
          ("the snapshot denies the certificate in %s. Replace it with 'stele cert node %s --host"
                  + " HOST --replace', and restore again")
              .formatted(config.tls().cert(), config.node().id()));
    }
  }

  private static Principal node(StoreConfig config, String id) {
    return config.tls().mode() == NodeTls.Mode.OFF
        ? Caller.nodeWithSecret(id).principal()
        : new Principal(
            CertificateName.node(config.cluster().name(), id).uri(), Principal.Kind.NODE, "");
  }

  /** This node with its certificate. Empty without one: it may be installed after the restore. */
  private static Optional<Principal> self(StoreConfig config) {
    if (config.tls().mode() == NodeTls.Mode.OFF) {
      return Optional.empty();
    }
    try {
      X509Certificate own = PemFiles.certificates(Path.of(config.tls().cert())).get(0);
      String name = node(config, config.node().id()).name();
      return Optional.of(
          new Principal(name, Principal.Kind.NODE, CertificateName.fingerprint(own))
              .withPublicKey(CertificateName.keyFingerprint(own)));
    } catch (CertificateProblem notYet) {
      return Optional.empty();
    }
  }
}
