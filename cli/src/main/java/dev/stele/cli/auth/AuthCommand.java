// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import picocli.CommandLine.Command;

/** {@code stele auth}. */
@Command(
    name = "auth",
    header = "Manage roles, grants and access tokens.",
    description = {
      "A role is a set of rules, such as 'read desired/' or 'write desired/prod/'. A"
          + " grant gives roles to callers, which are identified by their certificates or"
          + " tokens. The role admin has full access, and only it can change permissions. The"
          + " role backup can take full backups.",
      "NAME is a full name, such as spiffe://prod/client/alice or token:ci, or a"
          + " client's short name, such as alice. A trailing * is a wildcard, and 'anonymous'"
          + " means callers without credentials."
    },
    subcommands = {
      AuthListCommand.class,
      GrantCommand.class,
      RevokeCommand.class,
      RoleCommands.class,
      TokenCommands.class,
      DenyCommand.class,
      AllowCommand.class,
      ModeCommand.class,
      CanCommand.class,
      WhoAmICommand.class
    })
public final class AuthCommand {}
