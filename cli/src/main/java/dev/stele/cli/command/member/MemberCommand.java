// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import picocli.CommandLine.Command;

/** {@code stele member}. */
@Command(
    name = "member",
    header = "Register and discover members.",
    description = {
      "A member is the fact member/NAME, bound to the lease member/NAME. When the"
          + " lease ends, the member is marked lost, its endpoints are deleted, and its"
          + " claims become idle or retired, all in one revision. Registering again"
          + " atomically replaces the previous incarnation."
    },
    subcommands = {
      MemberRegisterCommand.class,
      MemberListCommand.class,
      MemberShowCommand.class,
      MemberAwaitCommand.class,
      MemberReportCommand.class,
      MemberDrainCommand.class,
      MemberDeregisterCommand.class
    })
public final class MemberCommand {}
