// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.BodyType;
import dev.stele.server.core.model.KindNames;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** The policies that decide how a command reads bodies. Each is fetched once, when it is needed. */
final class KindPolicies {
  private final StoreClient client;
  private final Map<String, Optional<KindPolicy>> known = new HashMap<>();

  KindPolicies(StoreClient client) {
    this.client = client;
  }

  /** Uses this policy instead of the stored one, because it is about to be written. */
  void expect(String kind, KindPolicy policy) {
    known.put(kind, Optional.of(policy));
  }

  /** Fails if the policy cannot be read, since a wrong guess would corrupt a body. */
  boolean isBytes(String kind) {
    return kind.equals(KindNames.ETCD)
        || known
            .computeIfAbsent(
                kind, name -> client.facts().get(Keys.kind(name)).join().fact().map(Fact::body))
            .map(policy -> policy.bodyType() == BodyType.BYTES)
            .orElse(false);
  }
}
