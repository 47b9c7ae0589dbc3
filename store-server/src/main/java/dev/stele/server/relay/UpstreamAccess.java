// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.proto.peer.v1.EntriesResponse;
import dev.stele.server.common.AnonymousCallers;
import dev.stele.server.common.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/**
 * Where the nodes refuse anonymous callers, so that a relay is never more open than they are. The
 * value is saved before any data, and is fixed until the relay reopens. That ends the streams which
 * an earlier value admitted. Only the feed thread calls {@link #learn}.
 */
final class UpstreamAccess {
  private static final String FILE = "anonymous";

  private final Path file;
  private final AnonymousCallers anonymous;
  private boolean saved;

  UpstreamAccess(Path directory, boolean hasData) throws IOException {
    file = directory.resolve(FILE);
    String text = Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    Optional<AnonymousCallers> known =
        Arrays.stream(AnonymousCallers.values()).filter(each -> each.name().equals(text)).findAny();
    saved = known.isPresent();
    anonymous = known.orElse(hasData ? AnonymousCallers.REFUSED : AnonymousCallers.ALLOWED);
  }

  AnonymousCallers anonymous() {
    return anonymous;
  }

  /** Saves what a node reports. Returns whether the relay must reopen to follow it. */
  boolean learn(EntriesResponse response) {
    AnonymousCallers reported =
        switch (response.getAnonymous()) {
          case ANONYMOUS_ALLOWED -> AnonymousCallers.ALLOWED;
          case ANONYMOUS_REFUSED_FOR_ETCD -> AnonymousCallers.REFUSED_FOR_ETCD;
          case ANONYMOUS_REFUSED, UNRECOGNIZED -> AnonymousCallers.REFUSED;
        };
    if (!saved || reported != anonymous) {
      try {
        DurableFiles.REAL.replace(file, reported.name().getBytes(StandardCharsets.US_ASCII));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      saved = true;
    }
    return reported != anonymous;
  }
}
