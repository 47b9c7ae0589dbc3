// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.ChildJvm;
import dev.stele.server.testing.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StartClassesIT {
  /** Each stands for dozens or hundreds of classes. */
  private static final List<String> UNUSED =
      List.of(
          "com.fasterxml.jackson.databind.ObjectMapper",
          "com.google.common.cache.LocalCache",
          "dev.stele.proto.etcd.",
          "dev.stele.proto.v1.DiagnosticsGrpc",
          "io.github.bucket4j.local.",
          "io.grpc.reflection.",
          "jdk.jfr.internal.MetadataRepository",
          "org.apache.ratis.thirdparty.io.netty.channel.");

  public static void main(String[] none) throws InterruptedException {
    LocalCluster.start(1).close();
    System.exit(0);
  }

  @Test
  void singleNodeLoadsNoUnusedLibrary(@TempDir Path directory) throws Exception {
    Path output = directory.resolve("output");
    Process node =
        ChildJvm.of(List.of("-Xlog:class+load:file=classes:none"), StartClassesIT.class)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(node.waitFor(3, TimeUnit.MINUTES)).isTrue();
      assertThat(node.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      node.destroyForcibly();
    }

    assertThat(Files.readAllLines(directory.resolve("classes")))
        .anyMatch(line -> line.startsWith(StoreServer.class.getName()))
        .filteredOn(line -> UNUSED.stream().anyMatch(line::startsWith))
        .isEmpty();
  }
}
