// SPDX-License-Identifier: Apache-2.0
package dev.stele.compatibility;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.cmp.JarArchiveComparatorOptions.ClassPathMode;
import japicmp.cmp.JarArchiveComparatorOptions.OverrideCompatibilityChange;
import japicmp.model.AccessModifier;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChangeType;
import japicmp.model.JApiSemanticVersionLevel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import javassist.CtMember;
import javassist.Modifier;

/** Runs japicmp on two jars. */
final class ApiComparison {
  private ApiComparison() {}

  /** Returns the changes that break compiled programs or their sources. */
  static List<String> breakingChanges(byte[] releasedJar, byte[] currentJar) {
    JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
    options.setAccessModifier(AccessModifier.PROTECTED);
    options.setClassPathMode(ClassPathMode.TWO_SEPARATE_CLASSPATHS);
    options.setNoAnnotations(true);
    // Existing implementations override the method, so they are not affected.
    options.addOverrideCompatibilityChange(
        new OverrideCompatibilityChange(
            JApiCompatibilityChangeType.METHOD_ABSTRACT_NOW_DEFAULT,
            true,
            true,
            JApiSemanticVersionLevel.MINOR));
    List<String> changes = new ArrayList<>();
    for (JApiClass type :
        new JarArchiveComparator(options).compare(archive(releasedJar), archive(currentJar))) {
      if (type.getOldClass().filter(it -> isVisible(it.getModifiers())).isEmpty()) {
        continue;
      }
      String name = type.getFullyQualifiedName();
      add(name, type, changes);
      add(name, type.getSuperclass(), changes);
      type.getInterfaces().forEach(it -> add(name, it, changes));
      type.getConstructors().forEach(it -> add(name, it, changes));
      type.getMethods().forEach(it -> add(name + "#" + it.getName(), it, changes));
      type.getFields().forEach(it -> add(name + "#" + it.getName(), it, changes));
      type.getConstructors()
          .forEach(it -> addGenerics(it.getOldConstructor(), it.getNewConstructor(), changes));
      type.getMethods().forEach(it -> addGenerics(it.getOldMethod(), it.getNewMethod(), changes));
      type.getFields()
          .forEach(it -> addGenerics(it.getOldFieldOptional(), it.getNewFieldOptional(), changes));
    }
    return changes;
  }

  /** Japicmp overlooks nested type arguments, such as the elements of a future's list. */
  private static void addGenerics(
      Optional<? extends CtMember> released,
      Optional<? extends CtMember> current,
      List<String> changes) {
    if (released.isEmpty() || current.isEmpty() || !isVisible(released.get().getModifiers())) {
      return;
    }
    CtMember member = released.get();
    String before = member.getGenericSignature();
    String after = current.get().getGenericSignature();
    if (before != null && !before.equals(after)) {
      changes.add(
          member.getDeclaringClass().getName()
              + "#"
              + member.getName()
              + " was "
              + before
              + ", but is "
              + after);
    }
  }

  private static void add(String name, JApiCompatibility element, List<String> changes) {
    if (!element.isBinaryCompatible() || !element.isSourceCompatible()) {
      changes.add(
          name + " " + element.getCompatibilityChanges().stream().map(it -> it.getType()).toList());
    }
  }

  private static boolean isVisible(int modifiers) {
    return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
  }

  private static JApiCmpArchive archive(byte[] jar) {
    return new JApiCmpArchive(jar, "0.0.0", "api.jar");
  }

  /** Packs classes, given by binary name. The same classes give the same bytes. */
  static byte[] jar(Map<String, byte[]> classes) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ZipOutputStream jar = new ZipOutputStream(bytes)) {
      for (Map.Entry<String, byte[]> type : classes.entrySet()) {
        ZipEntry entry = new ZipEntry(type.getKey().replace('.', '/') + ".class");
        entry.setTimeLocal(LocalDateTime.of(2026, 1, 1, 0, 0));
        jar.putNextEntry(entry);
        jar.write(type.getValue());
      }
    }
    return bytes.toByteArray();
  }
}
