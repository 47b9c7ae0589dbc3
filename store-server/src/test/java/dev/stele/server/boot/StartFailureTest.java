// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.stele.server.boot.NodeStarter.ListenFailure;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.port.StoreFault;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Checks what an operator sees when a node does not start: one line and the exit code. */
final class StartFailureTest {
  private static final Endpoint ADDRESS = new Endpoint("10.1.2.3", 7401);

  private static StartException listening(Throwable cause) {
    return catchThrowableOfType(
        StartException.class,
        () ->
            ListenFailure.bindOrExplain(
                "n0",
                "raft.listen",
                ADDRESS,
                () -> {
                  throw new IOException("cannot start Raft", new IOException("no", cause));
                }));
  }

  private static void says(StartException trouble, int exitCode, String... words) {
    assertThat(trouble).hasMessageContainingAll(words);
    assertThat(trouble.getMessage()).startsWith("node n0 cannot start: ").hasLineCount(1);
    assertThat(trouble.exitCode()).isEqualTo(exitCode);
  }

  @Test
  void unusableAddressIsReportedWithItsConfigKey() {
    says(
        listening(new BindException("Address already in use")),
        3,
        "raft.listen 10.1.2.3:7401 is in use by another process");
    says(
        listening(new IOException("bind(..) failed with error(-98): Address already in use")),
        3,
        "is in use");
    says(
        listening(new BindException("Cannot assign requested address")),
        3,
        "raft.listen 10.1.2.3:7401 is not an address of this machine");
    says(listening(new BindException("Permission denied")), 2, "Use a port of 1024 or higher");
    says(listening(new UnresolvedAddressException()), 3, "an unknown host: 10.1.2.3");
  }

  /** These were reported as disk failures. */
  @Test
  void aPortCanFailWithoutABindError() {
    // When two processes bind one port at the same time, the second fails only when it listens.
    says(
        listening(new IOException("listen(..) failed with error(-98): Address already in use")),
        3,
        "raft.listen 10.1.2.3:7401 is in use");
    // An IPv6 address on a machine without IPv6.
    says(listening(new UnsupportedAddressTypeException()), 2, "address of this machine");
  }

  private static StartException opening(Throwable cause) {
    return StartFailure.of("n0", Path.of("").toAbsolutePath(), cause);
  }

  @Test
  void distinguishesDiskFailuresFromPermissionErrors() {
    says(
        opening(new UncheckedIOException(new IOException("No space left on device"))),
        74,
        "the disk is full",
        "Free some space");
    says(opening(new IOException("Input/output error")), 74, "the disk failed");
    says(
        opening(new IOException("can't open", new AccessDeniedException("/data/raft"))),
        2,
        "node.data-dir ",
        "/data/raft (permission denied)",
        "a directory that this process can write to");
    says(
        opening(
            new IllegalStateException("x", new IOException("/data/store: Read-only file system"))),
        2,
        "Read-only file system");
  }

  @Test
  void otherFailuresListEachCauseOnce() {
    IllegalStateException cause = new IllegalStateException("the marker\nis gone");
    says(
        opening(new IllegalStateException("not opened: " + cause.getMessage(), cause)),
        3,
        "not opened: the marker is gone");
    assertThat(opening(new IllegalStateException("x", cause)).getMessage())
        .isEqualTo("node n0 cannot start: x: the marker is gone");
  }

  @Test
  void aNewerFormatIsPermanentAndAMissingFileIsNoFailedDisk() {
    says(opening(new StoreFault("it has format 99")), 2, "format 99");
    says(opening(new IOException("9.sst: No such file or directory")), 74, "a file is missing");
  }
}
