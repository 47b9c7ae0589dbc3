// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.internal.PrivateFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A member's node id, and the cluster that it first started in. It is saved beside the data,
 * because etcd's {@code --initial-*} flags count only at the first start.
 *
 * @param nodes including this one
 * @param joins whether it was added to a running cluster
 */
record EtcdMember(String id, List<NodeAddress> nodes, boolean joins) {
  /** Has the id, then {@code join} or {@code found}, then one line for each node. */
  private static final String FILE = "stele-member";

  private static final Pattern CONTENT = Pattern.compile("\\S+\n(join|found)\n(\\S+ \\S+ \\S+\n)+");

  /** One of the members that form a cluster. All of them compute the same ids. */
  static EtcdMember founder(PeerUrl own, List<PeerUrl> all, String seed) {
    return new EtcdMember(
        own.newNode(seed).id(), all.stream().map(url -> url.newNode(seed)).toList(), false);
  }

  /**
   * This member at the URL that it now advertises. etcd's default URL is on loopback, and stays in
   * many configuration files, so it replaces no other.
   */
  EtcdMember at(PeerUrl url) {
    NodeAddress own = url.node(id);
    if (nodes.contains(own)
        || (isLoopback(own) && !nodes.stream().allMatch(EtcdMember::isLoopback))) {
      return this;
    }
    // A peer that has moved away may be saved with the same address.
    List<String> taken = List.of(own.api(), own.raft());
    Stream<NodeAddress> others =
        nodes.stream()
            .filter(node ->
                !node.id().equals(id)
                    && !taken.contains(node.api())
                    && !taken.contains(node.raft()));
    return new EtcdMember(id, Stream.concat(Stream.of(own), others).toList(), joins);
  }

  private static boolean isLoopback(NodeAddress node) {
    return new Endpoint(PeerUrl.of(node, false).host(), 0).isLoopback();
  }

  /** The node's {@code node.data-dir}. */
  static Path dataDirectory(Path memberDirectory) {
    return memberDirectory.resolve("stele");
  }

  static boolean hasData(Path memberDirectory) throws IOException {
    return DurableFiles.exists(dataDirectory(memberDirectory).resolve("node.json"));
  }

  static boolean isIntact(Path memberDirectory) throws IOException {
    Path file = memberDirectory.resolve(FILE);
    return DurableFiles.exists(file)
        && CONTENT.matcher(Files.readString(file, StandardCharsets.ISO_8859_1)).matches();
  }

  /** etcd would serve an empty store from this directory. It exits if {@code snap} is a file. */
  static void keepEtcdOut(Path memberDirectory) throws IOException {
    Path snap = memberDirectory.resolve("snap");
    if (Files.notExists(snap)) {
      DurableFiles.REAL.replace(
          snap,
          ("This directory has Stele's data, which etcd cannot read. This file keeps etcd from starting"
                  + " empty.\nTo go back to etcd, use 'etcdctl snapshot save' and 'etcdutl snapshot restore'.\n")
              .getBytes(StandardCharsets.UTF_8));
    }
  }

  static EtcdMember read(Path memberDirectory) throws IOException {
    Path file = memberDirectory.resolve(FILE);
    if (!isIntact(memberDirectory)) {
      throw EtcdFlags.invalid(
          "data-dir",
          "has data, but "
              + file
              + " is missing or damaged. Keep the directory. If the other members have a quorum, remove"
              + " this member and add it with a new --data-dir; otherwise start it with --force-new-cluster");
    }
    List<String> lines = Files.readAllLines(file);
    List<NodeAddress> nodes =
        lines.stream()
            .skip(2)
            .map(line -> line.split(" ", -1))
            .map(parts -> new NodeAddress(parts[0], parts[1], parts[2]))
            .toList();
    return new EtcdMember(lines.get(0), nodes, lines.get(1).equals("join"));
  }

  void write(Path memberDirectory) throws IOException {
    StringBuilder text = new StringBuilder(id + "\n" + (joins ? "join" : "found") + "\n");
    nodes.forEach(
        node -> text.append(String.join(" ", node.id(), node.api(), node.raft())).append('\n'));
    Deque<Path> created = new ArrayDeque<>();
    for (Path at = memberDirectory; Files.notExists(at); at = at.getParent()) {
      created.push(at);
    }
    for (Path directory : created) {
      PrivateFiles.createDirectories(directory);
      // A member that loses its directory in a power failure could vote twice.
      DurableFiles.REAL.sync(directory.getParent());
    }
    DurableFiles.REAL.replace(
        memberDirectory.resolve(FILE), text.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** As {@code key=value}. A founder leaves {@code cluster.join} to the operator. */
  List<String> settings() {
    String addresses =
        nodes.stream()
            .map(node -> node.id() + "=" + node.api() + "/" + node.raft())
            .collect(Collectors.joining(",", "cluster.nodes=", ""));
    return joins
        ? List.of("node.id=" + id, addresses, "cluster.join=true")
        : List.of("node.id=" + id, addresses);
  }
}
