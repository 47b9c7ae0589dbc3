// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jboss.byteman.agent.Main;

/**
 * Kills a server process, like {@code kill -9}, when it reaches a certain step. The step is defined
 * by a Byteman rule for the node's JVM.
 *
 * @param type simple or full name of a class of the server
 * @param method its name; with its parameters' types in parentheses where it has several
 * @param place of the method, in Byteman's words: {@code AT ENTRY}, {@code AT EXIT}, {@code AFTER
 *     INVOKE write}
 * @param from the number of the execution at which the process is killed, from 1
 */
public record Failpoint(String type, String method, String place, int from) {
  private static final String LAST_WORDS = "dies at ";

  /** At the first execution. */
  public Failpoint(String type, String method, String place) {
    this(type, method, place, 1);
  }

  /**
   * The JVM options that load the rule.
   *
   * @param directory for the rule; it must exist until the JVM has started
   */
  public String javaOptions(Path directory) throws IOException {
    Path script = Files.createTempFile(directory, "death", ".btm");
    Files.writeString(script, text());
    Path agent = Path.of(Main.class.getProtectionDomain().getCodeSource().getLocation().getPath());
    return "-javaagent:" + agent + "=script:" + script;
  }

  /** The rule as Byteman reads it. */
  public String text() {
    return """
    RULE %s
    CLASS %s
    METHOD %s
    %s
    IF incrementCounter("steps") >= %s
    DO traceln("%s%s"); killJVM()
    ENDRULE
    """
        .formatted(this, type, method, place, from, LAST_WORDS, this);
  }

  /** What the process logs right before it is killed, as evidence that it reached the step. */
  public String lastWords() {
    return LAST_WORDS + this;
  }

  @Override
  public String toString() {
    return type + "." + method + " " + place + ", time " + from;
  }
}
