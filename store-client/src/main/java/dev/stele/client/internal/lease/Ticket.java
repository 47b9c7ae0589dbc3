// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.Selector;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A caller's place in a queue: a lease named {@code QUEUE/TIME-RANDOM.MODE[.POSITION]}. Never
 * change the format: clients of two releases would then not exclude each other.
 *
 * <p>TIME is the caller's wall clock. It only makes neighbors in the queue neighbors by name, so
 * that a short range of keys covers them. A wrong clock makes those ranges longer.
 *
 * @param id the lease's name within the queue
 * @param mode what the caller asks for
 * @param position the order in the queue: the lease's token, unless its name has another
 */
record Ticket(String id, String mode, long position) {
  static final String KIND = "lease/";

  /** Of the 480 bytes of a lease's name, this leaves enough for the type of queue and the id. */
  private static final int MAX_QUEUE_BYTES = 400;

  private static final int TIME_DIGITS = 16;
  private static final Pattern ID =
      Pattern.compile("[0-9a-f]{16}-[0-9a-f]{8}\\.([a-z0-9-]+)(?:\\.([0-9]{1,18}))?");

  /** The start of the names of a queue's leases. No plain lock has this name, which ends in "/". */
  static String queue(String name, String type) {
    return LockNames.leaseName(name, MAX_QUEUE_BYTES) + "/~" + type + "/";
  }

  static String newId(Scheduler clock, String mode) {
    return newId(clock.wallMicros(), clock, mode);
  }

  private static String newId(long time, Scheduler clock, String mode) {
    int random = (int) (clock.random() * Integer.MAX_VALUE);
    return digits(time) + "-" + HexFormat.of().toHexDigits(random) + "." + mode;
  }

  /**
   * The id of a ticket in the place of this one. It has the same time, and so is in the same
   * ranges.
   */
  String sharedId(Scheduler clock, String otherMode) {
    return newId(time(), clock, otherMode) + "." + position;
  }

  /** Empty for another lease, such as a ticket of a lock whose name begins with this queue's. */
  static Optional<Ticket> parse(String id, long token) {
    Matcher parts = ID.matcher(id);
    if (!parts.matches()) {
      return Optional.empty();
    }
    String shared = parts.group(2);
    return Optional.of(
        new Ticket(id, parts.group(1), shared == null ? token : Long.parseLong(shared)));
  }

  /** The ticket of a lease of this process. */
  static Ticket of(String leaseName, long token) {
    return parse(leaseName.substring(leaseName.lastIndexOf('/') + 1), token).orElseThrow();
  }

  long time() {
    return HexFormat.fromHexDigitsToLong(id, 0, TIME_DIGITS);
  }

  /** The keys of a queue's tickets from one time through another. */
  static Selector during(String queue, long first, long last) {
    String start = KIND + queue;
    return Selector.range(start + digits(first), start + digits(last) + "~");
  }

  private static String digits(long time) {
    return HexFormat.of().toHexDigits(time);
  }
}
