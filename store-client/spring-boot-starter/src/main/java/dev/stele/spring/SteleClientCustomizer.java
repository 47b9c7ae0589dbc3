// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.StoreClientBuilder;

/** A bean that changes the client's builder after the {@code stele.*} properties are applied. */
@FunctionalInterface
public interface SteleClientCustomizer {
  /** Changes the builder. Several customizers run in their {@code @Order}. */
  void customize(StoreClientBuilder client);
}
