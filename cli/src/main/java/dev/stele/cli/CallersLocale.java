// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Programs that a command starts for its caller run in the caller's locale, not in the JVM's. */
public final class CallersLocale {
  /** Set by the launcher when it switched the JVM to a UTF-8 locale. */
  private static final String PROPERTY = "stele.callers-lc-all";

  private CallersLocale() {}

  /** Restores the caller's locale in a child process's environment. */
  public static void restore(Map<String, String> environment) {
    restore(environment, System.getProperty(PROPERTY));
  }

  static void restore(Map<String, String> environment, @Nullable String callers) {
    if (callers != null && callers.isEmpty()) {
      environment.remove("LC_ALL");
    } else if (callers != null) {
      environment.put("LC_ALL", callers);
    }
  }
}
