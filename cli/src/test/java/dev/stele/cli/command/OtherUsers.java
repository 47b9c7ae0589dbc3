// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A user without rights, and a program {@code sudo} that makes a second such user of the first.
 * Neither may signal the other. Needs root, and a file system that changes users.
 */
public final class OtherUsers {
  private static final String FIRST = "65531";
  private static final String SECOND = "65532";
  private static final String SETPRIV = "/usr/bin/setpriv";

  private final Path folder;

  private OtherUsers(Path folder) {
    this.folder = folder;
  }

  /** Skips the test where this is not possible. */
  public static OtherUsers in(Path folder) throws IOException, InterruptedException {
    boolean root = ProcessHandle.current().info().user().orElse("").equals("root");
    assumeTrue(root && Files.isExecutable(Path.of(SETPRIV)), "needs root and setpriv");
    Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxrwxrwx"));
    Path change = Files.copy(Path.of(SETPRIV), folder.resolve("change"));
    Path sudo = folder.resolve("sudo");
    // Whether it may signal anybody at all is tried at a process of the first user.
    Files.writeString(
        sudo,
        """
        #!/bin/sh
        case "$*" in "-n kill -s 0 "*) exit ;; esac
        [ "$1" != -n ] || shift
        exec %s --ruid %s "$@"
        """
            .formatted(change, SECOND));
    Files.setPosixFilePermissions(sudo, PosixFilePermissions.fromString("rwxr-xr-x"));
    run("chown", SECOND, change.toString());
    run("chmod", "4755", change.toString());
    OtherUsers users = new OtherUsers(folder);
    Process tried = users.start(List.of("sudo"), List.of("true"), Map.of());
    assumeTrue(tried.waitFor() == 0, "the folder is on a file system that changes no users");
    return users;
  }

  private static void run(String... command) throws IOException, InterruptedException {
    assumeTrue(new ProcessBuilder(command).inheritIO().start().waitFor() == 0, command[0]);
  }

  /** Runs {@code command} and {@code more} behind it as the first user. */
  public Process start(List<String> command, List<String> more, Map<String, String> environment)
      throws IOException {
    List<String> line =
        new ArrayList<>(List.of(SETPRIV, "--reuid", FIRST, "--regid", FIRST, "--clear-groups"));
    line.addAll(command);
    line.addAll(more);
    ProcessBuilder builder = new ProcessBuilder(line).inheritIO();
    builder.environment().putAll(environment);
    builder.environment().merge("PATH", folder.toString(), (path, ours) -> ours + ":" + path);
    return builder.start();
  }
}
