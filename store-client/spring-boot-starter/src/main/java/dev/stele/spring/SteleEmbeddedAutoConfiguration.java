// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.ConnectionStatus;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.NodeMeters;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.NodeTls;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.spring.internal.EmbeddedNames;
import dev.stele.spring.internal.WithoutCredentials;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AbstractDependsOnBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.AnyNestedCondition;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindResult;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** Runs a node if {@code stele.embedded.*} is set, and connects the client to its cluster. */
@AutoConfiguration
@ConditionalOnProperty(
    name = {"stele.enabled", "stele.embedded.enabled"},
    matchIfMissing = true)
@Conditional(SteleEmbeddedAutoConfiguration.AnyPropertyIsSet.class)
@EnableConfigurationProperties(SteleEmbeddedProperties.class)
public class SteleEmbeddedAutoConfiguration {
  private static final String SERVER = "dev.stele.server.boot.StoreServer";

  /** Runs before any bean is created, because a misspelled name may be why one would fail. */
  @Bean
  static BeanFactoryPostProcessor steleEmbeddedNameCheck(ConfigurableEnvironment environment) {
    return _ -> UnknownProperties.refuseEmbedded(environment);
  }

  static final class AnyPropertyIsSet implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return EmbeddedNames.isAnySet(Binder.get(context.getEnvironment()));
    }
  }

  /** Spring Boot refuses to start if a health group names a missing component. */
  static final class NodeHealthIsWanted extends AnyNestedCondition {
    NodeHealthIsWanted() {
      super(ConfigurationPhase.PARSE_CONFIGURATION);
    }

    @ConditionalOnExpression(SteleAutoConfiguration.HEALTH_ENABLED)
    static final class Enabled {}

    @Conditional(AGroupNamesTheNode.class)
    static final class InAGroup {}
  }

  static final class AGroupNamesTheNode implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return Binder.get(context.getEnvironment())
          .bind("management.endpoint.health.group", Bindable.mapOf(String.class, String.class))
          .orElse(Map.of())
          .values()
          .stream()
          .anyMatch(names -> names.contains("steleNode"));
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnMissingClass(SERVER)
  static class MissingDependency {
    MissingDependency() {
      throw new IllegalStateException(
          "stele.embedded.* is set, but the application has no node to run: add the dependency"
              + " dev.stele:stele-embedded");
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = SERVER)
  static class Node {
    @Bean
    SteleNode steleNode(SteleEmbeddedProperties properties, ConfigurableEnvironment environment) {
      if (TestNode.isWanted(environment)) {
        return TestNode.start(properties, environment);
      }
      NodeSettings settings = NodeSettings.of(properties, environment);
      return settings.isListed()
          ? new SteleNode(settings.build(), properties.restart())
          : new SteleNode(settings.build(), settings.id(), false, () -> {});
    }

    @Bean
    static BeanPostProcessor steleTestCredentials(ConfigurableEnvironment environment) {
      return new WithoutCredentials(() -> TestNode.dropsCredentials(environment));
    }

    @Bean
    static BeanFactoryPostProcessor steleTestOverrides(ConfigurableEnvironment environment) {
      return beans -> TestOverrides.add(beans, environment);
    }

    /** So that every client, also one of the application, closes while the node still runs. */
    @Bean
    static BeanFactoryPostProcessor steleClientsDependOnTheNode() {
      return new AbstractDependsOnBeanFactoryPostProcessor(StoreClient.class, "steleNode") {};
    }

    /** First, so that the application's customizers can override it. */
    @Bean
    @Order(Ordered.HIGHEST_PRECEDENCE)
    SteleClientCustomizer steleEmbeddedCluster(
        SteleNode node, SteleProperties properties, ConfigurableEnvironment environment) {
      StoreConfig config = node.config();
      boolean hasEndpoints =
          TestNode.isWanted(environment)
              ? TestNode.hasOwnEndpoints(environment)
              : Binder.get(environment)
                  .bind("stele.endpoints", Bindable.listOf(String.class))
                  .isBound();
      return client -> {
        if (!hasEndpoints) {
          client.endpoints(
              Stream.concat(
                      Stream.of(config.address()).filter(own -> !node.isClientOnly()),
                      config.cluster().nodes().stream())
                  .map(NodeAddress::api)
                  .distinct()
                  .toList());
          // The JVM's proxy is for the application's calls to the outside.
          client.useProxy(false);
        }
        StoreConfig.Tls tls = config.tls();
        if (properties.tls().ca() == null && usesNodeCertificate(tls, environment)) {
          try {
            client.tls(Path.of(tls.ca()), Path.of(tls.cert()), Path.of(tls.key()));
          } catch (IllegalArgumentException unusable) {
            throw new IllegalStateException(
                "the Stele client cannot use the files of stele.embedded.tls.*: "
                    + unusable.getMessage()
                    + ". For instances without a node certificate, set stele.tls.* to a client's",
                unusable);
          }
        }
      };
    }

    /**
     * In the mode {@code allow}, only the operator knows whether all other nodes accept TLS yet,
     * and whether the client needs the certificate as its identity.
     */
    private static boolean usesNodeCertificate(StoreConfig.Tls tls, Environment environment) {
      if (tls.mode() != NodeTls.Mode.ALLOW) {
        return tls.mode() == NodeTls.Mode.REQUIRE;
      }
      String property = "stele.tls.use-node-certificate";
      BindResult<Boolean> chosen = Binder.get(environment).bind(property, Boolean.class);
      if (!chosen.isBound()) {
        LoggerFactory.getLogger(SteleNode.class)
            .warn(
                "tls.mode is allow, but the Stele client uses only TLS, so it cannot reach a node"
                    + " whose tls.mode is off. Set {}=false while there is such a node, and true"
                    + " afterwards",
                property);
      }
      return chosen.orElse(true);
    }

    private static SteleHealth health(SteleNode node, BeanFactory beans) {
      Map<String, Object> details = new LinkedHashMap<>();
      details.put("node", node.id());
      if (node.isClientOnly()) {
        // Like a node, it is ready only while the cluster can serve it.
        Duration timeout = beans.getBean(SteleProperties.class).healthTimeout();
        ConnectionStatus connection =
            SteleHealth.connection(beans.getBean(StoreClient.class), timeout);
        details.put("role", "CLIENT");
        node.whyOnlyAClient().ifPresent(why -> details.put("reason", why));
        connection.problem().ifPresent(why -> details.put("problem", why));
        return new SteleHealth(connection.isConnected(), details);
      }
      Optional<String> problem = node.whyNotReady();
      Leadership.Standing standing = node.server().leadership().standing();
      details.put("role", standing.role().name());
      standing.leader().ifPresent(leader -> details.put("leader", leader));
      details.put("revision", node.server().revision());
      details.put("restarts", node.restarts());
      problem.ifPresent(why -> details.put("problem", why));
      return new SteleHealth(problem.isEmpty(), details);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class Metrics {
      @Bean
      MeterBinder steleNodeMeters(SteleNode node) {
        return registry -> {
          node.observe(server -> new NodeMeters(server).bindTo(registry));
          Gauge.builder("stele.embedded.ready", node, it -> it.whyNotReady().isEmpty() ? 1 : 0)
              .description("1 while the embedded node is ready, or this instance is only a client")
              .register(registry);
          Gauge.builder("stele.embedded.client.only", node, it -> it.isClientOnly() ? 1 : 0)
              .description(
                  "1 if this instance runs no node, because it is not listed or was removed")
              .register(registry);
          FunctionCounter.builder("stele.embedded.restarts", node, SteleNode::restarts)
              .description("Restarts of the embedded node after a fatal error")
              .register(registry);
        };
      }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    @Conditional(NodeHealthIsWanted.class)
    static class NodeHealth {
      @Bean
      @ConditionalOnMissingBean(name = "steleNodeHealthIndicator")
      HealthIndicator steleNodeHealthIndicator(SteleNode node, BeanFactory beans) {
        return () -> health(node, beans).toHealth();
      }
    }
  }
}
