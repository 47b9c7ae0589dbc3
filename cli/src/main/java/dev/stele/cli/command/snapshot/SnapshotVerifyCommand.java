// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.FactProgress;
import dev.stele.cli.output.Json;
import dev.stele.snapshot.Identities;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotHeader.Recovery;
import dev.stele.snapshot.SnapshotVerifier;
import dev.stele.snapshot.Verification;
import dev.stele.snapshot.Verification.Damage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele snapshot verify}. */
@Command(
    name = "verify",
    header = "Verify a snapshot file.",
    description = {
      "Checks every byte, and shows the file's cluster, revision and any damage."
          + " Needs no cluster.",
      "Exits with code 0 if the file is intact, and 1 if not."
    },
    footer = {
      "  stele snapshot verify backup.snapshot",
      "  stele snapshot verify backup.snapshot -o json | jq .damages"
    })
public final class SnapshotVerifyCommand extends OutputCommand {

  @Parameters(paramLabel = "FILE", description = "The snapshot, or - for standard input.")
  private Path file = Path.of("");

  @Mixin private IdentityOption identity = new IdentityOption();

  @Override
  public Integer call() throws IOException {
    Identities identities = identity.read(terminal());
    Path path = FileArguments.readable(terminal(), "FILE", file, Long.MAX_VALUE);
    Verification verified = verify(path, identities, Math.max(1, Files.size(path)));
    for (Damage damage : verified.damages()) {
      if (damage.problem() == Problem.ENCRYPTED || damage.problem() == Problem.COMPRESSED) {
        // The file may well be sound, so this is no verdict.
        throw new SnapshotException(damage.problem(), damage.offset(), damage.message());
      }
    }
    show(json(verified), () -> print(verified));
    return verified.isSound() ? ExitCode.OK : ExitCode.REFUSED;
  }

  private Verification verify(Path path, Identities identities, long size) throws IOException {
    try (FactProgress progress = new FactProgress(terminal())) {
      return SnapshotVerifier.verify(
          path, identities, bytes -> progress.show("verified %d %%", bytes * 100 / size));
    }
  }

  private void print(Verification verified) {
    verified
        .header()
        .ifPresent(header -> {
          terminal()
              .out()
              .printf(
                  Locale.ROOT,
                  "cluster %s, epoch %d, revision %d, taken at %s%n",
                  header.clusterId(),
                  header.epoch(),
                  header.revision(),
                  header.takenAt());
          header.recovery().ifPresent(log -> print(log, header.revision()));
          print(contents(header, verified));
        });
    for (Damage damage : verified.damages()) {
      print(damage.problem() + ": " + damage.message());
    }
    print(verified.isSound() ? "sound" : "NOT SOUND: do not restore it");
  }

  private void print(Recovery log, long revision) {
    print(
        String.format(
            Locale.ROOT,
            "recovered from a data directory: term %s, committed revision %d",
            log.term() > 0 ? Long.toString(log.term()) : "unknown",
            log.committedRevision()));
    if (log.committedRevision() < revision) {
      print(
          "later revisions may be uncommitted, so a file with a lower revision may be newer. Choose a file with 'stele snapshot choose'");
    }
  }

  private static String contents(SnapshotHeader header, Verification verified) {
    String kinds = header.isWhole() ? "all kinds" : "only " + String.join(", ", header.kinds());
    return String.format(
        Locale.ROOT, "%,d facts, %,d bytes, %s", verified.facts(), verified.bytes(), kinds);
  }

  private static ObjectNode json(Verification verified) {
    ObjectNode document = verified.header().map(SnapshotJson::of).orElseGet(Json::object);
    document
        .put("sound", verified.isSound())
        .put("facts", verified.facts())
        .put("bytes", verified.bytes())
        .put("sha256", verified.sha256().orElse(null));
    ArrayNode damages = document.putArray("damages");
    for (Damage damage : verified.damages()) {
      damages
          .addObject()
          .put("problem", damage.problem().name())
          .put("offset", damage.offset())
          .put("message", damage.message());
    }
    return document;
  }
}
