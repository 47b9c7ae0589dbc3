// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.auth.Token.Stored;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele auth token rotate}. */
@Command(
    name = "rotate",
    header = "Replace a token with a new one.",
    description = "The old token stays valid for a grace period, so that programs can switch over.",
    footer = {
      "  stele auth token rotate ci --for 30d --out ci.token",
      "  stele auth token rotate ci --keep 0s"
    })
public final class TokenRotateCommand extends TokenIssueCommand {
  @Option(
      names = "--keep",
      paramLabel = "DURATION",
      description = "How long the old token stays valid (default: 1d).")
  private Duration keep = Duration.ofDays(1);

  @Override
  List<Stored> kept(AuthFacts facts, List<Stored> before, Instant now) {
    require(facts);
    Stored last = before.get(before.size() - 1);
    if (last.untilMillis().isPresent() && !hasEnd()) {
      throw CliException.badInput(
          "--for",
          "--for is required: the current token expires at "
              + Instant.ofEpochMilli(last.untilMillis().get())
              + ", so the new one needs an expiry too");
    }
    Stored ending = last.endingBy(now.plus(keep).toEpochMilli());
    long endMillis = ending.untilMillis().orElseThrow();
    if (!keep.isZero() && endMillis < now.plus(keep).toEpochMilli()) {
      warn(
          "--keep does not extend the previous token, which is valid only until "
              + Instant.ofEpochMilli(endMillis));
    }
    return ending.isValidAt(now.toEpochMilli()) ? List.of(ending) : List.of();
  }
}
