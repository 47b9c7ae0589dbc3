// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.DescriptorProtos.SourceCodeInfo.Location;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The comments of the {@code .proto} files, with the names that fields have in JSON. */
final class ProtoComments {
  /** The build of the module {@code proto} writes it. Generated classes have no comments. */
  private static final Path DESCRIPTORS = Path.of("../proto/target/descriptors.binpb");

  private static final Pattern CODE = Pattern.compile("`[^`]*`");
  private static final Pattern UNDERSCORE = Pattern.compile("(?<=[a-z])_([a-z])");

  private final Map<String, String> byFullName = new HashMap<>();

  ProtoComments() throws IOException {
    for (FileDescriptorProto file :
        FileDescriptorSet.parseFrom(Files.readAllBytes(DESCRIPTORS)).getFileList()) {
      for (Location location : file.getSourceCodeInfo().getLocationList()) {
        if (location.hasLeadingComments() && location.getPathCount() % 2 == 0) {
          byFullName.put(
              fullName(file.getPackage(), file, location.getPathList()),
              inJson(location.getLeadingComments().strip().replaceAll("\\s*\n\\s*", " ")));
        }
      }
    }
  }

  /** Empty if there is none. */
  String of(GenericDescriptor element) {
    return byFullName.getOrDefault(element.getFullName(), "");
  }

  /** A path alternates between the number of a repeated field and an index in it. */
  private static String fullName(String scope, Message parent, List<Integer> path) {
    if (path.isEmpty()) {
      return scope;
    }
    FieldDescriptor children = parent.getDescriptorForType().findFieldByNumber(path.get(0));
    Message child = (Message) parent.getRepeatedField(children, path.get(1));
    Object name = child.getField(child.getDescriptorForType().findFieldByName("name"));
    return fullName(scope + "." + name, child, path.subList(2, path.size()));
  }

  private static String inJson(String comment) {
    return CODE.matcher(comment)
        .replaceAll(code ->
            Matcher.quoteReplacement(
                UNDERSCORE
                    .matcher(code.group())
                    .replaceAll(letter -> "" + Character.toUpperCase(letter.group(1).charAt(0)))));
  }
}
