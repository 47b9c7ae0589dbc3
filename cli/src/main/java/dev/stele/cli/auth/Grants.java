// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.auth.AuthFacts.Assignment;
import dev.stele.server.core.model.Limits;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Which callers have which roles. A role's callers are in the fact {@code grant/ROLE}, and further
 * ones in {@code grant/ROLE.2} and so on. Facts with a different layout are also supported.
 */
final class Grants {
  private static final String NAME = "name ";
  private static final String ROLE = "role ";
  private static final String LIMIT = "limit ";
  private static final String ANY_END = "*";

  private final AuthFacts facts;

  Grants(AuthFacts facts) {
    this.facts = facts;
  }

  /** Gives {@code name} the role. Returns whether it is new. */
  boolean give(String role, String name) {
    facts.granted.add(new Assignment(name, role));
    if (!places(role, name).isEmpty()) {
      return false;
    }
    List<String> first = facts.lines(AuthFacts.GRANT + role);
    String place = AuthFacts.GRANT + role;
    for (int next = 2; !hasRoom(role, facts.lines(place)); next++) {
      place = AuthFacts.GRANT + role + "." + next;
    }
    List<String> lines = new ArrayList<>(facts.lines(place));
    if (lines.isEmpty()) {
      lines.add(ROLE + role);
      // This caller also gets the other settings that apply to the role's callers.
      first.stream().filter(line -> !isNameOrRole(line)).forEach(lines::add);
    }
    lines.add(NAME + name);
    facts.put(place, lines);
    return true;
  }

  private static boolean hasRoom(String role, List<String> lines) {
    return lines.isEmpty()
        || (lines.size() < Limits.GRANT_MAX_LINES && values(ROLE, lines).equals(List.of(role)));
  }

  private static boolean isNameOrRole(String line) {
    return line.startsWith(NAME) || line.startsWith(ROLE);
  }

  /**
   * Revokes the role from {@code name}, and keeps its other roles and its limits. Returns whether
   * it had the role under exactly this name.
   */
  boolean take(String role, String name) {
    facts.revoked.add(new Assignment(name, role));
    List<String> places = places(role, name);
    for (String place : places) {
      List<String> lines = facts.lines(place);
      List<String> rest =
          lines.stream()
              .filter(line -> !line.startsWith(NAME) && !line.equals(ROLE + role))
              .toList();
      if (values(NAME, lines).stream().allMatch(name::equals)) {
        remove(place, ROLE + role);
      } else {
        remove(place, NAME + name);
        if (!rest.isEmpty()) {
          addBeside(place, rest, name);
        }
      }
    }
    return !places.isEmpty();
  }

  /**
   * Adds {@code name} to a grant with exactly these roles and limits, named after {@code place}.
   */
  private void addBeside(String place, List<String> rest, String name) {
    for (int next = 2; ; next++) {
      String other = place + "." + next;
      List<String> lines = new ArrayList<>(facts.has(other) ? facts.lines(other) : rest);
      boolean same = lines.stream().filter(line -> !line.startsWith(NAME)).toList().equals(rest);
      if (same && lines.size() < Limits.GRANT_MAX_LINES) {
        lines.add(NAME + name);
        facts.put(other, lines);
        return;
      }
    }
  }

  /** Revokes the role from all names. They keep their limits. */
  void dropRole(String role) {
    facts
        .below(AuthFacts.GRANT)
        .keySet()
        .forEach(own -> remove(AuthFacts.GRANT + own, ROLE + role));
  }

  /** Removes all roles and limits from {@code name}. */
  void dropName(String name) {
    facts
        .below(AuthFacts.GRANT)
        .keySet()
        .forEach(own -> remove(AuthFacts.GRANT + own, NAME + name));
  }

  /** Removes a line, and the whole grant if it then has no callers or grants nothing. */
  private void remove(String place, String line) {
    List<String> lines = new ArrayList<>(facts.lines(place));
    if (lines.removeIf(line::equals)) {
      int names = values(NAME, lines).size();
      facts.put(place, names == 0 || names == lines.size() ? List.of() : lines);
    }
  }

  /** The facts that grant the role to exactly this {@code name}. */
  private List<String> places(String role, String name) {
    return facts.below(AuthFacts.GRANT).entrySet().stream()
        .filter(grant -> grant.getValue().contains(ROLE + role))
        .filter(grant -> grant.getValue().contains(NAME + name))
        .map(grant -> AuthFacts.GRANT + grant.getKey())
        .toList();
  }

  /** The names ending in {@code *} through which {@code name} has the role. */
  Collection<String> wider(String role, String name) {
    SortedSet<String> wider = new TreeSet<>();
    byName()
        .forEach((granted, roles) -> {
          if (roles.contains(role) && !granted.equals(name) && matches(granted, name)) {
            wider.add(granted);
          }
        });
    return wider;
  }

  static boolean matches(String granted, String name) {
    return granted.equals(name)
        || (granted.endsWith(ANY_END)
            && !name.equals(CallerNames.ANONYMOUS)
            && name.startsWith(granted.substring(0, granted.length() - 1)));
  }

  /** The roles of all names. */
  SortedMap<String, SortedSet<String>> byName() {
    SortedMap<String, SortedSet<String>> all = new TreeMap<>();
    for (List<String> lines : facts.below(AuthFacts.GRANT).values()) {
      for (String name : values(NAME, lines)) {
        all.computeIfAbsent(name, unused -> new TreeSet<>()).addAll(values(ROLE, lines));
      }
    }
    return all;
  }

  /** The limits of every name that has any: the highest value of each limit. */
  SortedMap<String, SortedMap<String, Integer>> limits() {
    SortedMap<String, SortedMap<String, Integer>> all = new TreeMap<>();
    for (List<String> lines : facts.below(AuthFacts.GRANT).values()) {
      for (String limit : values(LIMIT, lines)) {
        String[] parts = limit.split(" ", 2);
        for (String name : values(NAME, lines)) {
          all.computeIfAbsent(name, unused -> new TreeMap<>())
              .merge(parts[0], Integer.valueOf(parts[1]), Math::max);
        }
      }
    }
    return all;
  }

  /** Whether any caller has the role. */
  boolean isGiven(String role) {
    return byName().values().stream().anyMatch(roles -> roles.contains(role));
  }

  private static List<String> values(String word, List<String> lines) {
    return lines.stream()
        .filter(line -> line.startsWith(word))
        .map(line -> line.substring(word.length()))
        .toList();
  }
}
