// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.controller.EffectLog.Entry;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.UUID;

/**
 * Decides whether a recorded effect is the one that a reconciler asks for. All identities use the
 * same record format, so that a program can change between them in a rolling deployment.
 */
interface EffectIdentity {
  /** Once for each revision of the fact. */
  EffectIdentity REVISION =
      new EffectIdentity() {
        @Override
        public boolean matches(Entry entry, Fact<?> fact) {
          return entry.revision() == fact.modRevision();
        }

        @Override
        public boolean needsCleanup() {
          return false;
        }
      };

  /** Once between the creation and the deletion of the fact. */
  EffectIdentity FACT = (entry, fact) -> entry.revision() >= fact.createRevision();

  boolean matches(Entry entry, Fact<?> fact);

  /** Whether the effect waits for the cleanup of a deleted fact of the same name. */
  default boolean needsCleanup() {
    return true;
  }

  /** The id of an effect that follows {@code last}. Every process computes the same one. */
  default String newId(InformerView view, Fact<?> fact, String action, Optional<Entry> last) {
    return hash(
            view.clusterId(),
            Long.toString(view.epoch()),
            fact.key().text(),
            Long.toString(fact.modRevision()),
            action)
        .toString();
  }

  private static UUID hash(String... parts) {
    return UUID.nameUUIDFromBytes(String.join("\n", parts).getBytes(StandardCharsets.UTF_8));
  }

  /** Once for each change of a value. The second half of the id is the value's digest. */
  record Value(String value) implements EffectIdentity {
    private static final int HALF = 19;

    @Override
    public boolean matches(Entry entry, Fact<?> fact) {
      return FACT.matches(entry, fact) && entry.id().endsWith(digest());
    }

    /** A value can return while the fact stays unchanged, so the id depends on its predecessor. */
    @Override
    public String newId(InformerView view, Fact<?> fact, String action, Optional<Entry> last) {
      UUID unique = hash(FACT.newId(view, fact, action, last), last.map(Entry::id).orElse(""));
      return unique.toString().substring(0, HALF) + digest();
    }

    private String digest() {
      return hash(value).toString().substring(HALF);
    }
  }
}
