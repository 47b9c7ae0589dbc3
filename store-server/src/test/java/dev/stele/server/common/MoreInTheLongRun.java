// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/** Gives a slow property that names its tries ten times as many in the long run. */
public final class MoreInTheLongRun implements AroundPropertyHook {
  @Override
  public PropertyExecutionResult aroundProperty(
      PropertyLifecycleContext context, PropertyExecutor property) {
    int tries = context.attributes().tries().orElseThrow();
    context.attributes().setTries(tries * Integer.getInteger("simulations", 1));
    return property.execute();
  }
}
