// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.output.Json;
import dev.stele.snapshot.SnapshotHeader;
import tools.jackson.databind.node.ObjectNode;

/** A snapshot's metadata as JSON. */
final class SnapshotJson {
  private SnapshotJson() {}

  static ObjectNode of(SnapshotHeader header) {
    ObjectNode document =
        Json.object()
            .put("clusterId", header.clusterId())
            .put("epoch", header.epoch())
            .put("revision", header.revision())
            .put("committedRevision", header.committedRevision())
            .put("takenAt", header.takenAt().toString())
            .put("producer", header.producer());
    header
        .recovery()
        .filter(log -> log.term() > 0)
        .ifPresent(log -> document.put("term", log.term()));
    header.kinds().forEach(document.withArray("kinds")::add);
    return document;
  }
}
