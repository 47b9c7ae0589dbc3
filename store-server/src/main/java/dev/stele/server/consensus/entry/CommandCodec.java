// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.log.v1.Command;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Compare.Relation;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.MalformedException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Translates commands of the core to messages of the log, and back.
 *
 * <p>A field that this release does not know may change what its command means. So it is refused
 * like an unknown command: if it were ignored, two replicas could come to different states.
 */
final class CommandCodec {
  /** The version of every command's rule, so far. */
  static final int VERSION = 1;

  private CommandCodec() {}

  static dev.stele.server.core.command.Command command(Command message) {
    known(message, "a command, or a field of one");
    if (message.getVersion() != VERSION) {
      if (message.getVersion() == 0) {
        throw new CorruptEntryException("a command has no version");
      }
      throw new NewerEntryException(
          "version " + message.getVersion() + " of " + message.getCommandCase());
    }
    dev.stele.server.core.command.Command command = bare(message);
    return message.hasSession() ? once(message.getSession(), command) : command;
  }

  private static dev.stele.server.core.command.Command bare(Command message) {
    return switch (message.getCommandCase()) {
      case FORM_CLUSTER -> formCluster(message.getFormCluster());
      case PUT -> put(message.getPut());
      case DELETE -> delete(message.getDelete());
      case TXN -> txn(message.getTxn());
      case EXPIRE_SESSIONS -> expireSessions(message.getExpireSessions());
      case COMPACT -> compact(message.getCompact());
      case ACQUIRE_LEASE -> RecordCommandCodec.acquire(message.getAcquireLease());
      case RELEASE_LEASE -> RecordCommandCodec.release(message.getReleaseLease());
      case HAND_OVER_LEASE -> RecordCommandCodec.handOver(message.getHandOverLease());
      case EXPIRE_LEASE -> RecordCommandCodec.expire(message.getExpireLease());
      case CHECKPOINT_LEASE -> RecordCommandCodec.checkpoint(message.getCheckpointLease());
      case REGISTER_MEMBER -> RecordCommandCodec.register(message.getRegisterMember());
      case UPDATE_MEMBER -> RecordCommandCodec.update(message.getUpdateMember());
      case DEREGISTER_MEMBER -> RecordCommandCodec.deregister(message.getDeregisterMember());
      case NEXT_CLAIM -> RecordCommandCodec.next(message.getNextClaim());
      case TAKE_OVER_CLAIM -> RecordCommandCodec.takeOver(message.getTakeOverClaim());
      case DRAIN_CLAIM -> RecordCommandCodec.drain(message.getDrainClaim());
      case RELEASE_CLAIM -> RecordCommandCodec.release(message.getReleaseClaim());
      case END_DRAIN -> RecordCommandCodec.endDrain(message.getEndDrain());
      case RAISE_FEATURE_LEVEL -> raise(message.getRaiseFeatureLevel());
      case COMMAND_NOT_SET -> throw new CorruptEntryException("a command is empty");
    };
  }

  private static IdempotentWrite once(
      dev.stele.proto.log.v1.SessionTag message, dev.stele.server.core.command.Command write) {
    known(message, "a field of a session's tag");
    SessionTag tag =
        new SessionTag(
            new SessionId(message.getIdHigh(), message.getIdLow()),
            message.getSequence(),
            message.getAcknowledgedBelow(),
            message.getStoreTimeMillis());
    try {
      return new IdempotentWrite(tag, write);
    } catch (IllegalArgumentException e) {
      throw new CorruptEntryException("a session tag on a command that is not a write", e);
    }
  }

  private static ExpireSessions expireSessions(dev.stele.proto.log.v1.ExpireSessions message) {
    known(message, "a field of expire_sessions");
    return new ExpireSessions(message.getIdsList().stream().map(CommandCodec::sessionId).toList());
  }

  private static Compact compact(dev.stele.proto.log.v1.Compact message) {
    known(message, "a field of compact");
    return new Compact(message.getRevision());
  }

  private static RaiseFeatureLevel raise(dev.stele.proto.log.v1.RaiseFeatureLevel message) {
    known(message, "a field of raise_feature_level");
    return new RaiseFeatureLevel(message.getTo());
  }

  private static SessionId sessionId(ByteString id) {
    if (id.size() != SessionId.BYTES) {
      throw new CorruptEntryException("a session's id has " + id.size() + " bytes");
    }
    ByteBuffer bytes = id.asReadOnlyByteBuffer();
    return new SessionId(bytes.getLong(), bytes.getLong());
  }

  /** Returns {@code message} if this release knows all of its fields. */
  static <M extends Message> M known(M message, String what) {
    if (!message.getUnknownFields().asMap().isEmpty()) {
      throw new NewerEntryException(what);
    }
    return message;
  }

  private static FormCluster formCluster(dev.stele.proto.log.v1.FormCluster message) {
    known(message, "a field of form_cluster");
    SortedMap<String, KindPolicy> kinds = new TreeMap<>();
    for (dev.stele.proto.log.v1.FormCluster.KindSeed seed : message.getKindsList()) {
      known(seed, "a field of a kind's policy");
      kinds.put(seed.getKind(), policy(seed.getPolicy()));
    }
    return new FormCluster(
        new ClusterIdentity(message.getClusterId(), message.getEpoch()),
        message.getFeatureLevel(),
        kinds,
        message.getAuthMode());
  }

  private static KindPolicy policy(ByteString policy) {
    try {
      return KindPolicyCodec.decode(bytes(policy));
    } catch (MalformedException e) {
      throw new CorruptEntryException("a kind's policy: " + e.getMessage(), e);
    }
  }

  private static Put put(dev.stele.proto.log.v1.Put message) {
    known(message, "a field of put");
    return new Put(
        key(message.getKey()),
        bytes(message.getBody()),
        expect(message),
        message.hasLease() ? Optional.of(lease(message.getLease())) : Optional.empty(),
        leases(message.getGuardsList()));
  }

  private static Expect expect(dev.stele.proto.log.v1.Put message) {
    return switch (message.getExpectCase()) {
      case IF_REVISION -> new Expect.AtRevision(message.getIfRevision());
      case IF_ABSENT -> {
        if (!message.getIfAbsent()) {
          throw new CorruptEntryException("if_absent is false");
        }
        yield new Expect.Absent();
      }
      case EXPECT_NOT_SET -> Expect.ANYTHING;
    };
  }

  private static Delete delete(dev.stele.proto.log.v1.Delete message) {
    known(message, "a field of delete");
    return new Delete(
        range(message.getRange()),
        message.hasIfRevision() ? OptionalLong.of(message.getIfRevision()) : OptionalLong.empty(),
        leases(message.getGuardsList()));
  }

  private static Txn txn(dev.stele.proto.log.v1.Txn message) {
    known(message, "a field of txn");
    return new Txn(
        message.getComparesList().stream().map(CommandCodec::compare).toList(),
        message.getThenList().stream().map(CommandCodec::operation).toList(),
        message.getElseList().stream().map(CommandCodec::operation).toList(),
        leases(message.getGuardsList()));
  }

  private static Compare compare(dev.stele.proto.log.v1.Compare message) {
    known(message, "a compare's target, or a field of a compare");
    Compare.Target target =
        switch (message.getTargetCase()) {
          case EXISTS -> new Compare.Exists(message.getExists());
          case CREATE_REVISION -> new Compare.CreateRevision(message.getCreateRevision());
          case MOD_REVISION -> new Compare.ModRevision(message.getModRevision());
          case VERSION -> new Compare.Version(message.getVersion());
          case BODY -> new Compare.Body(bytes(message.getBody()));
          case LEASE_TOKEN -> new Compare.LeaseToken(message.getLeaseToken());
          case TARGET_NOT_SET -> throw new CorruptEntryException("a compare has no target");
        };
    return new Compare(key(message.getKey()), Relations.of(message.getRelation()), target);
  }

  private static Operation operation(dev.stele.proto.log.v1.Operation message) {
    known(message, "an operation");
    return switch (message.getOperationCase()) {
      case PUT -> putFact(message.getPut());
      case DELETE -> new Operation.DeleteFacts(range(message.getDelete()));
      case GET -> new Operation.GetFact(key(message.getGet()));
      case LIST -> listFacts(message.getList());
      case OPERATION_NOT_SET -> throw new CorruptEntryException("an operation is empty");
    };
  }

  private static Operation putFact(dev.stele.proto.log.v1.Operation.Put message) {
    known(message, "a field of an operation's put");
    return new Operation.PutFact(
        key(message.getKey()),
        bytes(message.getBody()),
        message.hasLease() ? Optional.of(lease(message.getLease())) : Optional.empty());
  }

  private static Operation listFacts(dev.stele.proto.log.v1.Operation.List message) {
    known(message, "a field of an operation's list");
    return new Operation.ListFacts(
        range(message.getRange()), message.getLimit(), message.getKeysOnly());
  }

  private static KeyRange range(dev.stele.proto.log.v1.KeyRange message) {
    known(message, "a field of a range");
    return new KeyRange(
        bytes(message.getFrom()),
        message.hasTo() ? Optional.of(bytes(message.getTo())) : Optional.empty());
  }

  private static List<LeaseRef> leases(List<dev.stele.proto.log.v1.LeaseRef> messages) {
    return messages.isEmpty() ? List.of() : messages.stream().map(CommandCodec::lease).toList();
  }

  static LeaseRef lease(dev.stele.proto.log.v1.LeaseRef message) {
    known(message, "a field of a lease");
    return new LeaseRef(message.getName(), message.getToken());
  }

  /** The key was checked when it was proposed. */
  static Key key(ByteString key) {
    return Key.trusted(bytes(key));
  }

  static Bytes bytes(ByteString bytes) {
    return Bytes.wrap(bytes.toByteArray());
  }

  static Command message(dev.stele.server.core.command.Command command) {
    Command.Builder message = Command.newBuilder().setVersion(VERSION);
    if (command instanceof IdempotentWrite once) {
      message.setSession(tag(once.tag()));
      write(once.write(), message);
    } else {
      write(command, message);
    }
    return message.build();
  }

  private static void write(
      dev.stele.server.core.command.Command command, Command.Builder message) {
    if (command instanceof Put put) {
      message.setPut(put(put));
    } else if (command instanceof Delete delete) {
      message.setDelete(delete(delete));
    } else if (command instanceof Txn txn) {
      message.setTxn(txn(txn));
    } else if (command instanceof ExpireSessions expire) {
      message.setExpireSessions(expire(expire));
    } else if (command instanceof Compact compact) {
      message.setCompact(
          dev.stele.proto.log.v1.Compact.newBuilder().setRevision(compact.revision()));
    } else if (command instanceof RaiseFeatureLevel raise) {
      message.setRaiseFeatureLevel(
          dev.stele.proto.log.v1.RaiseFeatureLevel.newBuilder().setTo(raise.to()));
    } else if (!RecordCommandCodec.write(command, message)) {
      message.setFormCluster(form((FormCluster) command));
    }
  }

  private static dev.stele.proto.log.v1.SessionTag tag(SessionTag tag) {
    return dev.stele.proto.log.v1.SessionTag.newBuilder()
        .setIdHigh(tag.id().high())
        .setIdLow(tag.id().low())
        .setSequence(tag.sequence())
        .setAcknowledgedBelow(tag.acknowledgedBelow())
        .setStoreTimeMillis(tag.storeTimeMillis())
        .build();
  }

  private static dev.stele.proto.log.v1.ExpireSessions expire(ExpireSessions expire) {
    dev.stele.proto.log.v1.ExpireSessions.Builder message =
        dev.stele.proto.log.v1.ExpireSessions.newBuilder();
    for (SessionId id : expire.ids()) {
      ByteBuffer bytes = ByteBuffer.allocate(SessionId.BYTES);
      bytes.putLong(id.high()).putLong(id.low()).flip();
      message.addIds(ByteString.copyFrom(bytes));
    }
    return message.build();
  }

  private static dev.stele.proto.log.v1.FormCluster form(FormCluster form) {
    dev.stele.proto.log.v1.FormCluster.Builder message =
        dev.stele.proto.log.v1.FormCluster.newBuilder()
            .setClusterId(form.identity().clusterId())
            .setEpoch(form.identity().epoch())
            .setFeatureLevel(form.featureLevel())
            .setAuthMode(form.authMode());
    form.kinds()
        .forEach(
            (kind, policy) ->
                message.addKinds(
                    dev.stele.proto.log.v1.FormCluster.KindSeed.newBuilder()
                        .setKind(kind)
                        .setPolicy(bytes(KindPolicyCodec.encode(policy)))));
    return message.build();
  }

  private static dev.stele.proto.log.v1.Put put(Put put) {
    dev.stele.proto.log.v1.Put.Builder message =
        dev.stele.proto.log.v1.Put.newBuilder()
            .setKey(bytes(put.key().bytes()))
            .setBody(bytes(put.body()));
    if (put.expect() instanceof Expect.AtRevision at) {
      message.setIfRevision(at.revision());
    } else if (put.expect() instanceof Expect.Absent) {
      message.setIfAbsent(true);
    }
    put.lease().ifPresent(lease -> message.setLease(lease(lease)));
    put.guards().forEach(guard -> message.addGuards(lease(guard)));
    return message.build();
  }

  private static dev.stele.proto.log.v1.Delete delete(Delete delete) {
    dev.stele.proto.log.v1.Delete.Builder message =
        dev.stele.proto.log.v1.Delete.newBuilder().setRange(range(delete.range()));
    delete.ifRevision().ifPresent(message::setIfRevision);
    delete.guards().forEach(guard -> message.addGuards(lease(guard)));
    return message.build();
  }

  private static dev.stele.proto.log.v1.Txn txn(Txn txn) {
    dev.stele.proto.log.v1.Txn.Builder message = dev.stele.proto.log.v1.Txn.newBuilder();
    txn.compares().forEach(compare -> message.addCompares(compare(compare)));
    txn.then().forEach(operation -> message.addThen(operation(operation)));
    txn.orElse().forEach(operation -> message.addElse(operation(operation)));
    txn.guards().forEach(guard -> message.addGuards(lease(guard)));
    return message.build();
  }

  private static dev.stele.proto.log.v1.Compare compare(Compare compare) {
    dev.stele.proto.log.v1.Compare.Builder message =
        dev.stele.proto.log.v1.Compare.newBuilder()
            .setKey(bytes(compare.key().bytes()))
            .setRelation(Relations.number(compare.relation()));
    Compare.Target target = compare.target();
    if (target instanceof Compare.Exists exists) {
      message.setExists(exists.exists());
    } else if (target instanceof Compare.CreateRevision create) {
      message.setCreateRevision(create.revision());
    } else if (target instanceof Compare.ModRevision mod) {
      message.setModRevision(mod.revision());
    } else if (target instanceof Compare.Version version) {
      message.setVersion(version.version());
    } else if (target instanceof Compare.Body body) {
      message.setBody(bytes(body.body()));
    } else {
      message.setLeaseToken(((Compare.LeaseToken) target).token());
    }
    return message.build();
  }

  private static dev.stele.proto.log.v1.Operation operation(Operation operation) {
    dev.stele.proto.log.v1.Operation.Builder message =
        dev.stele.proto.log.v1.Operation.newBuilder();
    if (operation instanceof Operation.PutFact put) {
      dev.stele.proto.log.v1.Operation.Put.Builder inner =
          dev.stele.proto.log.v1.Operation.Put.newBuilder()
              .setKey(bytes(put.key().bytes()))
              .setBody(bytes(put.body()));
      put.lease().ifPresent(lease -> inner.setLease(lease(lease)));
      message.setPut(inner);
    } else if (operation instanceof Operation.DeleteFacts delete) {
      message.setDelete(range(delete.range()));
    } else if (operation instanceof Operation.GetFact get) {
      message.setGet(bytes(get.key().bytes()));
    } else {
      Operation.ListFacts list = (Operation.ListFacts) operation;
      message.setList(
          dev.stele.proto.log.v1.Operation.List.newBuilder()
              .setRange(range(list.range()))
              .setLimit(list.limit())
              .setKeysOnly(list.keysOnly()));
    }
    return message.build();
  }

  private static dev.stele.proto.log.v1.KeyRange range(KeyRange range) {
    dev.stele.proto.log.v1.KeyRange.Builder message =
        dev.stele.proto.log.v1.KeyRange.newBuilder().setFrom(bytes(range.from()));
    range.to().ifPresent(to -> message.setTo(bytes(to)));
    return message.build();
  }

  static dev.stele.proto.log.v1.LeaseRef lease(LeaseRef lease) {
    return dev.stele.proto.log.v1.LeaseRef.newBuilder()
        .setName(lease.name())
        .setToken(lease.token())
        .build();
  }

  /** Needs no copy, because nobody writes to {@link Bytes}. */
  static ByteString bytes(Bytes bytes) {
    return UnsafeByteOperations.unsafeWrap(bytes.unsafeArray());
  }

  /**
   * The numbers of relations in the log. They are written out, so that a change of the enum's order
   * does not change them.
   */
  static final class Relations {
    private Relations() {}

    static int number(Relation relation) {
      return switch (relation) {
        case EQUAL -> 0;
        case NOT_EQUAL -> 1;
        case GREATER -> 2;
        case LESS -> 3;
      };
    }

    static Relation of(int number) {
      return switch (number) {
        case 0 -> Relation.EQUAL;
        case 1 -> Relation.NOT_EQUAL;
        case 2 -> Relation.GREATER;
        case 3 -> Relation.LESS;
        default -> throw new NewerEntryException("relation " + Integer.toUnsignedString(number));
      };
    }
  }
}
