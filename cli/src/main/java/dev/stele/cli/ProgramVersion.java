// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

/** The text of {@code stele --version}. */
final class ProgramVersion {
  private ProgramVersion() {}

  /** The version of this program and of its JVM. */
  static String text() {
    String version = ProgramVersion.class.getPackage().getImplementationVersion();
    String java = System.getProperty("java.version");
    return "stele " + (version == null ? "dev" : version) + " (Java " + java + ")";
  }
}
