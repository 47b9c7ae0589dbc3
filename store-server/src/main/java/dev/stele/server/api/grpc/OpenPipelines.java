// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The open streams. Thread-safe. */
public final class OpenPipelines implements AutoCloseable {
  private final Set<PipelineStream> streams = ConcurrentHashMap.newKeySet();
  private volatile boolean closing;

  void began(PipelineStream stream) {
    streams.add(stream);
    if (closing) {
      stream.close();
    }
  }

  void ended(PipelineStream stream) {
    streams.remove(stream);
  }

  boolean isClosing() {
    return closing;
  }

  /** The node is stopping: refuses new calls, and ends the streams when all are answered. */
  @Override
  public void close() {
    closing = true;
    streams.forEach(PipelineStream::close);
  }
}
