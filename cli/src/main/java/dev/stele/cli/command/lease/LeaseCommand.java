// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import picocli.CommandLine.Command;

/** {@code stele lease}. */
@Command(
    name = "lease",
    header = "Manage leases: named locks with a TTL.",
    description = {
      "Each new holder of a lease gets a higher fencing token. A lease ends when it"
          + " is released, or not renewed within its TTL. A write that carries the token"
          + " (--guard) is rejected once the lease has changed hands. Always guard"
          + " writes: a paused holder cannot know that its lease has expired."
    },
    subcommands = {
      LeaseAcquireCommand.class,
      LeaseHoldCommand.class,
      LeaseRenewCommand.class,
      LeaseReleaseCommand.class,
      LeaseHandoverCommand.class,
      LeaseShowCommand.class,
      LeaseListCommand.class
    })
public final class LeaseCommand {}
