// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport.tiers;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.Location;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Surefire runs this in every module that depends on this one. */
final class DeterministicTierTest {
  /** The only class that runs real nodes in {@code mvn verify}. */
  private static final String END_TO_END = "dev.stele.tests.EndToEndTest";

  private static final Pattern TEST_CODE =
      Pattern.compile("/(target/test-classes|stele-[^/]*-tests\\.jar|tests/support/target/[^/]*)$");

  @Test
  void untaggedTestsDependOnNeitherTimingNorChance() {
    JavaClasses testCode = importTestCode();
    List<JavaClass> own = testCode.stream().filter(DeterministicTierTest::isOfThisModule).toList();
    assertTrue(!own.isEmpty(), "found no classes in target/test-classes");

    TierRule rule = new TierRule(testCode);
    List<String> violations = new ArrayList<>();
    for (JavaClass type : own) {
      // mvn verify runs no *IT class.
      if (!type.getName().matches(".*IT(\\$.*)?") && !type.getName().equals(END_TO_END)) {
        rule.violationsIn(type).forEach((test, use) -> violations.add(test + " uses " + use));
      }
    }
    assertTrue(
        violations.isEmpty(),
        "Give these tests @Tag(\"integration\"), or a manual clock and a seed from Seeds:\n"
            + String.join("\n", violations));
  }

  private static JavaClasses importTestCode() {
    List<Location> locations =
        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator, -1))
            .filter(TEST_CODE.asPredicate())
            .map(entry -> Location.of(Path.of(entry).toUri()))
            .toList();
    return ArchConfiguration.withThreadLocalScope(configuration -> {
      // The rule needs only the names of other classes, and importing them is slow.
      configuration.setResolveMissingDependenciesFromClassPath(false);
      return new ClassFileImporter().importLocations(locations);
    });
  }

  private static boolean isOfThisModule(JavaClass type) {
    String file = type.getName().replace('.', '/') + ".class";
    return Files.exists(Path.of("target/test-classes", file));
  }
}
