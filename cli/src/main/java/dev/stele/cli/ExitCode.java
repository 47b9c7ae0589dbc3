// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;
import java.util.List;

/** What the process tells its caller. */
public final class ExitCode {
  /** Done. */
  public static final int OK = 0;

  /** Refused: a compare failed, fenced, not found, held, full. Nothing happened. */
  public static final int REFUSED = 1;

  /** Bad usage or bad input. Nothing happened. */
  public static final int USAGE = 2;

  /** Nobody could serve it in time. Nothing happened. */
  public static final int UNAVAILABLE = 3;

  /** It may have happened. */
  public static final int UNKNOWN = 4;

  private ExitCode() {}

  /** The code for a request that did not succeed. */
  public static int of(Reason reason) {
    return switch (reason) {
      case INVALID_FIELD, BODY_TOO_LARGE, UNKNOWN_KIND, SEQUENCE_REUSED, REPLY_TOO_LARGE -> USAGE;
      case COMPARE_FAILED,
          ALREADY_EXISTS,
          NOT_FOUND,
          FENCED,
          LEASE_HELD,
          COMPACTED,
          WRONG_EPOCH,
          KIND_FULL,
          STORE_FULL,
          OVER_BUDGET,
          UNAUTHENTICATED,
          FORBIDDEN,
          WINDOW_FULL,
          LIMIT_REACHED,
          POOL_EXHAUSTED,
          UNSAFE_CHANGE ->
          REFUSED;
      case OVERLOADED, NOT_LEADER, NO_QUORUM, CORRUPT -> UNAVAILABLE;
      case OUTCOME_UNKNOWN, SESSION_EXPIRED, SEQUENCE_TOO_OLD -> UNKNOWN;
    };
  }

  /** What to do about each reason. */
  static final class Advice {
    private static final String NOBODY =
        "Nothing was changed. No node answers: start them, or name others with --endpoints or"
            + " STELE_ENDPOINTS.";

    private Advice() {}

    /** For a caller that is denied. */
    static final String DENIED =
        "Nothing was changed. No role overrides a denial: an admin finds it with 'stele auth list'"
            + " and lifts it with 'stele auth allow'.";

    /**
     * {@code advice} for those who called with {@code arguments}. Any node that runs answers what
     * is advised when there is no majority; if that has failed, it is not advised again.
     */
    static String after(List<String> arguments, String advice) {
      boolean anyNode =
          arguments.contains("--local") || arguments.containsAll(List.of("cluster", "status"));
      return anyNode && advice.equals(on(Reason.NO_QUORUM)) ? NOBODY : advice;
    }

    static String on(Reason reason) {
      return switch (reason) {
        case INVALID_FIELD, UNKNOWN_KIND ->
            "Nothing was changed. Correct it; --help shows the forms and examples.";
        case BODY_TOO_LARGE ->
            "Nothing was changed. Keep the bulk elsewhere, and its digest and place here.";
        case COMPARE_FAILED, ALREADY_EXISTS ->
            "Nothing was changed. Read it again (stele get KEY) and decide again.";
        case NOT_FOUND -> "'stele list PREFIX --keys-only' shows what there is.";
        case FENCED -> "Nothing was changed. Another holder has the lease: stop acting for it.";
        case LEASE_HELD -> "Nothing was changed. Wait, or ask who holds it.";
        case COMPACTED -> "That far back is compacted. Read the present, or a later revision.";
        case WRONG_EPOCH -> "The store was restored: drop what you know of it and read it anew.";
        case KIND_FULL, STORE_FULL ->
            "Nothing was changed. Delete what is not needed; deletes are always admitted.";
        case OVER_BUDGET, OVERLOADED -> "Nothing was changed. Try again in a moment, slower.";
        case NOT_LEADER, NO_QUORUM ->
            "Nothing was changed. 'stele cluster status' shows who answers; 'stele get --local' reads"
                + " what one node has.";
        case OUTCOME_UNKNOWN -> "It may have taken effect, or may yet. Find out by reading.";
        case SESSION_EXPIRED, SEQUENCE_TOO_OLD ->
            "An earlier try may have taken effect, this one did not. Find out by reading.";
        case UNAUTHENTICATED ->
            "Nothing was changed. Show a valid certificate or token: --ca with --cert or --token-file.";
        case FORBIDDEN ->
            "Nothing was changed. Whoever has the role admin can allow it: 'stele auth grant ROLE NAME'.";
        case SEQUENCE_REUSED ->
            "Nothing was changed. A client used one number for two writes: that is a fault in it.";
        case REPLY_TOO_LARGE ->
            "Nothing was changed. Read less in a transaction that writes, or in one of its own.";
        case WINDOW_FULL, LIMIT_REACHED -> "Nothing was changed. Finish or remove something first.";
        case POOL_EXHAUSTED ->
            "Nothing was changed. Wait until a claim is given back, or add some.";
        case UNSAFE_CHANGE ->
            "Nothing was changed. 'stele cluster status' shows who answers: bring voters that are down"
                + " back, or add one, first.";
        case CORRUPT ->
            "Nothing was changed. 'stele cluster status' shows the alarm, and"
                + " docs/operations/corruption.md says what to do.";
      };
    }
  }

  /**
   * How a command ends that has failed.
   *
   * @param reason for programs: a reason of the store's, or one of the command line's own
   * @param exitCode of the process
   * @param advice what to do
   */
  record Ending(String reason, int exitCode, String advice) {
    /** A file or a folder can't be read or written. */
    static final Ending FILE_FAILED =
        new Ending(
            "FILE_FAILED",
            ExitCode.USAGE,
            "Make room, or correct the path or who may use it, and try again.");

    /** A place for snapshots does not do what it is asked to. */
    static final Ending PLACE_FAILED =
        new Ending("PLACE_FAILED", ExitCode.UNAVAILABLE, "Look at the place, and try again.");

    /** A command of several steps has done some of them. */
    static final Ending INCOMPLETE =
        new Ending(
            "INCOMPLETE",
            ExitCode.UNKNOWN,
            "What was written stays. Fix the cause and run the command again to do the rest.");

    /** What a command did is done, but nobody was told. */
    static final Ending OUTPUT_LOST =
        new Ending(
            "OUTPUT_LOST",
            ExitCode.UNKNOWN,
            "What was asked for is done; only its output is missing, or a part of it.");

    /** No node was asked, because TLS failed with each. */
    static final Ending TLS_FAILED =
        new Ending(
            "TLS_FAILED",
            ExitCode.UNAVAILABLE,
            "Nothing was changed. See docs/operations/tls.md#tls-errors.");

    /** For a reason of the store's. */
    static Ending of(Reason reason) {
      return new Ending(reason.name(), ExitCode.of(reason), Advice.on(reason));
    }
  }
}
