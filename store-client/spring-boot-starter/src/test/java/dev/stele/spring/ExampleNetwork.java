// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.stream.Stream;

/**
 * A network namespace for each instance, on a bridge in the sandbox of this process. The fault
 * tests have a larger one, on which this module cannot depend.
 */
final class ExampleNetwork {
  private final int size;

  /** Runs a command in namespaces that end with it, along with all their processes. */
  static String[] sandboxed(String... command) {
    return prefixed("unshare --map-root-user --net --pid --kill-child --mount-proc", command);
  }

  static boolean isAvailable() throws InterruptedException {
    try {
      return new ProcessBuilder(sandboxed("ip", "link", "add", "type", "veth")).start().waitFor()
          == 0;
    } catch (IOException noUnshare) {
      return false;
    }
  }

  ExampleNetwork(int size) throws IOException, InterruptedException {
    assertThat(ProcessHandle.current().pid()).as("process id in a sandbox").isOne();
    this.size = size;
    run("mount -t tmpfs tmpfs /run");
    run("ip link add br0 type bridge");
    run("ip addr add " + host(size) + "/24 dev br0");
    run("ip link set br0 up");
    for (int i = 0; i < size; i++) {
      run("ip netns add n" + i);
      run("ip link add v" + i + " type veth peer name eth0 netns n" + i);
      run("ip link set v" + i + " master br0 up");
      run("ip -n n" + i + " addr add " + host(i) + "/24 dev eth0");
      run("ip -n n" + i + " link set eth0 up");
      run("ip -n n" + i + " link set lo up");
    }
  }

  static String host(int instance) {
    return "10.77.0." + (instance + 1);
  }

  static String[] at(int instance, String... command) {
    return prefixed("nsenter --net=/run/netns/n" + instance, command);
  }

  /** Silently drops all packets between this instance and the others. The test still reaches it. */
  void isolate(int instance) throws IOException, InterruptedException {
    changeNeighbors(instance, "replace lladdr 02:00:00:00:00:ff nud permanent");
  }

  void heal(int instance) throws IOException, InterruptedException {
    changeNeighbors(instance, "del");
  }

  private void changeNeighbors(int instance, String change)
      throws IOException, InterruptedException {
    for (int other = 0; other < size; other++) {
      if (other != instance) {
        run("ip -n n" + instance + " neigh " + change + " dev eth0 to " + host(other));
        run("ip -n n" + other + " neigh " + change + " dev eth0 to " + host(instance));
      }
    }
  }

  private static String[] prefixed(String prefix, String... command) {
    return Stream.concat(Stream.of(prefix.split(" ")), Stream.of(command)).toArray(String[]::new);
  }

  private static void run(String command) throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command.split(" ")).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as("%s: %s", command, output).isZero();
  }
}
