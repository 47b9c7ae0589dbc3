// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.google.common.collect.ImmutableList;
import dev.stele.client.kind.Kinds;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** An application that has modules of Jackson 2 on its class path. */
final class Jackson2ModulesTest {
  private static final String JACKSON_2 = "com.fasterxml.jackson.databind.Module";
  private static final String NESTED = Jackson2ModulesTest.class.getName() + "$";

  record Machine(String zone) {}

  record Rack(ImmutableList<String> machines) {}

  public static final class MoneyModule extends SimpleModule {}

  public static final class GuavaModule extends SimpleModule {}

  public static final class Jdk8Module extends SimpleModule {}

  public static final class PortedModule extends SimpleModule {}

  static final class Jackson3 {
    public static final class PortedModule extends tools.jackson.databind.module.SimpleModule {}
  }

  @TempDir Path classPath;

  @Test
  void anUnknownModuleIsNamedOnceWithTheEdit() throws Exception {
    provide(JACKSON_2, "MoneyModule");
    assertThat(warnings(Machine.class))
        .singleElement()
        .asString()
        .contains(MoneyModule.class.getName(), "the kind k", "release for Jackson 3", "Kinds.of");
    assertThat(warnings(Machine.class)).isEmpty();
  }

  @Test
  void theModuleOfALibraryIsNamedOnlyForATypeThatUsesTheLibrary() throws Exception {
    provide(JACKSON_2, "GuavaModule");
    assertThat(warnings(Machine.class)).isEmpty();
    assertThat(warnings(Rack.class)).singleElement().asString().contains("GuavaModule");
  }

  @Test
  void aModuleThatJackson3HasIsNotNamed() throws Exception {
    provide(JACKSON_2, "Jdk8Module", "PortedModule");
    provide("tools.jackson.databind.JacksonModule", "Jackson3$PortedModule");
    assertThat(warnings(Machine.class)).isEmpty();
  }

  @Test
  void aBrokenModuleDoesNotFailTheKind() throws Exception {
    provide(JACKSON_2, "AbsentModule");
    assertThat(warnings(Machine.class)).singleElement().asString().contains("AbsentModule");
  }

  private void provide(String service, String... modules) throws IOException {
    Path services = Files.createDirectories(classPath.resolve("META-INF/services"));
    Files.write(services.resolve(service), List.of(modules).stream().map(NESTED::concat).toList());
  }

  private List<String> warnings(Class<?> type) throws Exception {
    Logger logger = (Logger) LoggerFactory.getLogger("dev.stele.client.internal.codec");
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger.addAppender(log);
    try (URLClassLoader application = application()) {
      var _ = Kinds.json("k", application.loadClass(type.getName()));
    } finally {
      logger.detachAppender(log);
    }
    return log.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
  }

  /** Has the service files and its own copy of this test's types. */
  private URLClassLoader application() throws IOException {
    Class<?> test = Jackson2ModulesTest.class;
    URL[] urls = {
      classPath.toUri().toURL(), test.getProtectionDomain().getCodeSource().getLocation()
    };
    return new URLClassLoader(urls, test.getClassLoader()) {
      @Override
      protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        return name.startsWith(test.getName()) && findLoadedClass(name) == null
            ? findClass(name)
            : super.loadClass(name, resolve);
      }
    };
  }
}
