// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.RevisionTime;
import dev.stele.client.WatchEvent;
import dev.stele.server.core.model.EtcdKeys;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A fact or its absence, with the change that led to it. Its size does not depend on the body. */
final class KeyState {
  static final KeyState ABSENT = new KeyState(Optional.empty(), 0, "", 0);

  private final long revision;
  private final String by;
  private final long timeMillis;
  private final long createRevision;
  private final long version;
  private final Optional<LeaseRef> lease;
  private final int bodyBytes;
  private final byte @Nullable [] digest;
  private @Nullable Supplier<byte[]> body;

  private KeyState(Optional<Fact<byte[]>> fact, long revision, String by, long timeMillis) {
    this.revision = revision;
    this.by = by.intern();
    this.timeMillis = timeMillis;
    createRevision = fact.map(Fact::createRevision).orElse(0L);
    version = fact.map(Fact::version).orElse(0L);
    lease = fact.flatMap(Fact::lease);
    bodyBytes = fact.map(it -> it.body().length).orElse(0);
    digest = fact.map(it -> sha256(it.body())).orElse(null);
  }

  static KeyState of(Optional<Fact<byte[]>> fact) {
    return fact.map(it -> new KeyState(fact, it.modRevision(), it.by(), it.timeMillis()))
        .orElse(ABSENT);
  }

  static KeyState after(WatchEvent event) {
    return new KeyState(event.fact(), event.revision(), event.by(), event.timeMillis());
  }

  static byte[] sha256(byte[] body) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(body);
    } catch (NoSuchAlgorithmException e) {
      throw new LinkageError("every JDK has SHA-256", e);
    }
  }

  /** Makes {@link #fact} available. {@code source} is what this state was made of. */
  void keepBody(Optional<Fact<byte[]>> source, BodySpool spool) {
    source.ifPresent(fact -> body = spool.keep(fact.body()));
  }

  /** The fact, with an empty body unless {@code withBody}. */
  Optional<Fact<byte[]>> fact(FactKey<byte[]> key, boolean withBody) {
    if (!exists()) {
      return Optional.empty();
    }
    byte[] bytes = withBody ? Objects.requireNonNull(body).get() : new byte[0];
    return Optional.of(
        new Fact<>(key, bytes, createRevision, revision, version, lease, by, timeMillis));
  }

  /** Whether both are absent, or have the same body and lease. */
  boolean matches(KeyState other) {
    return Arrays.equals(digest, other.digest)
        && lease.map(KeyState::identity).equals(other.lease.map(KeyState::identity));
  }

  /** An etcd snapshot has no fencing tokens. */
  private static String identity(LeaseRef lease) {
    return lease.name()
        + (lease.name().startsWith(EtcdKeys.LEASE_PREFIX) ? "" : ":" + lease.token());
  }

  boolean exists() {
    return digest != null;
  }

  /** What the fact counts toward a quota of bytes. */
  long storedBytes(FactKey<?> key) {
    return exists() ? (long) key.utf8().length + bodyBytes : 0;
  }

  /** 0 if unknown, as for a delete that only a snapshot reveals. */
  long revision() {
    return revision;
  }

  String by() {
    return by;
  }

  Optional<Instant> time() {
    return new RevisionTime(revision, timeMillis).time();
  }

  Optional<LeaseRef> lease() {
    return lease;
  }

  /** The change, for a message. */
  String origin() {
    return "at revision " + revision + (by.isEmpty() ? "" : " by " + by);
  }
}
