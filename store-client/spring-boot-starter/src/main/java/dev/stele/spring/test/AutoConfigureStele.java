// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.test;

import dev.stele.server.testing.LocalCluster;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.test.context.ContextCustomizerFactories;
import org.springframework.test.context.TestExecutionListeners;

/**
 * Gives the application context of a Spring test its own in-process cluster, and sets {@code
 * stele.endpoints}. Inject {@link LocalCluster} to kill, pause or partition nodes; the faults are
 * undone after each test.
 *
 * <p>The cluster lives as long as the context. Test classes that share a cached context share the
 * cluster and its facts. Different contexts have different clusters, so their controllers never
 * compete for a lease.
 *
 * <p>The annotation turns an embedded node off, and then lets health groups name missing components
 * such as {@code steleNode}. Unless its {@code settings} configure TLS, the client ignores {@code
 * stele.tls.*} and the token. Imported configuration starts empty, and follows the test cluster.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@ContextCustomizerFactories(TestCluster.Factory.class)
@TestExecutionListeners(
    listeners = TestCluster.Recovery.class,
    mergeMode = TestExecutionListeners.MergeMode.MERGE_WITH_DEFAULTS)
public @interface AutoConfigureStele {
  /** The number of nodes, 1 to 9. */
  int nodes() default 1;

  /** Server configuration for every node, each {@code key=value}. */
  String[] settings() default {};
}
