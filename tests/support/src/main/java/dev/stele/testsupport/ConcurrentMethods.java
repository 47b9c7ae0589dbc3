// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import java.util.List;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Turns on JUnit's parallel execution for a class with {@link Execution}, if that class is launched
 * alone. Maven launches each class alone when it has several JVMs.
 *
 * <p>A global setting would move all other tests into JUnit's small pool too. Their parallel
 * streams would use that pool, and their threads would become daemons.
 */
public final class ConcurrentMethods implements TestExecutionListener {
  private static final String ENABLED = "junit.jupiter.execution.parallel.enabled";

  @Override
  public void testPlanExecutionStarted(TestPlan plan) {
    List<TestIdentifier> classes =
        plan.getRoots().stream().flatMap(engine -> plan.getChildren(engine).stream()).toList();
    if (classes.size() == 1
        && classes.get(0).getSource().orElse(null) instanceof ClassSource source
        && source.getJavaClass().isAnnotationPresent(Execution.class)) {
      System.setProperty(ENABLED, "true");
    }
  }

  @Override
  public void testPlanExecutionFinished(TestPlan plan) {
    System.clearProperty(ENABLED);
  }
}
