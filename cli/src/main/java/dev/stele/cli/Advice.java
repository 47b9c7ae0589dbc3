// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.Reason;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The next step after an error. One reason can have several causes, so it depends on the command.
 */
final class Advice {
  private static final String UNCHANGED = "Nothing was changed. ";
  private static final String NODES = "'stele cluster status' shows the nodes and their health.";
  private static final String KINDS = "'stele kind list' shows the kinds and their policies.";
  private static final String CLAIMS =
      "'stele claim list POOL' shows each claim's owner and epoch.";

  private Advice() {}

  /** The most specific advice for the command with these arguments. */
  static String after(
      List<String> arguments, Reason reason, @Nullable ErrorCause cause, @Nullable String field) {
    return forCause(arguments, reason, cause, field)
        .or(() -> forCommand(arguments.isEmpty() ? "" : arguments.get(0), reason))
        .map(specific -> UNCHANGED + specific)
        .orElseGet(() -> on(reason));
  }

  /** The advice for a reason's usual cause. */
  static String on(Reason reason) {
    String step = step(reason);
    return ExitCode.of(reason) == ExitCode.UNKNOWN ? step : UNCHANGED + step;
  }

  private static Optional<String> forCause(
      List<String> arguments, Reason reason, @Nullable ErrorCause cause, @Nullable String field) {
    if (cause == ErrorCause.CALLER_DENIED) {
      return Optional.of(
          "No role overrides a denial: an admin can find it with 'stele auth list' and lift it"
              + " with 'stele auth allow NAME'.");
    }
    if (cause == ErrorCause.ANONYMOUS_CALLER
        && (arguments.contains("auth")
            || arguments.contains("tenant")
            || arguments.contains("doctor"))) {
      return Optional.of(
          "An admin needs --ca with --cert or --token-file; see docs/operations/security.md. To try it"
              + " locally, run 'stele dev --stop', then 'stele dev --secure --detach --data .stele/secure',"
              + " and export the variables that it prints.");
    }
    if (cause == ErrorCause.ANONYMOUS_CALLER) {
      return Optional.of(step(Reason.UNAUTHENTICATED));
    }
    if (cause == ErrorCause.TLS_REQUIRED
        && arguments.stream().anyMatch(word -> word.startsWith("--endpoints"))) {
      return Optional.of(
          step(reason)
              + " With --endpoints, a context's files apply only if you pass --context NAME.");
    }
    if (reason == Reason.COMPACTED
        && (arguments.contains("diff") || arguments.contains("revert"))) {
      return Optional.of("Choose a later revision or time, or a backup with --from SNAPSHOT.");
    }
    if (cause == ErrorCause.TIME_UNAVAILABLE) {
      return Optional.of("Choose a later time; see docs/operations/compaction.md.");
    }
    if (cause == ErrorCause.FACT_BOUND) {
      return Optional.of("Use 'stele put' with --lease or --no-lease, or \"lease\" in a txn.");
    }
    if (reason == Reason.COMPACTED && arguments.contains("--at")) {
      return Optional.of(step(reason));
    }
    if (cause == ErrorCause.DISK_LOW) {
      return Optional.of("Free disk space; see docs/operations/troubleshoot.md#low-disk-space.");
    }
    if (reason == Reason.FENCED
        && "member.incarnation".equals(field)
        && arguments.contains("register")) {
      return Optional.of(
          "Register with a higher --incarnation, or without one. 'stele member show NAME' shows"
              + " the current one.");
    }
    // The usual advice suggests a request that any node serves, but such a request has just failed.
    boolean anyNode =
        arguments.contains("--local") || arguments.containsAll(List.of("cluster", "status"));
    if (reason == Reason.NO_QUORUM && anyNode) {
      return Optional.of(
          "No node is reachable: start the nodes, or check --endpoints and STELE_ENDPOINTS.");
    }
    return Optional.empty();
  }

  private static Optional<String> forCommand(String command, Reason reason) {
    return Optional.ofNullable(
        switch (command + " " + reason) {
          case "auth ALREADY_EXISTS", "auth NOT_FOUND" ->
              "'stele auth list' shows roles and denials, and 'stele auth token list' the tokens.";
          case "auth COMPARE_FAILED" -> "Run the command again.";
          case "auth UNSAFE_CHANGE", "cluster COMPARE_FAILED" ->
              "'stele cluster level' shows the feature level that each node supports.";
          case "claim COMPARE_FAILED", "claim ALREADY_EXISTS", "claim FENCED" ->
              CLAIMS + " 'stele lease list' shows the held leases.";
          case "claim LEASE_HELD" ->
              "Wait for the owner, or ask it to release the claim with"
                  + " 'stele claim drain POOL/ITEM --deadline 30s'.";
          case "claim NOT_FOUND" -> "'stele list pool/' shows the pools. " + CLAIMS;
          case "claim LIMIT_REACHED" ->
              "'stele claim pool POOL' shows the pool's limits. A draining member gets no claims.";
          case "cluster ALREADY_EXISTS" -> "A new node needs an unused id and addresses. " + NODES;
          case "cluster NOT_FOUND", "cluster LIMIT_REACHED" -> NODES;
          case "kind COMPARE_FAILED", "kind ALREADY_EXISTS", "kind NOT_FOUND" -> KINDS;

          case "lease NOT_FOUND" -> "'stele lease list' shows the held leases.";
          case "lease LEASE_HELD" ->
              "Queue for the lease with --wait, or see its holder with 'stele lease show NAME'.";
          case "member NOT_FOUND" -> "'stele member list' shows the members and their health.";
          case "member ALREADY_EXISTS" ->
              "The endpoint belongs to another owner; 'stele list endpoint/' shows the endpoints.";
          case "watch FENCED", "replica FENCED" ->
              "A newer process uses this watcher name: stop it, or choose another --name.";
          case "watch COMPACTED" -> "Watch from a later revision, or start over with --initial.";
          case "snapshot COMPACTED", "export COMPACTED" ->
              "The history was compacted during the read. Retry, or keep more history; see"
                  + " docs/operations/compaction.md.";
          default -> null;
        });
  }

  private static String step(Reason reason) {
    return switch (reason) {
      case INVALID_FIELD -> "Fix the input; --help shows the syntax and examples.";
      case UNKNOWN_KIND -> KINDS + " 'stele kind set KIND --type json' declares a new one.";
      case BODY_TOO_LARGE ->
          "Raise the limit if the error names its setting. Otherwise send less at once, or store"
              + " large data elsewhere and only its location here.";
      case COMPARE_FAILED, ALREADY_EXISTS -> "Check the fact with 'stele get KEY' before retrying.";
      case NOT_FOUND -> "'stele list PREFIX --keys-only' shows the existing keys.";
      case FENCED ->
          "The lease has ended or changed hands: stop acting as its holder."
              + " 'stele lease list' shows the held leases.";
      case LEASE_HELD -> "Retry later. 'stele lease list' shows the holder.";
      case COMPACTED ->
          "Read a later revision; 'stele cluster status' shows the oldest as 'floor'.";
      case WRONG_EPOCH ->
          "The cluster was restored, or the endpoints belong to different clusters. Check the"
              + " endpoints, and discard cached revisions.";
      case KIND_FULL ->
          "Delete facts of this kind, or raise its limit with 'stele kind set KIND --max-facts N'.";
      case STORE_FULL -> "Delete facts that you no longer need. With DISK_LOW, compact afterwards.";
      case OVER_BUDGET, OVERLOADED, WINDOW_FULL -> "Retry with backoff, at a lower request rate.";
      case NOT_LEADER, NO_QUORUM -> NODES + " 'stele get KEY --local' reads without a quorum.";
      case OUTCOME_UNKNOWN -> "The write may have taken effect, or may still. Read to find out.";
      case SESSION_EXPIRED, SEQUENCE_TOO_OLD ->
          "An earlier attempt may have taken effect; this one did not. Read to find out.";
      case UNAUTHENTICATED ->
          "Present a valid certificate or token: use --ca with --cert or --token-file.";
      case FORBIDDEN -> "An admin can allow it with 'stele auth grant ROLE NAME'.";
      case SEQUENCE_REUSED -> "The client reused a sequence number, which is a bug in the client.";
      case REPLY_TOO_LARGE -> "Read less in this transaction, or read in a separate request.";
      case LIMIT_REACHED -> "Split the request or free capacity; see docs/reference/limits.md.";
      case POOL_EXHAUSTED -> "Wait until a claim is released, or add items. " + CLAIMS;
      case UNSAFE_CHANGE -> "Fix the cause above, then retry. " + NODES;
      case CORRUPT -> "'stele cluster status' shows the alarm; see docs/operations/corruption.md.";
    };
  }
}
