// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.client.MemberReport;
import dev.stele.client.kind.Member.Health;
import java.util.Optional;
import picocli.CommandLine.Command;

/** {@code stele member drain}. */
@Command(
    name = "drain",
    header = "Drain a member, so that it gets no new claims.",
    description =
        "Its health becomes draining, and it keeps its claims. Undo this with 'stele"
            + " member report --health healthy'.",
    footer = "  stele member drain rack1/node7 --token 41")
public final class MemberDrainCommand extends MemberReportingCommand {

  @Override
  MemberReport report(IncarnationOption life) {
    return new MemberReport(
        life.lease(), Optional.of(Health.DRAINING), Optional.empty(), Optional.empty());
  }
}
