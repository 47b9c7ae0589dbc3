// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import java.nio.file.Path;
import java.util.List;

/**
 * One node of a local cluster.
 *
 * @param id for instance {@code n0}, or {@code r0} for a relay
 * @param port of its API; Raft has the next one, HTTP the one after
 * @param directory holds its configuration, log, pid and data
 */
public record DevNode(String id, int port, Path directory) {
  private static final String HOST = "127.0.0.1:";

  boolean isRelay() {
    return id.startsWith("r");
  }

  /** Where clients reach it. */
  public String client() {
    return HOST + port;
  }

  /** Its Raft listener. */
  public String peer() {
    return HOST + (port + 1);
  }

  /** Where it serves HTTP. */
  public String http() {
    return HOST + (port + 2);
  }

  int etcdPort() {
    return port + 3;
  }

  int webPort() {
    return port + 4;
  }

  /** Its etcd listener, if that is on. */
  public String etcd() {
    return HOST + etcdPort();
  }

  /** Its JSON listener, if that is on. */
  public String web() {
    return HOST + webPort();
  }

  /** The ports that it cannot start without. */
  List<Integer> ports() {
    return List.of(port, port + 1, port + 2);
  }

  /** Its configuration file. */
  public Path config() {
    return directory.resolve("server.yaml");
  }

  Path log() {
    return directory.resolve("server.log");
  }

  Path pidFile() {
    return directory.resolve("pid");
  }

  /** Its data directory. */
  public Path data() {
    return directory.resolve("data");
  }
}
