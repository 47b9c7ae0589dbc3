// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Message;
import java.util.Arrays;
import java.util.Locale;

/**
 * A gRPC method or an HTTP route of one listener.
 *
 * @param verb an HTTP method, or GRPC
 * @param rpc the full name of the method that serves it; empty for a page
 */
record Endpoint(
    Listener listener,
    String verb,
    String path,
    String rpc,
    String requestClass,
    String responseClass,
    boolean streamsRequests,
    boolean streamsResponses) {
  static final String GRPC = "GRPC";

  /** The listeners for clients, with the offsets from a node's first port that {@code dev} uses. */
  enum Listener {
    API(0),
    METRICS(2),
    ETCD(3),
    WEB(4);

    final int offset;

    Listener(int offset) {
      this.offset = offset;
    }

    static Listener at(int offset) {
      return Arrays.stream(values())
          .filter(listener -> listener.offset == offset)
          .findFirst()
          .orElseThrow(() -> new IllegalStateException("unknown listener at offset " + offset));
    }
  }

  static Endpoint page(Listener listener, String verb, String path) {
    return new Endpoint(listener, verb, path, "", "", "", false, false);
  }

  static Endpoint of(Listener listener, String verb, String path, MethodDescriptor method) {
    return new Endpoint(
        listener,
        verb,
        path,
        method.getService().getFullName() + "/" + method.getName(),
        className(method.getInputType()),
        className(method.getOutputType()),
        method.isClientStreaming(),
        method.isServerStreaming());
  }

  private static String className(Descriptor type) {
    return type.getFile().getOptions().getJavaPackage() + "." + type.getName();
  }

  boolean grpc() {
    return verb.equals(GRPC);
  }

  /** The name under which {@code samples.txt} lists its requests. */
  String subject() {
    return rpc.isEmpty() ? path : rpc;
  }

  /** The listener and protocol, such as {@code etcd-grpc}. */
  String protocol() {
    return listener.name().toLowerCase(Locale.ROOT) + (grpc() ? "-grpc" : "-http");
  }

  Message request() {
    return prototype(requestClass);
  }

  Message response() {
    return prototype(responseClass);
  }

  private static Message prototype(String name) {
    try {
      return (Message) Class.forName(name).getMethod("getDefaultInstance").invoke(null);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(name + " is not a generated message", e);
    }
  }

  @Override
  public String toString() {
    return protocol() + " " + (grpc() ? rpc : verb + " " + path);
  }
}
