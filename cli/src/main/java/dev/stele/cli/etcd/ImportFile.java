// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.proto.etcd.KeyValue;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotSummary;
import dev.stele.snapshot.SnapshotWriter;
import java.io.IOException;
import java.io.OutputStream;

/** Writes etcd's leases and keys to a portable snapshot. */
final class ImportFile implements AutoCloseable {
  private final SnapshotWriter writer;
  private final ImportFacts facts;

  /**
   * What a file contains.
   *
   * @param keysWithMissingLease keys whose lease etcd has lost, and which were imported without one
   */
  record Imported(
      long revision, long keys, long leases, long keysWithMissingLease, SnapshotSummary summary) {}

  /** Writes everything that precedes the keys. */
  ImportFile(OutputStream out, ImportFacts facts) throws IOException {
    this.facts = facts;
    this.writer = new SnapshotWriter(out, facts.header());
    for (SnapshotFact fact : facts.leasesAndPermissions()) {
      writer.write(fact);
    }
  }

  /** Adds the next key. */
  void add(KeyValue entry) throws IOException {
    writer.write(facts.of(entry));
  }

  /** Writes the trailer, without which no reader accepts the file. */
  Imported finish() throws IOException {
    return new Imported(
        facts.header().revision(),
        facts.keys(),
        facts.leases(),
        facts.keysWithMissingLease(),
        writer.finish());
  }

  @Override
  public void close() {
    writer.close();
  }
}
