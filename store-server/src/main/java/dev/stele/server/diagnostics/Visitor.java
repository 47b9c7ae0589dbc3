// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.server.port.Caller;
import dev.stele.server.request.Failure;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Who asks for a page.
 *
 * @param caller by its token or its certificate; anonymous without one
 * @param isLocal whether it is on this machine, and not a web page that a browser here has open
 * @param failure why its token is not taken; empty if it is, or if there is none
 */
public record Visitor(Caller caller, boolean isLocal, Optional<Failure> failure) {
  public static final Visitor ANYBODY = new Visitor(Caller.ANONYMOUS, false);

  /** Finds out who asks. */
  @FunctionalInterface
  public interface Finder {
    /**
     * @param channel the visitor's connection
     * @param token the value of the header {@code authorization}; null without it
     * @param host the value of the header {@code host}; null without it
     */
    CompletableFuture<Visitor> find(Channel channel, @Nullable String token, @Nullable String host);
  }

  public Visitor(Caller caller, boolean isLocal) {
    this(caller, isLocal, Optional.empty());
  }
}
