// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Validation shared by many requests. Each check takes the name of its field, as written in the
 * proto files. If the field is invalid, it throws a {@link RefusedException} with that name.
 */
public final class RequestFields {
  private static final ByteString ETCD_KEYS =
      ByteString.copyFrom(EtcdKeys.ALL.from().unsafeArray());

  private RequestFields() {}

  static RefusedException invalid(String field, String message) {
    return new RefusedException(Reason.INVALID_FIELD, field, field + " " + message);
  }

  static Bytes bytes(ByteString value) {
    return Bytes.wrap(WholeArray.of(value));
  }

  /** A key that a put may write: not that of a lease, and within the native length. */
  static Key keyToPut(ByteString value, String field) {
    Key key = key(bounded(value, field, Limits.KEY_MAX_BYTES), field, Key::violation);
    refuseLeases(key.kind(), field);
    return key;
  }

  /** A key that a delete may name: any but that of a lease. */
  static Key keyToDelete(ByteString value, String field) {
    Key key = key(value, field);
    refuseLeases(key.kind(), field);
    return key;
  }

  static void refuseLeases(String kind, String field) {
    if (kind.equals(KindNames.LEASE)) {
      throw new RefusedException(
          Reason.UNKNOWN_KIND,
          field,
          field + " is of kind lease, which does not allow puts or deletes");
    }
  }

  /** The key of a fact that may exist. */
  public static Key key(ByteString value, String field) {
    return key(bounded(value, field, keyMaxBytes(value)), field, Key::storedViolation);
  }

  static boolean isEtcdKey(ByteString value) {
    return value.startsWith(ETCD_KEYS);
  }

  private static int keyMaxBytes(ByteString value) {
    return isEtcdKey(value) ? Limits.ETCD_KEY_MAX_BYTES : Limits.KEY_MAX_BYTES;
  }

  /** Checks the length before the copy: the value may be long. */
  private static Bytes bounded(ByteString value, String field, int maxBytes) {
    if (value.size() > maxBytes) {
      throw invalid(field, "has " + value.size() + " bytes, at most " + maxBytes + " are allowed");
    }
    return bytes(value);
  }

  private static Key key(Bytes bytes, String field, Function<Bytes, Optional<String>> check) {
    Optional<String> violation = check.apply(bytes);
    if (violation.isPresent()) {
      throw invalid(field, violation.get());
    }
    return Key.trusted(bytes);
  }

  /** A revision: at least 0. */
  static long revision(long value, String field) {
    if (value < 0) {
      throw invalid(field, "is " + Long.toUnsignedString(value) + ", at most 2^63-1 is allowed");
    }
    return value;
  }

  /** A revision or a token that must be at least 1. */
  static long atLeastOne(long value, String field) {
    if (value == 0) {
      throw invalid(field, "is 0, at least 1 is needed");
    }
    return revision(value, field);
  }

  /** The page size. A request may leave it at 0 to get the maximum. */
  static int limit(int value, String field) {
    if (value < 0 || value > Limits.PAGE_MAX_FACTS) {
      throw invalid(
          field,
          "is "
              + Integer.toUnsignedString(value)
              + ", at most "
              + Limits.PAGE_MAX_FACTS
              + " is allowed");
    }
    return value == 0 ? Limits.PAGE_MAX_FACTS : value;
  }

  static LeaseRef lease(dev.stele.proto.v1.LeaseRef ref, String field) {
    leaseName(ref.getName(), field + ".name");
    return new LeaseRef(ref.getName(), atLeastOne(ref.getToken(), field + ".token"));
  }

  /** Checks the name of a lease, which is its key without the kind. */
  static void leaseName(String name, String field) {
    LeaseRecord.nameViolation(name)
        .ifPresent(violation -> {
          throw invalid(field, violation);
        });
  }

  /** A lease that the request must name. */
  static LeaseRef heldLease(boolean present, dev.stele.proto.v1.LeaseRef ref, String field) {
    if (!present) {
      throw invalid(field, "is not set");
    }
    return lease(ref, field);
  }

  /** The key of a claim, {@code claim/<pool>/<item>}. */
  static Key claim(ByteString value, String field) {
    Key key = key(value, field);
    if (!key.kind().equals(KindNames.CLAIM) || key.name().indexOf('/') < 0) {
      throw invalid(field, "is not of the form claim/<pool>/<item>");
    }
    return key;
  }

  static Optional<LeaseRef> lease(boolean present, dev.stele.proto.v1.LeaseRef ref, String field) {
    return present ? Optional.of(lease(ref, field)) : Optional.empty();
  }

  static List<LeaseRef> guards(List<dev.stele.proto.v1.LeaseRef> refs) {
    if (refs.isEmpty()) {
      return List.of();
    }
    if (refs.size() > Limits.GUARDS_MAX) {
      throw invalid(
          "guards",
          "holds " + refs.size() + " leases, at most " + Limits.GUARDS_MAX + " are allowed");
    }
    List<LeaseRef> guards = new ArrayList<>(refs.size());
    for (int i = 0; i < refs.size(); i++) {
      guards.add(lease(refs.get(i), "guards[" + i + "]"));
    }
    return guards;
  }

  /**
   * Parses prefixes and ranges of keys.
   *
   * <p>A prefix must be the beginning of a possible key. The bounds of a range need not be keys,
   * nor even UTF-8: the end of the range that a prefix stands for often is neither.
   */
  static final class Targets {
    private Targets() {}

    static KeyRange prefixToRead(ByteString value, String field) {
      return value.isEmpty() ? KeyRange.ALL : KeyRange.prefix(prefix(value, field));
    }

    /** The kind of a valid {@code prefix}; empty if keys of several kinds may have the prefix. */
    static Optional<String> kindOfPrefix(ByteString prefix) {
      Bytes bytes = RequestFields.bytes(prefix);
      return bytes.indexOf((byte) '/') > 0
          ? Optional.of(Key.trusted(bytes).kind())
          : Optional.empty();
    }

    static KeyRange prefixToDelete(ByteString value, String field) {
      Bytes prefix = prefix(value, field);
      if (prefix.indexOf((byte) '/') < 0) {
        throw invalid(field, "spans more than one kind; it must start with KIND/");
      }
      RequestFields.refuseLeases(Key.trusted(prefix).kind(), field);
      return KeyRange.prefix(prefix);
    }

    private static Bytes prefix(ByteString value, String field) {
      Bytes prefix = bounded(value, field, keyMaxBytes(value));
      boolean wholeKind = prefix.indexOf((byte) '/') >= 0;
      Optional<String> violation = Key.storedViolation(prefix);
      if (violation.isPresent()) {
        // It may still be the beginning of a valid key.
        violation = Key.storedViolation(Bytes.wrap(value.concat(rest(wholeKind)).toByteArray()));
      }
      violation.ifPresent(wrong -> {
        throw invalid(field, wrong);
      });
      return prefix;
    }

    private static ByteString rest(boolean wholeKind) {
      return ByteString.copyFromUtf8(wholeKind ? "x" : "/x");
    }

    static KeyRange rangeToRead(dev.stele.proto.v1.KeyRange range, String field) {
      Bytes from = bound(range.getFrom(), field + ".from");
      Bytes to = bound(range.getTo(), field + ".to");
      if (to.compareTo(from) <= 0) {
        throw invalid(field + ".to", "must be greater than " + field + ".from");
      }
      return new KeyRange(from, Optional.of(to));
    }

    static KeyRange rangeToDelete(dev.stele.proto.v1.KeyRange range, String field) {
      KeyRange keys = rangeToRead(range, field);
      int slash = keys.from().indexOf((byte) '/');
      if (slash < 1) {
        throw invalid(field + ".from", "is outside any kind; it must start with KIND/");
      }
      String kind = Key.trusted(keys.from()).kind();
      RequestFields.refuseLeases(kind, field + ".from");
      Bytes end = Bytes.utf8(kind + "/").prefixEnd().orElseThrow();
      if (keys.to().orElseThrow().compareTo(end) > 0) {
        throw invalid(field + ".to", "extends beyond kind " + kind);
      }
      return keys;
    }

    /** The longest useful bound is the longest key followed by a zero byte. */
    private static Bytes bound(ByteString value, String field) {
      return bounded(value, field, keyMaxBytes(value) + 1);
    }
  }

  /**
   * Returns the bytes of a message field as an array. After parsing, most fields have their own
   * array, which is never modified, so it is not copied. A field that is part of a longer array is
   * copied, because it would keep the whole array in memory.
   */
  static final class WholeArray extends ByteOutput {
    private byte[] array = new byte[0];

    private WholeArray() {}

    /** The array must not be changed. */
    static byte[] of(ByteString value) {
      WholeArray whole = new WholeArray();
      try {
        UnsafeByteOperations.unsafeWriteTo(value, whole);
      } catch (IOException e) {
        throw new AssertionError("reading from memory", e);
      }
      return whole.array.length == value.size() ? whole.array : value.toByteArray();
    }

    @Override
    public void writeLazy(byte[] value, int offset, int length) {
      if (offset == 0 && length == value.length) {
        array = value;
      }
    }

    @Override
    public void writeLazy(ByteBuffer value) {}

    @Override
    public void write(byte value) {}

    /** The caller may change this array, so it can't be used. */
    @Override
    public void write(byte[] value, int offset, int length) {}

    @Override
    public void write(ByteBuffer value) {}
  }
}
