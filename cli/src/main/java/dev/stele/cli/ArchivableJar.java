// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * A build step that adds stack maps to picocli's classes. They are compiled for Java 5, and Java 25
 * archives neither such classes nor the classes that use them.
 */
public final class ArchivableJar {
  private ArchivableJar() {}

  /** Rewrites the jar at the given path. Its classes must also be on the class path. */
  public static void main(String[] args) throws IOException {
    Path jar = Path.of(args[0]);
    ByteArrayOutputStream rewritten = new ByteArrayOutputStream();
    try (ZipFile in = new ZipFile(jar.toFile());
        ZipOutputStream out = new ZipOutputStream(rewritten)) {
      for (ZipEntry entry : in.stream().toList()) {
        ZipEntry same = new ZipEntry(entry.getName());
        same.setTimeLocal(entry.getTimeLocal());
        out.putNextEntry(same);
        byte[] content = in.getInputStream(entry).readAllBytes();
        out.write(entry.getName().endsWith(".class") ? withStackMaps(content) : content);
      }
    }
    // A new time would invalidate the class archives in every build.
    FileTime modified = Files.getLastModifiedTime(jar);
    Files.setLastModifiedTime(Files.write(jar, rewritten.toByteArray()), modified);
  }

  private static byte[] withStackMaps(byte[] original) {
    ClassFile files =
        ClassFile.of(
            ClassFile.StackMapsOption.GENERATE_STACK_MAPS,
            ClassFile.ClassHierarchyResolverOption.of(
                ClassHierarchyResolver.ofClassLoading(ArchivableJar.class.getClassLoader())));
    var model = files.parse(original);
    if (model.majorVersion() >= ClassFile.JAVA_7_VERSION) {
      return original;
    }
    ClassTransform toJava7 =
        (builder, element) ->
            builder.with(
                element instanceof ClassFileVersion
                    ? ClassFileVersion.of(ClassFile.JAVA_7_VERSION, 0)
                    : element);
    return files.transformClass(
        model, toJava7.andThen(ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)));
  }
}
