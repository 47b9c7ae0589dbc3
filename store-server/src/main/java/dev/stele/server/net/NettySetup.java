// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.snapshot.internal.NativeLoader;
import io.netty.buffer.ByteBufAllocator;
import java.nio.file.Path;

/** Netty's one-time initialization. */
public final class NettySetup {
  /** In stele-embedded, this name is relocated together with Netty. */
  private static final String FLIGHT_RECORDER = "io.netty.jfr.enabled";

  private NettySetup() {}

  /**
   * Keeps Netty from setting up the flight recorder for its buffers, and tells it where to unpack
   * its native library. Call it before any use.
   */
  public static void configure(Path dataDirectory) {
    NativeLoader.offer(dataDirectory);
    System.getProperties().putIfAbsent(FLIGHT_RECORDER, "false");
    NativeLoader.directNetty("io.netty.native.workdir");
  }

  /** Loads the native library and the allocator. */
  public static void load() {
    Object unusedPollers = LoopGroup.pollers();
    Object unusedAllocator = ByteBufAllocator.DEFAULT;
  }
}
