// SPDX-License-Identifier: Apache-2.0
package dev.stele.testing;

import ch.qos.logback.classic.LoggerContext;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;
import org.slf4j.LoggerFactory;

/**
 * Limits the node libraries that bypass the SLF4J inside stele-embedded to errors: gRPC, which uses
 * java.util.logging, Ratis's Netty, and a stele-server earlier on the class path. JUnit finds it
 * automatically. A level that the project configures is kept.
 */
public final class QuietLogs implements LauncherSessionListener {
  private static final List<String> NODES =
      List.of(
          "dev.stele.server",
          "org.apache.ratis",
          "io.grpc",
          "io.netty",
          "dev.stele.embedded.inside");

  /** Held, because the log manager forgets a logger that nobody holds, and its level with it. */
  private final List<Logger> loggers = NODES.stream().map(Logger::getLogger).toList();

  @Override
  public void launcherSessionOpened(LauncherSession session) {
    for (Logger logger : loggers) {
      if (logger.getLevel() == null) {
        logger.setLevel(Level.SEVERE);
      }
    }
    try {
      Logback.quieten();
    } catch (NoClassDefFoundError projectHasNoLogback) {
      // Then the levels above count, or those of the project's own logging.
    }
  }

  /** Apart, so that the class above loads without Logback. */
  private static final class Logback {
    static void quieten() {
      if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
        for (String name : NODES) {
          if (context.getLogger(name).getLevel() == null) {
            context.getLogger(name).setLevel(ch.qos.logback.classic.Level.ERROR);
          }
        }
      }
    }
  }
}
