// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.reflect.ClassPath;
import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.EnumDescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.DescriptorProtos.MethodDescriptorProto;
import com.google.protobuf.DescriptorProtos.ServiceDescriptorProto;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.GeneratedFile;
import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * The protocol keeps everything that 1.2.0 has: for its clients, for nodes that are not upgraded
 * yet, and for the log entries of every release.
 */
final class ReleasedProtocolTest {
  @Test
  void everyMethodMessageFieldAndValueIsStillThere() throws Exception {
    ReleasedInterface released = new ReleasedInterface("protocol.binpb");
    released.assertKept(parts(read(released.path())), parts(now()));
  }

  private static FileDescriptorSet read(Path file) throws IOException {
    return FileDescriptorSet.parseFrom(Files.readAllBytes(file));
  }

  /** Of all {@code .proto} files: the generated classes that stand for one know it. */
  private static FileDescriptorSet now() throws IOException, ReflectiveOperationException {
    FileDescriptorSet.Builder files = FileDescriptorSet.newBuilder();
    for (Class<?> type :
        ClassPath.from(ReleasedProtocolTest.class.getClassLoader())
            .getTopLevelClassesRecursive("dev.stele.proto")
            .stream()
            .map(ClassPath.ClassInfo::load)
            .filter(GeneratedFile.class::isAssignableFrom)
            .sorted(Comparator.comparing(Class::getName))
            .toList()) {
      files.addFile(((FileDescriptor) type.getMethod("getDescriptor").invoke(null)).toProto());
    }
    return files.build();
  }

  private static Set<String> parts(FileDescriptorSet files) {
    Set<String> parts = new TreeSet<>();
    for (FileDescriptorProto file : files.getFileList()) {
      String scope = "." + file.getPackage() + ".";
      file.getMessageTypeList().forEach(message -> add(scope, message, parts));
      file.getEnumTypeList().forEach(values -> add(scope, values, parts));
      for (ServiceDescriptorProto service : file.getServiceList()) {
        for (MethodDescriptorProto method : service.getMethodList()) {
          parts.add(
              String.format(
                  Locale.ROOT,
                  "%s%s.%s takes %s, stream %s; gives %s, stream %s",
                  scope,
                  service.getName(),
                  method.getName(),
                  method.getInputType(),
                  method.getClientStreaming(),
                  method.getOutputType(),
                  method.getServerStreaming()));
        }
      }
    }
    assertThat(parts).isNotEmpty();
    return parts;
  }

  private static void add(String scope, DescriptorProto message, Set<String> parts) {
    String name = scope + message.getName();
    parts.add(name);
    for (FieldDescriptorProto field : message.getFieldList()) {
      parts.add(
          String.format(
              Locale.ROOT,
              "%s.%s = %d: %s %s %s%s",
              name,
              field.getName(),
              field.getNumber(),
              field.getLabel(),
              field.getType(),
              field.getTypeName(),
              field.hasOneofIndex()
                  ? " in " + message.getOneofDecl(field.getOneofIndex()).getName()
                  : ""));
    }
    message.getNestedTypeList().forEach(nested -> add(name + ".", nested, parts));
    message.getEnumTypeList().forEach(values -> add(name + ".", values, parts));
  }

  private static void add(String scope, EnumDescriptorProto values, Set<String> parts) {
    values
        .getValueList()
        .forEach(value ->
            parts.add(
                scope + values.getName() + "." + value.getName() + " = " + value.getNumber()));
  }
}
