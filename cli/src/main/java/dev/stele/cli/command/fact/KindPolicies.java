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
import java.util.function.Consumer;

/** The policies that decide how a command reads bodies. Each is fetched once, when it is needed. */
final class KindPolicies {
  private final StoreClient client;
  private final Map<String, Optional<KindPolicy>> known = new HashMap<>();
  private final Consumer<String> warnings;
  private boolean hasWarned;

  KindPolicies(StoreClient client, Consumer<String> warnings) {
    this.warnings = warnings;
    this.client = client;
  }

  /** Uses this policy instead of the stored one, because it is about to be written. */
  void expect(String kind, KindPolicy policy) {
    known.put(kind, Optional.of(policy));
  }

  /**
   * Whether {@code {"base64": …}} stands for bytes. Fails if the policy cannot be read, since a
   * wrong guess would corrupt a body.
   */
  boolean isBytes(String kind) {
    if (kind.equals(KindNames.ETCD)) {
      // Release 1.0 stores this JSON as it is, and knows only the stored form of the key.
      if (!hasWarned) {
        hasWarned = true;
        warnings.accept(
            "a body with base64 is taken as JSON under stele-etcd/; for its bytes, write the key as /KEY or etcd:KEY");
      }
      return false;
    }
    return known
        .computeIfAbsent(
            kind, name -> client.facts().get(Keys.kind(name)).join().fact().map(Fact::body))
        .map(policy -> policy.bodyType() == BodyType.BYTES)
        .orElse(false);
  }
}
