// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.application;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.github.luben.zstd.Zstd;
import com.google.common.base.Preconditions;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.tls.TlsFiles;
import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import io.netty.util.internal.PlatformDependent;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.ObjectMapper;

/** The client that users get runs beside whatever versions of its libraries an application has. */
@Tag("integration")
final class OlderLibrariesIT {
  /** The packaged client and, for the application, older libraries: the build copies them there. */
  private static final Path JARS = Path.of("target", "application");

  private static final Path SLF4J_1 = Path.of("target", "unsupported", "slf4j-api.jar");

  private static final String INSIDE = "dev.stele.client.internal.inside.";

  /** In class files a package that was renamed follows the slash of its new place. */
  private static final Pattern OF_OTHERS =
      Pattern.compile("(?<![/.])(?:com/google|io/grpc|io/netty|io/perfmark|dev/stele/proto)/\\w");

  @Test
  void anApplicationWithOlderLibrariesUsesTheStore() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1);
        URLClassLoader loader =
            new URLClassLoader(classPath(), ClassLoader.getPlatformClassLoader())) {
      Object application =
          loader.loadClass(Application.class.getName()).getConstructor().newInstance();
      assertThat(application).isNotInstanceOf(Application.class).isInstanceOf(Consumer.class);
      @SuppressWarnings("unchecked")
      Consumer<String> program = (Consumer<String>) application;
      program.accept(cluster.endpoints().get(0));
      assertAHealthyClientLeavesSlf4jAlone(cluster.endpoints().get(0));
      // It leaves the application's flight recorder alone.
      Class<?> platform = loader.loadClass(INSIDE + PlatformDependent.class.getName());
      assertThat(platform.getMethod("isJfrEnabled").invoke(null)).isEqualTo(false);
    }
  }

  /** Only what serves the application's own gRPC channels may know classes that it brings. */
  @Test
  void noOtherClassOfTheClientMeetsTheApplicationsLibraries() throws IOException {
    assertThat(classesWith(OF_OTHERS))
        .containsExactlyInAnyOrder(
            "StoreNameResolver$ResolvedHosts.class",
            "StoreNameResolver.class",
            "StoreNameResolver$Follower.class",
            "StoreNameResolverProvider.class");
  }

  /** Writes and reads one fact. */
  public static final class HealthyClient implements Consumer<String> {
    @Override
    public void accept(String endpoints) {
      Duration timeout = Duration.ofSeconds(30);
      try (StoreClient store =
          StoreClient.builder()
              .endpoints(endpoints)
              .connectTimeout(timeout)
              .requestTimeout(timeout)
              .build()) {
        store.facts().put(Keys.desired("a"), DesiredState.replicas(3)).join();
        store.facts().get(Keys.desired("a")).join();
      }
    }
  }

  /** SLF4J would print a warning, because this application has no provider. */
  private static void assertAHealthyClientLeavesSlf4jAlone(String endpoint) throws Exception {
    Set<String> loaded = ConcurrentHashMap.newKeySet();
    try (URLClassLoader loader =
        new URLClassLoader(classPath(), ClassLoader.getPlatformClassLoader()) {
          @Override
          protected Class<?> findClass(String name) throws ClassNotFoundException {
            loaded.add(name);
            return super.findClass(name);
          }
        }) {
      @SuppressWarnings("unchecked")
      Consumer<String> program =
          (Consumer<String>)
              loader.loadClass(HealthyClient.class.getName()).getConstructor().newInstance();
      program.accept(endpoint);
    }
    assertThat(loaded)
        .contains(StoreClient.class.getName())
        .doesNotContain("org.slf4j.LoggerFactory");
  }

  @Test
  void aClientRefusesToStartOnSlf4j1() throws Exception {
    URL[] classPath =
        Stream.concat(Stream.of(SLF4J_1.toUri().toURL()), Stream.of(classPath()))
            .toArray(URL[]::new);
    try (URLClassLoader loader =
        new URLClassLoader(classPath, ClassLoader.getPlatformClassLoader())) {
      @SuppressWarnings("unchecked")
      Consumer<String> program =
          (Consumer<String>)
              loader.loadClass(Application.class.getName()).getConstructor().newInstance();
      assertThatIllegalStateException()
          .isThrownBy(() -> program.accept("127.0.0.1:" + FreePorts.find()))
          .withMessageContaining("stele-client needs SLF4J 2");
    }
  }

  private static List<String> classesWith(Pattern pattern) throws IOException {
    List<String> names = new ArrayList<>();
    try (JarFile jar = new JarFile(JARS.resolve("stele-client.jar").toFile())) {
      for (JarEntry entry : Collections.list(jar.entries())) {
        if (entry.getName().endsWith(".class")) {
          try (InputStream bytes = jar.getInputStream(entry)) {
            String text = new String(bytes.readAllBytes(), StandardCharsets.ISO_8859_1);
            if (pattern.matcher(text).find()) {
              names.add(entry.getName().replaceFirst(".*/", ""));
            }
          }
        }
      }
    }
    return names;
  }

  private static URL[] classPath() throws IOException {
    List<URL> urls = new ArrayList<>();
    try (Stream<Path> jars = Files.list(JARS)) {
      for (Path jar : jars.toList()) {
        urls.add(jar.toUri().toURL());
      }
    }
    Stream.of(
            Application.class,
            // What the client's POM asks for.
            KeyValue.class,
            Nullable.class,
            Observation.class,
            SnapshotReader.class,
            TlsFiles.class,
            Zstd.class,
            ObjectMapper.class,
            JsonParser.class,
            JsonProperty.class,
            // What the older gRPC asks for.
            Preconditions.class)
        .map(type -> type.getProtectionDomain().getCodeSource().getLocation())
        .forEach(urls::add);
    return urls.toArray(URL[]::new);
  }
}
