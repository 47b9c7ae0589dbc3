// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.application;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.github.luben.zstd.Zstd;
import com.google.common.base.Preconditions;
import com.google.common.util.concurrent.internal.InternalFutures;
import com.google.protobuf.Message;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.tls.TlsFiles;
import io.grpc.NameResolver;
import io.micrometer.common.KeyValue;
import io.micrometer.observation.Observation;
import java.io.File;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleDescriptor.Exports;
import java.lang.module.ModuleFinder;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.ObjectMapper;

/** The shaded client is a module, and uses the application's own Protobuf and gRPC. */
@Tag("integration")
final class ModulePathIT {
  private static final Path CLIENT = Path.of("target", "application", "stele-client.jar");

  /** What the client's POM asks for. */
  private static final List<Class<?>> REQUIRED =
      List.of(
          SnapshotReader.class,
          TlsFiles.class,
          Zstd.class,
          Logger.class,
          Observation.class,
          KeyValue.class,
          ObjectMapper.class,
          JsonParser.class,
          JsonProperty.class);

  private static final String PROGRAM =
      """
      package app;

      import dev.stele.client.*;
      import dev.stele.client.kind.*;

      public class Main {
        public record Machine(String zone, int cpus) {}

        static <T> void store(StoreClient store, FactKind<T> kind, KindPolicy policy, T body) {
          store.facts().declare(kind, policy).join();
          store.facts().put(FactKey.of(kind, "a"), body).join();
          T read = store.facts().get(FactKey.of(kind, "a")).join().fact().get().body();
          System.out.println(kind + " " + read.equals(body));
        }

        public static void main(String[] arguments) {
          try (StoreClient store = StoreClient.builder().endpoints(arguments[0])
              .requestTimeout(java.time.Duration.ofMinutes(1)).build()) {
            BODY
          }
        }
      }
      """;

  @TempDir private Path directory;

  @Test
  void everyPackageButTheInternalOnesIsExported() {
    ModuleDescriptor module =
        ModuleFinder.of(CLIENT).find("dev.stele.client").orElseThrow().descriptor();
    assertThat(module.exports())
        .extracting(Exports::source)
        .containsExactlyInAnyOrderElementsOf(
            module.packages().stream().filter(name -> !name.contains(".internal")).toList());
  }

  @Tag("long")
  @Test
  void aModuleUsesItsOwnLibraries() throws Exception {
    String output =
        run(
            """
            requires com.google.protobuf;
            requires com.google.common;
            requires io.grpc;
            opens app to tools.jackson.databind;
            """,
            """
            var machine = Kinds.json("machine", Machine.class);
            store(store, machine, KindPolicy.of(machine), new Machine("eu", 8));
            var text = com.google.protobuf.StringValue.of("text");
            store(store, Kinds.protobuf("message", text.getDefaultInstanceForType()), KindPolicy.bytes(), text);
            GrpcTargets.register();
            System.out.println(io.grpc.NameResolverRegistry.getDefaultRegistry().getProviderForScheme("stele"));
            """,
            Message.class,
            NameResolver.class,
            Preconditions.class,
            InternalFutures.class);
    assertThat(output).contains("machine true", "message true", "StoreNameResolverProvider");
  }

  @Tag("long")
  @Test
  void thoseLibrariesAreOptionalAndAClosedPackageIsNamed() throws Exception {
    String output =
        run(
            "",
            """
            store(store, Kinds.json("text"), KindPolicy.json(), "1");
            try {
              Kinds.json("machine", Machine.class);
            } catch (IllegalStateException e) {
              System.out.println(e.getMessage());
            }
            """);
    assertThat(output).contains("text true", "opens app to tools.jackson.databind");
  }

  private String run(String directives, String body, Class<?>... libraries) throws Exception {
    Path descriptor =
        Files.writeString(
            directory.resolve("module-info.java"),
            "module app { requires dev.stele.client; " + directives + "}");
    Path main = Files.writeString(directory.resolve("Main.java"), PROGRAM.replace("BODY", body));
    String classes = directory.resolve("app").toString();
    String modules =
        Stream.concat(REQUIRED.stream(), Stream.of(libraries))
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation())
            .map(jar -> Path.of(URI.create(jar.toString())) + File.pathSeparator)
            .collect(Collectors.joining("", "", CLIENT.toString()));
    int compiled =
        ToolProvider.findFirst("javac")
            .orElseThrow()
            .run(
                System.out,
                System.err,
                "-proc:none",
                "-p",
                modules,
                "-d",
                classes,
                descriptor.toString(),
                main.toString());
    assertThat(compiled).isZero();
    try (LocalCluster cluster = LocalCluster.start(1)) {
      Process java =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-XX:TieredStopAtLevel=1",
                  "-p",
                  modules + File.pathSeparator + classes,
                  "-m",
                  "app/app.Main",
                  cluster.endpoints().get(0))
              .redirectErrorStream(true)
              .start();
      try {
        String output = new String(java.getInputStream().readAllBytes(), UTF_8);
        assertThat(java.waitFor()).as(output).isZero();
        return output;
      } finally {
        java.destroyForcibly();
      }
    }
  }
}
