// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.GetLeaseRequest;
import dev.stele.proto.v1.HandOverLeaseRequest;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.ListLeasesRequest;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.server.api.grpc.parse.RequestFields.Targets;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.peer.RenewalForwarder;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Parses requests about leases. */
public final class LeaseParser {
  /** Maximum leases that one request of a stream may renew. */
  public static final int KEEP_ALIVE_MAX_LEASES = RenewalForwarder.MAX_LEASES_PER_REQUEST;

  /** The longest wait that a request may specify. The call itself ends sooner. */
  public static final Duration WAIT_MAX = Duration.ofDays(365);

  private LeaseParser() {}

  /**
   * An acquisition, and how long it may wait for the lease.
   *
   * @param tag of its session
   * @param waitNanos zero if it does not wait
   * @param waitedNanos how long earlier calls have waited
   */
  public record Acquire(
      AcquireLease command, Optional<SessionTag> tag, long waitNanos, long waitedNanos) {}

  /**
   * A page of leases.
   *
   * @param limit at least 1
   */
  public record Listing(KeyRange range, int limit) {}

  /** Generates a name for a lease that has none. */
  public static Acquire acquire(AcquireLeaseRequest request) {
    Optional<SessionTag> tag = SessionParser.tag(request.getHeader());
    String name =
        request.getName().isEmpty()
            ? tag.map(AnonymousNames::of).orElseGet(AnonymousNames::random)
            : name(request.getName(), "name");
    LeaseRecord lease =
        new LeaseRecord(
            holder(request.getHolder(), "holder"),
            request.getTtlMillis(),
            RequestFields.bytes(request.getMetadata()));
    lease
        .violation()
        .ifPresent(wrong -> {
          throw invalid(wrong.field(), wrong.message());
        });
    return new Acquire(
        new AcquireLease(name, lease.holder(), lease.ttlMillis(), lease.metadata()),
        tag,
        waitNanos(request.getWaitMillis(), "wait_millis"),
        waitNanos(request.getWaitedMillis(), "waited_millis"));
  }

  public static ReleaseLease release(ReleaseLeaseRequest request) {
    return new ReleaseLease(
        RequestFields.heldLease(request.hasLease(), request.getLease(), "lease"));
  }

  public static HandOverLease handOver(HandOverLeaseRequest request) {
    return new HandOverLease(
        RequestFields.heldLease(request.hasLease(), request.getLease(), "lease"),
        holder(request.getTo(), "to"));
  }

  public static LeaseRef renew(RenewLeaseRequest request) {
    return RequestFields.heldLease(request.hasLease(), request.getLease(), "lease");
  }

  /** The leases to renew, in the order of the request. */
  public static List<LeaseRef> keepAlive(KeepAliveRequest request) {
    int count = request.getLeasesCount();
    if (count < 1 || count > KEEP_ALIVE_MAX_LEASES) {
      throw invalid(
          "leases", "holds " + count + " leases, 1 to " + KEEP_ALIVE_MAX_LEASES + " are allowed");
    }
    List<LeaseRef> leases = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      leases.add(RequestFields.lease(request.getLeases(i), "leases[" + i + "]"));
    }
    return leases;
  }

  public static Key get(GetLeaseRequest request) {
    return key(name(request.getName(), "name"));
  }

  public static Listing list(ListLeasesRequest request) {
    String prefix = KindNames.LEASE + "/" + request.getPrefix();
    KeyRange range = Targets.prefixToRead(ByteString.copyFromUtf8(prefix), "prefix");
    String after = request.getAfter();
    return new Listing(
        after.isEmpty() ? range : range.after(key(name(after, "after"))),
        RequestFields.limit(request.getLimit(), "limit"));
  }

  private static Key key(String name) {
    return Leases.key(name);
  }

  private static String name(String name, String field) {
    RequestFields.leaseName(name, field);
    return name;
  }

  /** Holders are displayed to users, so characters that could corrupt a terminal are rejected. */
  private static String holder(String holder, String field) {
    Optional<String> violation = LeaseRecord.holderViolation(holder);
    if (violation.isPresent()) {
      throw invalid(field, violation.get());
    }
    if (holder.chars().anyMatch(Character::isISOControl)) {
      throw invalid(field, "has a control character");
    }
    return holder;
  }

  private static long waitNanos(long millis, String field) {
    if (millis < 0 || millis > WAIT_MAX.toMillis()) {
      throw invalid(
          field,
          String.format(
              Locale.ROOT,
              "is %s, at most %d is allowed",
              Long.toUnsignedString(millis),
              WAIT_MAX.toMillis()));
    }
    return Duration.ofMillis(millis).toNanos();
  }

  /** Generates 128-bit names for leases that were acquired without a name. */
  static final class AnonymousNames {
    private static final String PREFIX = "anonymous/";
    private static final int BYTES = 16;
    private static final SecureRandom RANDOM = new SecureRandom();

    private AnonymousNames() {}

    /** The name for a write of a session: every retry, at any node, gets the same name. */
    static String of(SessionTag tag) {
      ByteBuffer encoded = ByteBuffer.allocate(3 * Long.BYTES);
      encoded.putLong(tag.id().high()).putLong(tag.id().low()).putLong(tag.sequence());
      return PREFIX + HexFormat.of().formatHex(Arrays.copyOf(digest(encoded.array()), BYTES));
    }

    private static byte[] digest(byte[] bytes) {
      try {
        return MessageDigest.getInstance("SHA-256").digest(bytes);
      } catch (NoSuchAlgorithmException e) {
        throw new IllegalStateException("every Java has SHA-256", e);
      }
    }

    /** The name for a write without a session, which is tried only once. */
    static String random() {
      byte[] bytes = new byte[BYTES];
      RANDOM.nextBytes(bytes);
      return PREFIX + HexFormat.of().formatHex(bytes);
    }
  }
}
