// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The external system of a controller workload. It rejects fencing tokens below the highest that it
 * has seen for a key, but does not deduplicate effects. It also writes the history of controllers
 * and locks, because their processes have no common clock. Thread-safe.
 */
final class Ledger {
  static final String YES = "yes";
  static final String NO = "no";
  static final String FENCED = "fenced";

  private final HistoryRecorder recorder;
  private final Map<String, Long> tokens = new HashMap<>();
  private final Map<String, String> values = new HashMap<>();
  private final Set<String> effects = new HashSet<>();
  private final Map<String, Long> lastEffects = new HashMap<>();

  /** A request is one line: this, a key, a token, and the arguments below. */
  enum Request {
    /** Returns the history's time. */
    NOW,
    /** Records a reconciliation that ends now: its start time, and its controller. */
    RECONCILED,
    /** Records that the store has accepted a fenced write: its start time. */
    WROTE,
    /** Records that a lock was acquired: the start time of the wait. */
    LOCKED,
    /** Records a critical section: its start and end times. */
    HELD,
    /** Records a section of a shared lock: its start and end times, and its limit of holders. */
    SHARED,
    /** Sets the key's external value: the value. */
    SET,
    /** Performs an effect: its id, and the revision that it is for. */
    RUN,
    /** Returns whether an effect was performed: its id. */
    LOOK
  }

  Ledger(HistoryRecorder recorder) {
    this.recorder = recorder;
  }

  /** Returns the response to a {@link Request}. */
  synchronized String call(String line) {
    String[] words = line.split(" ", -1);
    Request request = Request.valueOf(words[0]);
    String key = words[1];
    long token = Long.parseLong(words[2]);
    boolean external = request.compareTo(Request.SET) >= 0;
    if (external && tokens.merge(key, token, Math::max) > token) {
      return FENCED;
    }
    return switch (request) {
      case NOW -> Long.toString(recorder.now());
      case RECONCILED -> add(Long.parseLong(words[3]), new Action.Reconcile(key, token, words[4]));
      case WROTE -> add(Long.parseLong(words[3]), new Action.Guard(key, token));
      case LOCKED -> add(Long.parseLong(words[3]), new Action.Acquire(key, 0, token));
      case HELD ->
          add(Long.parseLong(words[3]), Long.parseLong(words[4]), new Action.Hold(key, token));
      case SHARED ->
          add(
              Long.parseLong(words[3]),
              Long.parseLong(words[4]),
              new Action.Share(key, Integer.parseInt(words[5]), token));
      case SET -> {
        values.put(key, words[3]);
        yield YES;
      }
      case RUN -> {
        long revision = Long.parseLong(words[4]);
        effects.add(words[3]);
        lastEffects.put(key, revision);
        yield add(recorder.now(), new Action.Effect(key, revision, token));
      }
      case LOOK -> effects.contains(words[3]) ? YES : NO;
    };
  }

  private String add(long call, Action action) {
    return add(call, recorder.now(), action);
  }

  private String add(long call, long end, Action action) {
    recorder.add(Operation.ok(recorder.nextProcess(), call, end, 0, action));
    return YES;
  }

  /** A key's external value, and the revision of its last effect. */
  synchronized String state(String key) {
    return state(values.getOrDefault(key, ""), lastEffects.getOrDefault(key, 0L));
  }

  static String state(String value, long effect) {
    return "value '" + value + "', effect of revision " + effect;
  }
}
