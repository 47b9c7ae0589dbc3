// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption.DoNotIncludeTests;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.stele.snapshot.place.SnapshotPlaces;

@AnalyzeClasses(packages = "dev.stele.snapshot", importOptions = DoNotIncludeTests.class)
final class SnapshotArchitectureTest {
  private static final String OBJECT_STORES = "dev.stele.snapshot.place.s3..";

  @ArchTest
  static final ArchRule only_one_class_needs_the_optional_age_library =
      noClasses()
          .that()
          .doNotBelongToAnyOf(Age.class)
          .should()
          .dependOnClassesThat()
          .resideInAPackage("com.exceptionfactory..");

  @ArchTest
  static final ArchRule only_places_in_object_stores_need_the_sdk =
      noClasses()
          .that()
          .resideOutsideOfPackage(OBJECT_STORES)
          .should()
          .dependOnClassesThat()
          .resideInAPackage("software.amazon..");

  @ArchTest
  static final ArchRule nothing_else_loads_them =
      noClasses()
          .that()
          .resideOutsideOfPackage(OBJECT_STORES)
          .and()
          .doNotBelongToAnyOf(SnapshotPlaces.class)
          .should()
          .dependOnClassesThat()
          .resideInAPackage(OBJECT_STORES);

  @ArchTest
  static final ArchRule it_knows_nothing_of_how_a_store_keeps_its_facts_or_talks =
      noClasses()
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              "org.apache.ratis..",
              "org.rocksdb..",
              "io.grpc..",
              "io.netty..",
              "com.google.protobuf..");
}
