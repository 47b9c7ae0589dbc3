// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.client.StoreClient;
import dev.stele.server.core.auth.Permissions;
import java.util.List;

/** The initial permissions of a secure local cluster. */
public final class FirstGrants {
  private static final String READER = "reader";

  private static final String RELAY_WRITES = "relay-writes";

  private FirstGrants() {}

  /** Lets the relays that match {@code names} follow the cluster, and forward every write. */
  public static void makeForRelays(StoreClient client, String names) throws Exception {
    boolean unused =
        AuthSubcommand.edit(
            client,
            facts -> {
              if (!facts.has(AuthFacts.ROLE + RELAY_WRITES)) {
                facts.put(AuthFacts.ROLE + RELAY_WRITES, List.of("write /", "write kind/"));
              }
              return new Grants(facts).give(Permissions.RELAY, names)
                  && new Grants(facts).give(RELAY_WRITES, names);
            });
  }

  /**
   * Makes one caller an admin and lets another read everything, unless a caller already has a role.
   *
   * @param client may change permissions
   * @param restored whether the cluster was just restored. Its grants name the callers of another
   *     cluster, so these are added to them
   */
  public static void make(StoreClient client, String admin, String reader, boolean restored)
      throws Exception {
    boolean unused =
        AuthSubcommand.edit(
            client,
            facts -> {
              Grants grants = new Grants(facts);
              if (!restored && !grants.byName().isEmpty()) {
                return false;
              }
              if (!facts.has(AuthFacts.ROLE + READER)) {
                facts.put(AuthFacts.ROLE + READER, List.of("read /", "read cluster"));
              }
              return grants.give(AuthFacts.ADMIN, admin) && grants.give(READER, reader);
            });
  }
}
