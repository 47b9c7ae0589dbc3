// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.doctor;

import com.google.protobuf.Message;
import dev.stele.cli.output.Secrets;
import dev.stele.proto.v1.ClientsRequest;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.DumpFile;
import dev.stele.proto.v1.DumpRequest;
import dev.stele.proto.v1.HashRequest;
import dev.stele.proto.v1.SlowRequest;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.server.diagnostics.Doctor;
import dev.stele.server.diagnostics.Inspection;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** A zip archive of what the nodes can still report. It lists what is missing in problems.txt. */
final class SupportBundle {
  private final Nodes nodes;
  private final Map<String, String> files = new TreeMap<>();
  private final List<String> failures = new ArrayList<>();
  private final List<String> remarks = new ArrayList<>();
  private final List<Runnable> pending = new ArrayList<>();

  private SupportBundle(Nodes nodes) {
    this.nodes = nodes;
  }

  /** Makes all calls at once, so dead nodes cost one timeout together. */
  static SupportBundle collect(Nodes nodes, Examination examination) {
    SupportBundle bundle = new SupportBundle(nodes);
    bundle.add("findings.json", examination.response());
    for (Inspection node : examination.inspections()) {
      bundle.add(directory(node.id()) + "inspect.json", node.response());
    }
    examination.endpoints().forEach((id, endpoint) -> bundle.askNode(directory(id), endpoint));
    String newest =
        examination
            .endpoints()
            .getOrDefault(Doctor.newest(examination.inspections()).id(), nodes.endpoints().get(0));
    bundle.ask(
        "status.json", newest, ClusterGrpc.getStatusMethod(), StatusRequest.getDefaultInstance());
    bundle.ask(
        "hashes.json", newest, ClusterGrpc.getHashMethod(), HashRequest.getDefaultInstance());
    bundle.pending.forEach(Runnable::run);
    bundle.files.put(
        "problems.txt",
        Stream.concat(bundle.failures.stream(), bundle.remarks.stream())
            .map(line -> line + "\n")
            .collect(Collectors.joining()));
    return bundle;
  }

  private void askNode(String directory, String endpoint) {
    expect(
        directory + "*.txt",
        nodes.call(endpoint, DiagnosticsGrpc.getDumpMethod(), DumpRequest.getDefaultInstance()),
        dump ->
            dump.getFilesList().forEach(file -> addText(directory + safe(file.getName()), file)));
    ask(
        directory + "slow.json",
        endpoint,
        DiagnosticsGrpc.getSlowMethod(),
        SlowRequest.newBuilder().setLocal(true).build());
    ask(
        directory + "clients.json",
        endpoint,
        DiagnosticsGrpc.getClientsMethod(),
        ClientsRequest.newBuilder().setLocal(true).build());
  }

  private <Q, R extends Message> void ask(
      String name, String endpoint, MethodDescriptor<Q, R> method, Q request) {
    expect(name, nodes.call(endpoint, method, request), response -> add(name, response));
  }

  private <R> void expect(String name, CompletableFuture<R> call, Consumer<R> onResponse) {
    pending.add(() ->
        Nodes.await(call, failure -> failures.add(name + ": " + failure.getMessage()))
            .ifPresent(onResponse));
  }

  private void add(String name, Message message) {
    files.put(name, DiagnosticCommand.json(message) + "\n");
  }

  private void addText(String name, DumpFile file) {
    if (!file.getText().isEmpty()) {
      files.put(name, file.getText());
    }
    if (!file.getProblem().isEmpty()) {
      remarks.add(name + ": " + file.getProblem());
    }
  }

  private static String directory(String id) {
    return "nodes/" + safe(id) + "/";
  }

  /** Names come from the network, and must not lead out of the archive's directory. */
  private static String safe(String name) {
    return name.replaceAll("[^a-z0-9.-]|^\\.", "_");
  }

  /** The calls that failed, a line each. */
  List<String> failures() {
    return failures;
  }

  /** Returns the number of files, and leaves {@code out} open. */
  int writeTo(OutputStream out) throws IOException {
    ZipOutputStream zip = new ZipOutputStream(out, StandardCharsets.UTF_8);
    for (Map.Entry<String, String> file : files.entrySet()) {
      zip.putNextEntry(new ZipEntry(file.getKey()));
      zip.write(Secrets.redact(file.getValue()).getBytes(StandardCharsets.UTF_8));
    }
    zip.finish();
    return files.size();
  }
}
