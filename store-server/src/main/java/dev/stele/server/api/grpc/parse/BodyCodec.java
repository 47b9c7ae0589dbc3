// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.v1.Claim;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.proto.v1.Pool;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.kind.ClaimRecord.State;
import dev.stele.server.core.kind.Ipv4;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.LeaseLoss;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.kind.LeaseRecordCodec;
import dev.stele.server.core.kind.PoolCodec;
import dev.stele.server.core.kind.PoolRange;
import dev.stele.server.core.kind.PoolRange.AddressRange;
import dev.stele.server.core.kind.PoolRange.ListedItems;
import dev.stele.server.core.kind.PoolRange.NumberRange;
import dev.stele.server.core.kind.PoolRange.SubnetRange;
import dev.stele.server.core.kind.PoolRecord;
import dev.stele.server.core.kind.PoolRecord.Loss;
import dev.stele.server.core.kind.WriteBudget;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.MalformedException;
import java.util.Locale;
import java.util.Optional;

/**
 * Translates the bodies that the core must interpret. Callers send and receive them as protobuf
 * messages; the core does not depend on protobuf, and has its own encoding.
 */
public final class BodyCodec {
  private BodyCodec() {}

  /** Whether the core has its own encoding for the bodies of {@code kind}. */
  static boolean includes(String kind) {
    return switch (kind) {
      case KindNames.KIND, KindNames.LEASE, KindNames.MEMBER, KindNames.CLAIM, KindNames.POOL ->
          true;
      default -> false;
    };
  }

  /**
   * The body that callers get for what is {@code stored} under {@code key}; empty if they get the
   * stored bytes.
   */
  public static Optional<ByteString> message(Key key, Bytes stored) {
    try {
      return switch (key.kind()) {
        case KindNames.KIND -> Optional.of(PolicyBody.message(key.name(), stored));
        case KindNames.LEASE -> Optional.of(LeaseBody.message(stored));
        case KindNames.MEMBER -> Optional.of(MemberBody.message(stored));
        case KindNames.CLAIM -> Optional.of(ClaimBody.message(stored));
        case KindNames.POOL -> Optional.of(PoolBody.message(stored));
        default -> Optional.empty();
      };
    } catch (MalformedException e) {
      throw new IllegalStateException("the body stored under " + key + " can't be read", e);
    }
  }

  /** The bodies of kind {@code claim}. */
  static final class ClaimBody {
    /**
     * Each new owner increments the claim epoch. Starting from this value, it never reaches the
     * maximum long.
     */
    static final long EPOCH_MAX = 1L << 62;

    private ClaimBody() {}

    /** Encodes {@code message}, whose fields were checked one by one. */
    static Bytes stored(Claim message, String field) {
      State state =
          switch (message.getState()) {
            case IDLE -> State.IDLE;
            case OWNED -> State.OWNED;
            case DRAINING -> State.DRAINING;
            case RETIRED -> State.RETIRED;
            case UNRECOGNIZED -> throw new IllegalArgumentException("state of " + message);
          };
      checkEpoch(message.getEpoch(), field + ".epoch");
      checkDrain(message, field + ".drain_millis");
      return ClaimCodec.encode(
          new ClaimRecord(message.getOwner(), message.getEpoch(), state, message.getDrainMillis()));
    }

    private static void checkEpoch(long epoch, String field) {
      if (epoch < 0 || epoch > EPOCH_MAX) {
        throw invalid(
            field, "is " + Long.toUnsignedString(epoch) + ", at most " + EPOCH_MAX + " is allowed");
      }
    }

    private static void checkDrain(Claim message, String field) {
      if (message.getDrainMillis() != 0 && message.getState() != Claim.State.DRAINING) {
        throw invalid(field, "is only allowed with state DRAINING");
      }
      if (message.getDrainMillis() > Limits.DRAIN_MAX_MILLIS) {
        throw invalid(
            field,
            String.format(
                Locale.ROOT,
                "is %d, at most %d is allowed",
                message.getDrainMillis(),
                Limits.DRAIN_MAX_MILLIS));
      }
    }

    static ByteString message(Bytes stored) throws MalformedException {
      ClaimRecord claim = ClaimCodec.decode(stored);
      return Claim.newBuilder()
          .setOwner(claim.owner())
          .setEpoch(claim.epoch())
          .setState(
              switch (claim.state()) {
                case IDLE -> Claim.State.IDLE;
                case OWNED -> Claim.State.OWNED;
                case DRAINING -> Claim.State.DRAINING;
                case RETIRED -> Claim.State.RETIRED;
              })
          .setDrainMillis(claim.drainMillis())
          .build()
          .toByteString();
    }
  }

  /** The bodies of kind {@code lease}. Callers read and compare them, but never write them. */
  static final class LeaseBody {
    private LeaseBody() {}

    static Bytes stored(LeaseHolding message) {
      return LeaseRecordCodec.encode(
          new LeaseRecord(
              message.getHolder(),
              message.getTtlMillis(),
              RequestFields.bytes(message.getMetadata())));
    }

    static ByteString message(Bytes stored) throws MalformedException {
      LeaseRecord lease = LeaseRecordCodec.decode(stored);
      return LeaseHolding.newBuilder()
          .setHolder(lease.holder())
          .setTtlMillis(lease.ttlMillis())
          .setMetadata(UnsafeByteOperations.unsafeWrap(lease.metadata().unsafeArray()))
          .build()
          .toByteString();
    }
  }

  /** The bodies of kind {@code kind}, which are the policies of kinds. */
  static final class PolicyBody {
    private PolicyBody() {}

    /** Encodes {@code message}, the policy of {@code kind}. */
    static Bytes stored(String kind, dev.stele.proto.v1.KindPolicy message, String field) {
      KindPolicy policy =
          new KindPolicy(
              type(message, field + ".body_type"),
              message.hasMaxBodyBytes() ? message.getMaxBodyBytes() : Limits.BODY_DEFAULT_MAX_BYTES,
              message.hasMaxFacts() ? message.getMaxFacts() : Limits.KIND_DEFAULT_MAX_FACTS,
              budget(message, field),
              message.getJsonSchema(),
              loss(message).flatMap(loss -> loss.unlessStandard(kind)));
      policy
          .violation(kind)
          .ifPresent(wrong -> {
            throw invalid(field + "." + wrong.field(), wrong.message());
          });
      return KindPolicyCodec.encode(policy);
    }

    private static BodyType type(dev.stele.proto.v1.KindPolicy message, String field) {
      return switch (message.getBodyType()) {
        case BUILT_IN -> BodyType.BUILT_IN;
        case JSON -> BodyType.JSON;
        case BYTES -> BodyType.BYTES;
        case BODY_TYPE_UNSPECIFIED, UNRECOGNIZED ->
            throw invalid(field, "is not set: JSON or BYTES, or BUILT_IN for a built-in kind");
      };
    }

    private static Optional<WriteBudget> budget(
        dev.stele.proto.v1.KindPolicy message, String field) {
      if (message.hasWriteBurst() && !message.hasWritesPerSecond()) {
        throw invalid(field + ".write_burst", "requires writes_per_second");
      }
      if (!message.hasWritesPerSecond()) {
        return Optional.empty();
      }
      int perSecond = message.getWritesPerSecond();
      return Optional.of(
          new WriteBudget(
              perSecond, message.hasWriteBurst() ? message.getWriteBurst() : perSecond));
    }

    private static Optional<LeaseLoss> loss(dev.stele.proto.v1.KindPolicy message) {
      return switch (message.getOnLeaseLoss()) {
        case DELETE -> Optional.of(LeaseLoss.DELETE);
        case MARK_LOST -> Optional.of(LeaseLoss.MARK_LOST);
        case RETIRE -> Optional.of(LeaseLoss.RETIRE);
        case IDLE -> Optional.of(LeaseLoss.IDLE);
        case LEASE_LOSS_UNSPECIFIED, UNRECOGNIZED -> Optional.empty();
      };
    }

    /** The policy of {@code kind} as a message with every field set, including defaults. */
    static ByteString message(String kind, Bytes stored) throws MalformedException {
      KindPolicy policy = KindPolicyCodec.decode(stored);
      dev.stele.proto.v1.KindPolicy.Builder message =
          dev.stele.proto.v1.KindPolicy.newBuilder()
              .setBodyType(type(policy.bodyType()))
              .setMaxBodyBytes(policy.maxBodyBytes())
              .setMaxFacts(policy.maxFacts())
              .setJsonSchema(policy.jsonSchema())
              .setOnLeaseLoss(loss(policy.onLeaseLoss(kind)));
      policy
          .budget()
          .ifPresent(budget ->
              message.setWritesPerSecond(budget.perSecond()).setWriteBurst(budget.burst()));
      return message.build().toByteString();
    }

    private static dev.stele.proto.v1.KindPolicy.LeaseLoss loss(LeaseLoss loss) {
      return switch (loss) {
        case DELETE -> dev.stele.proto.v1.KindPolicy.LeaseLoss.DELETE;
        case MARK_LOST -> dev.stele.proto.v1.KindPolicy.LeaseLoss.MARK_LOST;
        case RETIRE -> dev.stele.proto.v1.KindPolicy.LeaseLoss.RETIRE;
        case IDLE -> dev.stele.proto.v1.KindPolicy.LeaseLoss.IDLE;
      };
    }

    private static dev.stele.proto.v1.KindPolicy.BodyType type(BodyType type) {
      return switch (type) {
        case BUILT_IN -> dev.stele.proto.v1.KindPolicy.BodyType.BUILT_IN;
        case JSON -> dev.stele.proto.v1.KindPolicy.BodyType.JSON;
        case BYTES -> dev.stele.proto.v1.KindPolicy.BodyType.BYTES;
      };
    }
  }

  /** The bodies of kind {@code pool}. */
  static final class PoolBody {
    private PoolBody() {}

    /** Encodes {@code message}, whose fields were checked one by one. */
    static Bytes stored(Pool message, String field) {
      Loss onLoss =
          switch (message.getOnLoss()) {
            case IDLE -> Loss.IDLE;
            case RETIRE -> Loss.RETIRE;
            case UNRECOGNIZED -> throw new IllegalArgumentException("on_loss of " + message);
          };
      PoolRecord pool =
          new PoolRecord(
              onLoss, message.getMaxOwned(), message.getMaxOwnedPerOwner(), range(message, field));
      pool.violation()
          .ifPresent(wrong -> {
            throw invalid(field + "." + wrong.field(), wrong.message());
          });
      return PoolCodec.encode(pool);
    }

    private static PoolRange range(Pool message, String field) {
      return switch (message.getRangeCase()) {
        case NUMBERS ->
            new NumberRange(message.getNumbers().getFirst(), message.getNumbers().getLast());
        case ADDRESSES ->
            new AddressRange(
                address(message.getAddresses().getFirst(), field + ".addresses.first"),
                address(message.getAddresses().getLast(), field + ".addresses.last"));
        case SUBNETS -> subnets(message.getSubnets(), field + ".subnets");
        case RANGE_NOT_SET -> new ListedItems();
      };
    }

    private static long address(String text, String field) {
      return Ipv4.parse(text).orElseThrow(() -> invalid(field, "is not an IPv4 address"));
    }

    private static SubnetRange subnets(dev.stele.proto.v1.SubnetRange message, String field) {
      String network = message.getNetwork();
      int slash = network.indexOf('/');
      String length = network.substring(slash + 1);
      if (slash < 0
          || Ipv4.parse(network.substring(0, slash)).isEmpty()
          || !length.matches("0|[1-9][0-9]?")
          || Integer.parseInt(length) > Ipv4.BITS) {
        throw invalid(field + ".network", "is not an IPv4 network, as in 10.0.0.0/16");
      }
      return new SubnetRange(
          Ipv4.parse(network.substring(0, slash)).orElseThrow(),
          Integer.parseInt(length),
          message.getPrefixLength());
    }

    static ByteString message(Bytes stored) throws MalformedException {
      PoolRecord pool = PoolCodec.decode(stored);
      Pool.Builder message =
          Pool.newBuilder()
              .setOnLoss(
                  switch (pool.onLoss()) {
                    case IDLE -> Pool.Loss.IDLE;
                    case RETIRE -> Pool.Loss.RETIRE;
                  })
              .setMaxOwned(pool.maxOwned())
              .setMaxOwnedPerOwner(pool.maxOwnedPerOwner());
      set(pool.range(), message);
      return message.build().toByteString();
    }

    private static void set(PoolRange range, Pool.Builder message) {
      switch (range) {
        case NumberRange numbers ->
            message.getNumbersBuilder().setFirst(numbers.first()).setLast(numbers.last());
        case AddressRange addresses ->
            message
                .getAddressesBuilder()
                .setFirst(Ipv4.print(addresses.first()))
                .setLast(Ipv4.print(addresses.last()));
        case SubnetRange subnets ->
            message
                .getSubnetsBuilder()
                .setNetwork(Ipv4.print(subnets.network()) + "/" + subnets.networkLength())
                .setPrefixLength(subnets.prefixLength());
        case ListedItems _ -> {}
      }
    }
  }
}
