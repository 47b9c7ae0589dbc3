// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.history;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.stele.jepsen.history.Action.ActionText;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * One client operation, from its call to its return. An event, such as one that a watch delivers,
 * has no duration.
 *
 * @param process the process, which runs operations sequentially; a number within the history
 * @param client the client object, with its session; several processes may share it
 * @param node that responded; empty if unknown, or if no node was involved
 * @param call its start, in nanoseconds of one monotonic clock for the whole history
 * @param end its return, on the same clock. If the outcome is unknown, this is when the client gave
 *     up, and the operation may take effect later
 * @param outcome what the client knows about it
 * @param revision from the response: a write's own revision, or the revision of the state that was
 *     read; 0 if there is none, and for reads that are not linearizable
 * @param action the request and the response
 * @param error a description of why it is not {@link Operation.Outcome#OK}
 */
public record Operation(
    long process,
    String client,
    String node,
    long call,
    long end,
    Operation.Outcome outcome,
    long revision,
    Action action,
    @Nullable String error) {
  public Operation {
    if (end < call) {
      throw new IllegalArgumentException("end " + end + " is before call " + call);
    }
    if (revision < 0) {
      throw new IllegalArgumentException("revision " + revision + " is negative");
    }
  }

  /** An operation that was answered. */
  public static Operation ok(long process, long call, long end, long revision, Action action) {
    return new Operation(process, "c" + process, "", call, end, Outcome.OK, revision, action, null);
  }

  /** An operation that was not answered. */
  public static Operation not(Outcome outcome, long process, long call, long end, Action action) {
    return new Operation(process, "c" + process, "", call, end, outcome, 0, action, null);
  }

  /** Whether it was answered. */
  @JsonIgnore
  public boolean isOk() {
    return outcome == Outcome.OK;
  }

  /** Whether it may have happened without an answer. */
  @JsonIgnore
  public boolean isUnknown() {
    return outcome == Outcome.UNKNOWN;
  }

  /** Whether it has certainly changed the store, so that its revision is that of the change. */
  @JsonIgnore
  public boolean isChange() {
    return isOk() && action.isChange();
  }

  /** Whether it had returned when {@code other} began, so that it comes first in every order. */
  public boolean isBefore(Operation other) {
    return outcome != Outcome.UNKNOWN && end < other.call;
  }

  /** The same with another action. */
  public Operation with(Action changed) {
    return new Operation(process, client, node, call, end, outcome, revision, changed, error);
  }

  /** One line for evidence: process, time in milliseconds, request and answer. */
  @Override
  public String toString() {
    StringBuilder text = new StringBuilder();
    text.append("process ").append(process);
    if (!node.isEmpty()) {
      text.append(" at ").append(node);
    }
    text.append(String.format(Locale.ROOT, " [%.3f", call / 1e6));
    if (outcome == Outcome.UNKNOWN) {
      text.append(" ms, never");
    } else {
      text.append(String.format(Locale.ROOT, "-%.3f ms", end / 1e6));
    }
    text.append("] ").append(ActionText.of(this));
    if (outcome != Outcome.OK) {
      text.append(": ").append(outcome == Outcome.FAILED ? "failed" : "outcome unknown");
    }
    if (revision > 0) {
      text.append(" at revision ").append(revision);
    }
    return text.toString();
  }

  /** What a client knows about an operation after its return. */
  public enum Outcome {
    /**
     * It got a response. That includes a rejection that reveals the state, such as a failed
     * compare, which the action records.
     */
    @JsonProperty("ok")
    OK,

    /** It certainly did not happen, and shows nothing of the state. */
    @JsonProperty("failed")
    FAILED,

    /** It may have happened, may happen later, or never. */
    @JsonProperty("unknown")
    UNKNOWN
  }
}
