// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * What controllers act on: a system outside the store, which knows of it only that a greater token
 * is a later leader's. It judges the demonstration. Thread-safe.
 */
final class Ledger {
  private final List<Entry> entries = new ArrayList<>();
  private final Set<String> ids = new HashSet<>();
  private long newest;
  private int refused;

  /**
   * What a controller did.
   *
   * @param id the same however often it tries
   * @param token of the term that it acts in
   * @param revision of the wish for this service
   */
  record Entry(String id, long token, String service, long revision, long replicas) {}

  /** What it says. */
  enum Answer {
    YES,
    NO,
    /** Somebody with a greater token was here. */
    REFUSED
  }

  /** Writes it down, unless a later leader was here. */
  synchronized Answer write(Entry entry) {
    if (isOld(entry.token())) {
      return Answer.REFUSED;
    }
    entries.add(entry);
    ids.add(entry.id());
    return Answer.YES;
  }

  /** Whether this was written. From then on nobody with a lesser token can write it. */
  synchronized Answer look(long token, String id) {
    if (isOld(token)) {
      return Answer.REFUSED;
    }
    return ids.contains(id) ? Answer.YES : Answer.NO;
  }

  private boolean isOld(long token) {
    if (token < newest) {
      refused++;
      return true;
    }
    newest = token;
    return false;
  }

  synchronized int size() {
    return entries.size();
  }

  synchronized int refused() {
    return refused;
  }

  /** The last revision of each service. */
  synchronized Map<String, Long> last() {
    Map<String, Long> last = new TreeMap<>();
    entries.forEach(entry -> last.put(entry.service(), entry.revision()));
    return last;
  }

  /**
   * The promises that are broken, for people.
   *
   * @param wished the last revision of each service's wish
   */
  synchronized List<String> problems(Map<String, Long> wished) {
    List<String> problems = new ArrayList<>();
    Set<String> seen = new HashSet<>();
    for (Entry entry : entries) {
      if (!seen.add(entry.service() + "@" + entry.revision())) {
        problems.add(entry.service() + " was recorded twice for revision " + entry.revision());
      }
    }
    Map<String, Long> last = last();
    wished.forEach(
        (service, revision) -> {
          long done = last.getOrDefault(service, 0L);
          if (done != revision) {
            problems.add(service + " is at revision " + done + ", not " + revision);
          }
        });
    return problems;
  }
}
