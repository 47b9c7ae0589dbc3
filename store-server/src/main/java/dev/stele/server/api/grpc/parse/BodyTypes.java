// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.Kinds;
import dev.stele.server.common.Lazy;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The message type of each built-in kind: the one with the option {@code kind}. */
public final class BodyTypes {
  private static final Map<String, Lazy<Message>> PROTOTYPES = prototypes();

  private BodyTypes() {}

  /** An empty message of the type of {@code kind}; none if the kind is not built in. */
  public static Optional<Message> prototype(String kind) {
    Lazy<Message> prototype = PROTOTYPES.get(kind);
    return prototype == null ? Optional.empty() : Optional.of(prototype.get());
  }

  private static Map<String, Lazy<Message>> prototypes() {
    Map<String, Lazy<Message>> prototypes = new TreeMap<>();
    for (Descriptor type : Kinds.getDescriptor().getMessageTypes()) {
      String kind = type.getOptions().getExtension(Kinds.kind);
      if (!kind.isEmpty()) {
        prototypes.put(kind, new Lazy<>(() -> generated(type)));
      }
    }
    return prototypes;
  }

  /** An instance of the generated class, which is several times faster than a dynamic message. */
  private static Message generated(Descriptor type) {
    // Not the descriptor's java_package: stele-testing relocates these classes.
    String name = Kinds.class.getPackageName() + "." + type.getName();
    try {
      return (Message) Class.forName(name).getMethod("getDefaultInstance").invoke(null);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("no generated class for " + type.getFullName(), e);
    }
  }
}
