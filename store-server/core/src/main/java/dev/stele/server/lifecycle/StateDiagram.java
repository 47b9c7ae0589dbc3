// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Every transition of {@link NodeLifecycle} from one kind of state to another. Tests compare the
 * list with the transitions that the exhaustive exploration reaches, with the architecture page,
 * and with the logs of real nodes.
 */
public final class StateDiagram {
  /** A node logs each transition after this. */
  public static final String LOG_PREFIX = "lifecycle: ";

  /**
   * In Mermaid's syntax. {@code Any} is every state, and {@code Open} each one that is not closed.
   */
  public static final String TRANSITIONS =
      """
      Starting --> Surveying: Loaded
      Starting --> Joining: Loaded
      Starting --> Rejoining: Loaded
      Starting --> Syncing: Loaded
      Starting --> Damaged: Loaded
      Starting --> Quarantined: Loaded
      Starting --> Relaying: Loaded
      Starting --> Removed: Loaded
      Starting --> SettingAside: Started
      Surveying --> Confirming: Surveyed, Invited
      Surveying --> Starting: Surveyed, Called, InvitedBack
      Confirming --> Joining: Saved
      Confirming --> Syncing: Saved
      Joining --> Syncing: Observed
      Joining --> Starting: Superseded, InvitedBack
      Rejoining --> Confirming: Observed
      Syncing --> Serving: Observed
      Syncing --> Restored: Observed
      Syncing --> Rejoining: Observed
      Syncing --> Starting: Superseded
      Restored --> Serving: Observed
      SettingAside --> Starting: Consent
      SettingAside --> Stopped: Consent
      Open --> Damaged: DamageFound
      Open --> Quarantined: DamageFound, Called, Listed, Superseded
      Open --> SettingAside: Consent, OpenFailed
      Open --> Removed: Observed, Listed
      Open --> Starting: Reopen
      Open --> Stopped: OpenFailed
      Any --> Stopped: Stop, Exchanged
      """;

  private StateDiagram() {}

  /** One transition in that syntax. */
  public static String describe(State from, Event event, State to) {
    return name(from) + " --> " + name(to) + ": " + name(event);
  }

  private static String name(Object record) {
    return record.getClass().getSimpleName();
  }

  /** {@link #TRANSITIONS} with one event each. */
  public static List<String> entries() {
    return TRANSITIONS
        .lines()
        .map(line -> line.split(": |, ", -1))
        .flatMap(parts -> Arrays.stream(parts).skip(1).map(event -> parts[0] + ": " + event))
        .toList();
  }

  /** The entry that allows {@code transition}, which {@link #describe} has made. */
  public static Optional<String> entryFor(String transition) {
    String from = transition.substring(0, transition.indexOf(' '));
    String rest = transition.substring(from.length());
    boolean isClosed =
        Arrays.stream(State.Closed.class.getPermittedSubclasses())
            .anyMatch(type -> type.getSimpleName().equals(from));
    return Stream.of(from, isClosed ? "Any" : "Open", "Any")
        .map(state -> state + rest)
        .filter(entries()::contains)
        .findFirst();
  }

  /** The transitions in the lines of a node's log. */
  public static List<String> logged(Stream<String> lines) {
    Pattern transition = Pattern.compile(LOG_PREFIX + "(\\w+ --> \\w+: \\w+)");
    return lines
        .flatMap(line -> transition.matcher(line).results())
        .map(match -> match.group(1))
        .toList();
  }
}
