// SPDX-License-Identifier: Apache-2.0
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.security.ProtectionDomain;

/**
 * An agent that marks Java 25's class files as Java 24's, for the JDK that .ci/platform-java runs
 * under Wine. The bytecode is unchanged, so a call of a method that is new in Java 25 fails there.
 */
public final class LowerClassVersion implements ClassFileTransformer {
  private static final int MAJOR_VERSION_LOW_BYTE = 7;
  private static final byte JAVA_24 = 68;
  private static final byte JAVA_25 = 69;

  public static void premain(String arguments, Instrumentation instrumentation) {
    instrumentation.addTransformer(new LowerClassVersion());
  }

  @Override
  public byte[] transform(
      ClassLoader loader, String name, Class<?> redefined, ProtectionDomain domain, byte[] file) {
    if (file[MAJOR_VERSION_LOW_BYTE] != JAVA_25) {
      return file;
    }
    byte[] lowered = file.clone();
    lowered[MAJOR_VERSION_LOW_BYTE] = JAVA_24;
    return lowered;
  }
}
