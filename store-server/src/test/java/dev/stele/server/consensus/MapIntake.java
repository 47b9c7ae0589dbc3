// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.port.Manifest;
import dev.stele.server.port.Receiver;
import java.io.ByteArrayOutputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongConsumer;

/** Receives copies of states, in memory. */
final class MapIntake implements Receiver {
  /** Why it refuses all copies; null when it accepts them. */
  volatile String refusal;

  volatile boolean damaged;
  volatile Runnable onVerified = () -> {};
  volatile Optional<Manifest> whole = Optional.empty();
  private Optional<Manifest> incoming = Optional.empty();
  private final Map<String, ByteArrayOutputStream> files = new HashMap<>();

  @Override
  public synchronized Staging begin(Manifest manifest) throws RefusedException {
    if (refusal != null) {
      throw new RefusedException(refusal);
    }
    if (!incoming.equals(Optional.of(manifest))) {
      files.clear();
      manifest.files().forEach(file -> files.put(file.name(), new ByteArrayOutputStream()));
      incoming = Optional.of(manifest);
    }
    return new InMemory(manifest);
  }

  synchronized byte[] file(String name) {
    return files.get(name).toByteArray();
  }

  private final class InMemory implements Staging {
    private final Manifest manifest;

    InMemory(Manifest manifest) {
      this.manifest = manifest;
    }

    @Override
    public Optional<Missing> missing() {
      synchronized (MapIntake.this) {
        return manifest.files().stream()
            .filter(file -> files.get(file.name()).size() < file.bytes())
            .map(file -> {
              long there = files.get(file.name()).size();
              return new Missing(file.name(), there, file.bytes() - there);
            })
            .findFirst();
      }
    }

    @Override
    public void add(Missing at, byte[] bytes) {
      synchronized (MapIntake.this) {
        files.get(at.name()).writeBytes(bytes);
      }
    }

    @Override
    public void verify(LongConsumer progress) throws RefusedException {
      synchronized (MapIntake.this) {
        if (damaged) {
          damaged = false;
          files.values().forEach(ByteArrayOutputStream::reset);
          throw new RefusedException("its files are damaged");
        }
      }
      progress.accept(manifest.bytes());
      onVerified.run();
    }

    @Override
    public void complete() {
      whole = Optional.of(manifest);
    }

    @Override
    public void close() {}
  }
}
