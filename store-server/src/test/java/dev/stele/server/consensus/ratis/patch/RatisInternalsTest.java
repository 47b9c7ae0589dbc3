// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RatisInternalsTest {
  private static final ClassLoader REAL = RaftServer.class.getClassLoader();

  @Test
  void theRatisOfThisBuildIsTheSupportedAndDocumentedOne() throws IOException {
    assertThat(RatisInternals.version(REAL)).contains(RatisInternals.VERSION);
    assertThat(RatisInternals.get()).isNotNull();
    assertThat(Path.of("../docs/internals/ratis-patches.md"))
        .content()
        .contains("Ratis " + RatisInternals.VERSION);
  }

  @Test
  void anotherVersionIsRejected() {
    assertThatThrownBy(() -> RatisInternals.verify(new OtherRatis("3.2.1", "")))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("requires Apache Ratis 3.3.1", "has Ratis 3.2.1", "ratis-server");
  }

  @Test
  void aRepackagedRatisWithoutAVersionIsAccepted() {
    assertThat(RatisInternals.verify(new OtherRatis(null, ""))).isNotNull();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "getRole",
        "getState",
        "startAsPeer",
        "serverExecutor",
        "transitionRole",
        "getFollowerState",
        "outstandingOp",
        "configurationManager",
        "addRaftConfigurationImpl",
        "getStateMachineUpdater",
        "awaitForSignal",
        "changeToFollower",
        "getVotedFor",
        "grantVote",
        "persistMetadata",
        "lastRpcTime",
        "getLeaderState",
        "checkLeadership",
        "catchUp",
        "stagingState",
        "NOPROGRESS"
      })
  void aMissingMemberIsNamed(String member) throws IOException {
    assertThatThrownBy(() -> RatisInternals.verify(new OtherRatis(null, member)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("requires Apache Ratis 3.3.1", "incompatible", member);
    assertThat(Files.readString(Path.of("../docs/internals/ratis-patches.md"))).contains(member);
  }

  /** The real Ratis, with another version or with one member renamed. */
  private static final class OtherRatis extends ClassLoader {
    private final @Nullable String version;
    private final String member;

    OtherRatis(@Nullable String version, String member) {
      super(REAL);
      this.version = version;
      this.member = member;
    }

    @Override
    public @Nullable InputStream getResourceAsStream(String name) {
      return version == null
          ? null
          : new ByteArrayInputStream(("version=" + version).getBytes(ISO_8859_1));
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (!name.startsWith("org.apache.ratis.server.impl.")) {
        return super.loadClass(name, resolve);
      }
      Class<?> loaded = findLoadedClass(name);
      return loaded == null ? renamed(name) : loaded;
    }

    private Class<?> renamed(String name) throws ClassNotFoundException {
      try (InputStream in = REAL.getResourceAsStream(name.replace('.', '/') + ".class")) {
        String code = new String(in.readAllBytes(), ISO_8859_1);
        if (!member.isEmpty()) {
          // In the constant pool, a name follows its length.
          String length = "\0" + (char) member.length();
          code = code.replace(length + member, length + "X" + member.substring(1));
        }
        byte[] bytes = code.getBytes(ISO_8859_1);
        return defineClass(name, bytes, 0, bytes.length);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }
  }
}
