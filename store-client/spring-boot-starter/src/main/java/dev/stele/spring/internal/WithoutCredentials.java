// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.internal;

import dev.stele.spring.SteleProperties;
import java.util.function.BooleanSupplier;
import org.springframework.beans.factory.config.BeanPostProcessor;

/** For tests: the application's certificates and token are for its real cluster. */
public final class WithoutCredentials implements BeanPostProcessor {
  private final BooleanSupplier applies;

  public WithoutCredentials(BooleanSupplier applies) {
    this.applies = applies;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    return bean instanceof SteleProperties real && applies.getAsBoolean()
        ? new SteleProperties(
            real.endpoints(),
            real.requestTimeout(),
            real.connectTimeout(),
            real.sessions(),
            real.discovery(),
            new SteleProperties.Tls(null, null, null),
            null,
            null,
            real.autoStartup(),
            real.startupTimeout(),
            real.healthTimeout())
        : bean;
  }
}
