// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.registry.StoreNameResolverProvider;

/** Connects the application's own gRPC to {@link Services service discovery}. */
public final class GrpcTargets {
  private GrpcTargets() {}

  /**
   * Enables {@code stele:///} targets. Only the module path needs this call, once, before the first
   * such channel is built: a module cannot provide a service of an optional dependency.
   */
  public static void register() {
    StoreNameResolverProvider.register();
  }
}
