// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.codec.Bodies;
import java.util.Objects;

/**
 * A transaction condition on one key. Create one with the static methods.
 *
 * @param key the fact that is compared
 * @param relation how the fact's value must relate to the given one
 * @param target which value of the fact is compared, and what it is compared with
 */
public record Compare(FactKey<?> key, Relation relation, Target target) {
  public Compare {
    Objects.requireNonNull(key, "key");
    Objects.requireNonNull(relation, "relation");
    Objects.requireNonNull(target, "target");
  }

  /** Holds if the fact exists. */
  public static Compare exists(FactKey<?> key) {
    return new Compare(key, Relation.EQUAL, new Exists(true));
  }

  /** Holds if the fact does not exist. */
  public static Compare absent(FactKey<?> key) {
    return new Compare(key, Relation.EQUAL, new Exists(false));
  }

  /** Compares the revision that created the fact; 0 if there is no fact. */
  public static Compare createRevision(FactKey<?> key, Relation relation, long revision) {
    return new Compare(key, relation, new CreateRevision(revision));
  }

  /** Compares the revision of the last put; 0 if there is no fact. */
  public static Compare modRevision(FactKey<?> key, Relation relation, long revision) {
    return new Compare(key, relation, new ModRevision(revision));
  }

  /** Compares the fact's version, which counts its puts; 0 if there is no fact. */
  public static Compare version(FactKey<?> key, Relation relation, long version) {
    return new Compare(key, relation, new Version(version));
  }

  /** Compares the body byte by byte. For a missing fact, only NOT_EQUAL holds. */
  public static <T> Compare body(FactKey<T> key, Relation relation, T body) {
    return new Compare(key, relation, new Body(Bodies.encode(key.kind(), body)));
  }

  /**
   * Compares the token of the lease that the fact is bound to; 0 if it is bound to none. For a
   * lease itself, compares its own token.
   */
  public static Compare leaseToken(FactKey<?> key, Relation relation, long token) {
    return new Compare(key, relation, new LeaseToken(token));
  }

  /**
   * How the stored value must relate to the given one: {@code GREATER} means that the stored one is
   * greater.
   */
  public enum Relation {
    EQUAL,
    NOT_EQUAL,
    GREATER,
    LESS
  }

  /** What is compared. */
  public sealed interface Target {}

  /** See {@link Compare#exists} and {@link Compare#absent}. */
  public record Exists(boolean exists) implements Target {}

  /** See {@link Compare#createRevision}. */
  public record CreateRevision(long revision) implements Target {}

  /** See {@link Compare#modRevision}. */
  public record ModRevision(long revision) implements Target {}

  /** See {@link Compare#version}. */
  public record Version(long version) implements Target {}

  /** See {@link Compare#leaseToken}. */
  public record LeaseToken(long token) implements Target {}

  /** See {@link Compare#body}. */
  public static final class Body implements Target {
    private final byte[] bytes;

    /** Keeps the array without copying it: do not change it afterwards. */
    public Body(byte[] bytes) {
      this.bytes = bytes;
    }

    /** The array itself, not a copy: do not change it. */
    public byte[] bytes() {
      return bytes;
    }
  }
}
