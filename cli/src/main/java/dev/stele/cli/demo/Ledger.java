// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The external system that the controllers act on. It knows only that a greater fencing token
 * belongs to a later leader. It also checks the demo's outcome. Thread-safe.
 */
final class Ledger {
  private final List<Entry> entries = new ArrayList<>();
  private final Set<String> ids = new HashSet<>();
  private long newest;
  private int refused;

  /**
   * A controller's action.
   *
   * @param id the same for every retry
   * @param token the fencing token of the controller's term
   * @param revision of this service's desired state
   */
  record Entry(String id, long token, String service, long revision, long replicas) {}

  /** The ledger's response. */
  enum Answer {
    YES,
    NO,
    /** The ledger has seen a greater fencing token. */
    REFUSED
  }

  /** Records the entry, unless the ledger has seen a later leader. */
  synchronized Answer write(Entry entry) {
    if (isOld(entry.token())) {
      return Answer.REFUSED;
    }
    entries.add(entry);
    ids.add(entry.id());
    return Answer.YES;
  }

  /** Whether this entry was written. Afterwards, no caller with a lower token can write it. */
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
   * Descriptions of the violated guarantees.
   *
   * @param desired the last revision of each service's desired state
   */
  synchronized List<String> problems(Map<String, Long> desired) {
    List<String> problems = new ArrayList<>();
    Set<String> seen = new HashSet<>();
    for (Entry entry : entries) {
      if (!seen.add(entry.service() + "@" + entry.revision())) {
        problems.add(entry.service() + " was recorded twice for revision " + entry.revision());
      }
    }
    Map<String, Long> last = last();
    desired.forEach((service, revision) -> {
      long done = last.getOrDefault(service, 0L);
      if (done != revision) {
        problems.add(service + " is at revision " + done + ", not " + revision);
      }
    });
    return problems;
  }
}
