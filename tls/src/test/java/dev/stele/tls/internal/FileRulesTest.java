// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.AclEntry;
import java.nio.file.attribute.AclEntryPermission;
import java.nio.file.attribute.AclEntryType;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.api.parallel.Resources;

final class FileRulesTest {
  @TempDir private Path directory;

  @Test
  @ResourceLock(Resources.GLOBAL)
  void destinationReplacesAnUnusableTemporaryDirectory() throws IOException {
    Path instead = Files.createDirectory(directory.resolve("work"));
    Files.writeString(instead.resolve("left"), "");
    String missing = directory.resolve("none").toString();
    String before = System.setProperty("java.io.tmpdir", missing);
    try {
      assertThat(TemporaryFiles.createDirectory("a-", instead))
          .isEqualTo(instead)
          .isEmptyDirectory();
      assertThatThrownBy(() -> TemporaryFiles.createDirectory("a-"))
          .hasMessageContainingAll("temporary directory " + missing, "java.io.tmpdir");
      assertThatThrownBy(() -> TemporaryFiles.createFile("a-", ""))
          .hasMessageContainingAll("temporary directory " + missing, "java.io.tmpdir");
    } finally {
      System.setProperty("java.io.tmpdir", before);
    }
  }

  @Test
  void windowsReservesDeviceNamesInEveryPartOfAPath() {
    assertThat(FileNames.reservedOnWindows("C:\\a\\aux.snap"))
        .hasValue("Windows reserves the name 'aux.snap'");
    assertThat(FileNames.reservedOnWindows("C:\\Con\\a")).isPresent();
    assertThat(FileNames.reservedOnWindows("C:\\auxiliary\\a.aux")).isEmpty();
  }

  @Test
  void aclIsPrivateIfOthersCanOnlyRead() {
    UserPrincipal user = () -> "user";
    UserPrincipal other = () -> "other";
    AclEntry own = allow(user, AclEntryPermission.values());
    assertThat(
            PrivateFiles.onlyWriters(
                List.of(own, allow(other, AclEntryPermission.READ_DATA)), Set.of(user)))
        .isTrue();
    assertThat(
            PrivateFiles.onlyWriters(
                List.of(own, allow(other, AclEntryPermission.ADD_FILE)), Set.of(user)))
        .isFalse();
    assertThat(PrivateFiles.onlyWriters(List.of(own, allow(other)), Set.of(user))).isFalse();
  }

  private static AclEntry allow(UserPrincipal user, AclEntryPermission... permissions) {
    return AclEntry.newBuilder()
        .setType(AclEntryType.ALLOW)
        .setPrincipal(user)
        .setPermissions(permissions)
        .build();
  }
}
