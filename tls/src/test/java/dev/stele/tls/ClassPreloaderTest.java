// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class ClassPreloaderTest {
  private static final String LIST =
      "io.grpc.A\ndev.stele.proto.B\ndev.stele.server.C\norg.apache.ratis.D\norg.apache.ratis.thirdparty.E\norg.rocksdb.F\n";

  @Test
  void requestsShadedNamesAndSkipsMissingClasses() throws InterruptedException {
    Set<String> requested = ConcurrentHashMap.newKeySet();
    CountDownLatch all = new CountDownLatch(6);
    ClassLoader loader =
        new ClassLoader(null) {
          @Override
          public InputStream getResourceAsStream(String name) {
            return new ByteArrayInputStream(LIST.getBytes(StandardCharsets.UTF_8));
          }

          @Override
          protected Class<?> findClass(String name) throws ClassNotFoundException {
            requested.add(name);
            all.countDown();
            throw new ClassNotFoundException(name);
          }
        };
    Class<?> owner =
        Proxy.newProxyInstance(loader, new Class<?>[0], (proxy, method, arguments) -> null)
            .getClass();

    try (ClassPreloader unused = ClassPreloader.start(owner, "inside.io.grpc")) {
      assertThat(all.await(30, TimeUnit.SECONDS)).isTrue();
    }

    assertThat(requested)
        .containsExactlyInAnyOrder(
            "inside.io.grpc.A",
            "inside.dev.stele.proto.B",
            "dev.stele.server.C",
            "inside.org.apache.ratis.D",
            "org.apache.ratis.thirdparty.E",
            "org.rocksdb.F");
  }
}
