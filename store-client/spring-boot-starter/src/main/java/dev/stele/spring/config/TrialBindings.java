// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.boot.context.properties.ConstructorBound;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.util.ClassUtils;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;

/**
 * Tests the environment without touching a bean. Rebinding is no test of a document: it skips
 * constructor-bound beans, which would fail the next start, and fails only after it has changed
 * others.
 */
final class TrialBindings {
  private static final Logger LOG = LoggerFactory.getLogger(TrialBindings.class);

  private TrialBindings() {}

  /** The trials that only convert values, and run no setter. */
  static List<Runnable> conversions(ConfigurableApplicationContext context, Binder binder) {
    // Another advisor may accept what the plain binder rejects. Rebinding then decides.
    boolean isAdvised =
        context.getBeanProvider(ConfigurationPropertiesBindHandlerAdvisor.class).stream()
            .anyMatch(advisor -> !(advisor instanceof PropertyDefaults));
    List<Runnable> trials =
        isAdvised ? new ArrayList<>() : passing(context, name -> convert(context, binder, name));
    trials.add(LogLevels.trial(context.getEnvironment()));
    return trials;
  }

  /** The trials that bind new instances of constructor-bound and validated beans. */
  static List<Runnable> validations(ConfigurableApplicationContext context) {
    return passing(context, name -> bindCopy(context, name));
  }

  /** Returns the trials that pass now, so that a failure after a change is due to that change. */
  private static List<Runnable> passing(
      ConfigurableApplicationContext context, Consumer<String> trial) {
    List<Runnable> trials = new ArrayList<>();
    for (String name : context.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      try {
        if (context.getBeanFactory().containsSingleton(name)) {
          trial.accept(name);
          trials.add(() -> trial.accept(name));
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot test new configuration for the bean {}: {}", name, Refusal.reason(e));
      }
    }
    return trials;
  }

  private static void convert(ConfigurableApplicationContext context, Binder binder, String name) {
    ConfigurationPropertiesBean bean = propertiesBean(context, context.getBean(name), name);
    if (bean.asBindTarget().getBindMethod() != BindMethod.VALUE_OBJECT
        && !bean.getAnnotation().ignoreInvalidFields()) {
      binder.bind(bean.getAnnotation().prefix(), bean.asBindTarget(), new ConvertOnly());
    }
  }

  private static ConfigurationPropertiesBean propertiesBean(
      ConfigurableApplicationContext context, Object bean, String name) {
    return Objects.requireNonNull(ConfigurationPropertiesBean.get(context, bean, name), name);
  }

  /** Hides the getters from the binder, and drops each value before it reaches a setter. */
  private static final class ConvertOnly implements BindHandler {
    @Override
    public <T> Bindable<T> onStart(
        ConfigurationPropertyName name, Bindable<T> target, BindContext context) {
      if (context.getDepth() > 0 || BindStep.isContainer(target)) {
        return target.withSuppliedValue(null);
      }
      return target.withBindRestrictions(Bindable.BindRestriction.NO_DIRECT_PROPERTY);
    }

    @Override
    public @Nullable Object onSuccess(
        ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
      // Without its element, the binder would not go on to the next of a list.
      return name.isLastElementIndexed() ? result : null;
    }

    @Override
    public @Nullable Object onFailure(
        ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
        throws Exception {
      // Other failures may be due to the dropped values.
      if (error instanceof ConversionFailedException || error instanceof BindException) {
        throw error;
      }
      return null;
    }
  }

  private static void bindCopy(ConfigurableApplicationContext context, String name) {
    Object bean = context.getBean(name);
    Class<?> type = ClassUtils.getUserClass(bean);
    Bindable<?> target = propertiesBean(context, bean, name).asBindTarget();
    if (target.getBindMethod() == BindMethod.VALUE_OBJECT) {
      ConstructorBound.from(context.getBeanFactory(), name, type);
    } else if (bean instanceof Validator || target.getAnnotation(Validated.class) != null) {
      context
          .getBean(ConfigurationPropertiesBindingPostProcessor.class)
          .postProcessBeforeInitialization(BeanUtils.instantiateClass(type), name);
    }
  }
}
