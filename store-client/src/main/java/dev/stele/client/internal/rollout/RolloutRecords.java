// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.controller.ControlKind;
import dev.stele.client.rollout.Plan;
import dev.stele.client.rollout.Plan.Late;
import dev.stele.client.rollout.Plan.Ring;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * What the store keeps of a rollout as long as it goes on: its plan, as {@code
 * control/rollouts/NAME}, and for each ring {@code control/rings/KEY}. The latter also keeps other
 * rollouts away from the ring.
 */
final class RolloutRecords {
  static final String PLANS = "rollouts/";
  static final String RINGS = "rings/";

  private static final String TEXT = "\"((?:[^\"\\\\]|\\\\.)*+)\"";
  private static final String BYTES = "\"([A-Za-z0-9+/=]*+)\"";
  private static final Pattern RING =
      Pattern.compile("\\{\"key\":" + TEXT + ",\"watchers\":(\\d{1,9})\\}");
  private static final Pattern PLAN =
      Pattern.compile(
          "\\{\"rings\":\\[(.*)\\],\"bakeMillis\":(\\d{1,18}),\"deadlineMillis\":(\\d{1,18}),"
              + "\"late\":\"(PAUSE|GO_BACK)\",\"body\":"
              + BYTES
              + "\\}");
  private static final Pattern RING_STATE =
      Pattern.compile(
          "\\{\"rollout\":"
              + TEXT
              + ",\"state\":\"(WAITS|WRITTEN|SAME)\",\"before\":(\\d{1,19}),\"body\":"
              + BYTES
              + "\\}");

  private RolloutRecords() {}

  /**
   * A plan with what it delivers.
   *
   * @param plan whose keys say nothing of the bodies' type
   * @param body in Base64
   */
  record StoredPlan(Plan<byte[]> plan, String body) {
    String text() {
      String rings =
          plan.rings().stream()
              .map(
                  ring ->
                      "{\"key\":"
                          + quoted(ring.key().text())
                          + ",\"watchers\":"
                          + ring.watchers()
                          + "}")
              .collect(Collectors.joining(","));
      return "{\"rings\":["
          + rings
          + "],\"bakeMillis\":"
          + plan.bake().toMillis()
          + ",\"deadlineMillis\":"
          + plan.deadline().toMillis()
          + ",\"late\":\""
          + plan.late()
          + "\",\"body\":"
          + "\""
          + body
          + "\""
          + "}";
    }

    static StoredPlan parse(String text) {
      Matcher parts = matched(PLAN, text);
      List<Ring<byte[]>> rings = new ArrayList<>();
      for (Matcher ring = RING.matcher(parts.group(1)); ring.find(); ) {
        rings.add(new Ring<>(Keys.raw(unquoted(ring.group(1))), Integer.parseInt(ring.group(2))));
      }
      return new StoredPlan(
          new Plan<>(
              rings,
              Duration.ofMillis(Long.parseLong(parts.group(2))),
              Duration.ofMillis(Long.parseLong(parts.group(3))),
              Late.valueOf(parts.group(4))),
          parts.group(5));
    }
  }

  /** How a ring stands with its rollout. */
  enum RingState {
    /** It has what it had. */
    WAITS,
    /** It got the new body in the transaction that wrote this record. */
    WRITTEN,
    /** It had the new body before, at the revision {@code before}. */
    SAME
  }

  /**
   * A ring that belongs to a rollout.
   *
   * @param before the revision that the rollout has replaced; 0 when there was none
   * @param body that the ring had then, in Base64
   */
  record StoredRing(String rollout, RingState state, long before, String body) {
    static StoredRing waits(String rollout) {
      return new StoredRing(rollout, RingState.WAITS, 0, "");
    }

    String text() {
      return "{\"rollout\":"
          + quoted(rollout)
          + ",\"state\":\""
          + state
          + "\",\"before\":"
          + before
          + ",\"body\":"
          + "\""
          + body
          + "\""
          + "}";
    }

    static StoredRing parse(String text) {
      Matcher parts = matched(RING_STATE, text);
      return new StoredRing(
          unquoted(parts.group(1)),
          RingState.valueOf(parts.group(2)),
          Long.parseLong(parts.group(3)),
          parts.group(4));
    }
  }

  /** Where the plan of a rollout is. */
  static FactKey<String> planKey(String rollout) {
    return FactKey.of(ControlKind.KIND, PLANS + rollout);
  }

  /** Where it is kept whose a ring is. */
  static FactKey<String> ringKey(FactKey<?> ring) {
    return FactKey.of(ControlKind.KIND, RINGS + ring.text());
  }

  /** The rings that belong to a rollout, also those of which it knows nothing any more. */
  static List<Fact<String>> ringsOf(String rollout, InformerView view) {
    return view.list(ControlKind.KIND, RINGS).stream()
        .filter(fact -> StoredRing.parse(fact.body()).rollout().equals(rollout))
        .toList();
  }

  /** The plan, if the rollout goes on and is one of {@link dev.stele.client.rollout.Rollouts}. */
  static Optional<Fact<String>> planOf(String rollout, InformerView view) {
    return view.get(planKey(rollout));
  }

  private static Matcher matched(Pattern pattern, String text) {
    Matcher parts = pattern.matcher(text);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid rollout record: " + text.substring(0, Math.min(text.length(), 200)));
    }
    return parts;
  }

  /** Names have no control characters. */
  private static String quoted(String text) {
    return "\"" + text.replace("\\", "\\\\").replace("\"", "\\\"") + "\"";
  }

  private static String unquoted(String text) {
    return text.replaceAll("\\\\(.)", "$1");
  }

  static String encoded(byte[] body) {
    return Base64.getEncoder().encodeToString(body);
  }

  static byte[] decoded(String body) {
    return Base64.getDecoder().decode(body);
  }
}
