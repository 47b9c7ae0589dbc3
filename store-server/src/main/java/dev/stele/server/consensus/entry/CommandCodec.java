// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.log.v1.Command;
import dev.stele.proto.log.v1.Command.CommandCase;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Compare.Relation;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.MalformedException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Translates commands of the core to messages of the log, and back.
 *
 * <p>A field that this release does not know may change what its command means. So it is refused
 * like an unknown command: if it were ignored, two replicas could come to different states.
 */
final class CommandCodec {
  /** The version of every command's rule, so far. */
  static final int VERSION = 1;

  /** One row for each command, in groups that load on first use: a row costs five classes. */
  private static final List<Supplier<List<Row<?, ?>>>> GROUPS =
      List.of(
          CommandCodec::basicRows,
          CommandCodec::leaseRows,
          CommandCodec::maintenanceRows,
          CommandCodec::etcdRows,
          CommandCodec::memberRows,
          CommandCodec::claimRows);

  private static final Map<Class<?>, Row<?, ?>> BY_TYPE = new ConcurrentHashMap<>();
  private static final Map<CommandCase, Row<?, ?>> BY_CASE = new ConcurrentHashMap<>();

  private static List<Row<?, ?>> basicRows() {
    return List.of(
        new Row<>(
            FormCluster.class,
            CommandCase.FORM_CLUSTER,
            Command::getFormCluster,
            CommandCodec::formCluster,
            (it, out) -> out.setFormCluster(form(it))),
        new Row<>(
            Put.class,
            CommandCase.PUT,
            Command::getPut,
            CommandCodec::put,
            (it, out) -> out.setPut(put(it))),
        new Row<>(
            Delete.class,
            CommandCase.DELETE,
            Command::getDelete,
            CommandCodec::delete,
            (it, out) -> out.setDelete(delete(it))),
        new Row<>(
            Txn.class,
            CommandCase.TXN,
            Command::getTxn,
            CommandCodec::txn,
            (it, out) -> out.setTxn(txn(it))));
  }

  private static List<Row<?, ?>> leaseRows() {
    return List.of(
        new Row<>(
            AcquireLease.class,
            CommandCase.ACQUIRE_LEASE,
            Command::getAcquireLease,
            in ->
                new AcquireLease(
                    in.getName(),
                    in.getHolder(),
                    in.getTtlMillis(),
                    bytes(in.getMetadata()),
                    in.getTentative()),
            (it, out) ->
                out.getAcquireLeaseBuilder()
                    .setName(it.name())
                    .setHolder(it.holder())
                    .setTtlMillis(it.ttlMillis())
                    .setMetadata(bytes(it.metadata()))
                    .setTentative(it.isTentative())),
        new Row<>(
            ReleaseLease.class,
            CommandCase.RELEASE_LEASE,
            Command::getReleaseLease,
            in -> new ReleaseLease(lease(in.getLease())),
            (it, out) -> out.getReleaseLeaseBuilder().setLease(lease(it.lease()))),
        new Row<>(
            HandOverLease.class,
            CommandCase.HAND_OVER_LEASE,
            Command::getHandOverLease,
            in -> new HandOverLease(lease(in.getLease()), in.getTo()),
            (it, out) -> out.getHandOverLeaseBuilder().setLease(lease(it.lease())).setTo(it.to())),
        new Row<>(
            ExpireLease.class,
            CommandCase.EXPIRE_LEASE,
            Command::getExpireLease,
            in -> new ExpireLease(in.getTerm(), lease(in.getLease())),
            (it, out) ->
                out.getExpireLeaseBuilder().setTerm(it.term()).setLease(lease(it.lease()))),
        new Row<>(
            CheckpointLease.class,
            CommandCase.CHECKPOINT_LEASE,
            Command::getCheckpointLease,
            in ->
                new CheckpointLease(
                    in.getTerm(),
                    lease(in.getLease()),
                    in.hasRemainingMillis()
                        ? OptionalLong.of(in.getRemainingMillis())
                        : OptionalLong.empty()),
            (it, out) -> {
              out.getCheckpointLeaseBuilder().setTerm(it.term()).setLease(lease(it.lease()));
              it.remainingMillis().ifPresent(out.getCheckpointLeaseBuilder()::setRemainingMillis);
            }));
  }

  private static List<Row<?, ?>> maintenanceRows() {
    return List.of(
        new Row<>(
            ExpireSessions.class,
            CommandCase.EXPIRE_SESSIONS,
            Command::getExpireSessions,
            in ->
                new ExpireSessions(in.getIdsList().stream().map(CommandCodec::sessionId).toList()),
            (it, out) -> out.setExpireSessions(expire(it))),
        new Row<>(
            Compact.class,
            CommandCase.COMPACT,
            Command::getCompact,
            in -> new Compact(in.getRevision()),
            (it, out) -> out.getCompactBuilder().setRevision(it.revision())),
        new Row<>(
            RaiseFeatureLevel.class,
            CommandCase.RAISE_FEATURE_LEVEL,
            Command::getRaiseFeatureLevel,
            in -> new RaiseFeatureLevel(in.getTo()),
            (it, out) -> out.getRaiseFeatureLevelBuilder().setTo(it.to())));
  }

  private static List<Row<?, ?>> etcdRows() {
    return List.of(
        new Row<>(
            EtcdTxn.class,
            CommandCase.ETCD_TXN,
            Command::getEtcdTxn,
            EtcdTxnCodec::fromMessage,
            (it, out) -> out.setEtcdTxn(EtcdTxnCodec.toMessage(it))),
        new Row<>(
            EtcdCompact.class,
            CommandCase.ETCD_COMPACT,
            Command::getEtcdCompact,
            in -> new EtcdCompact(in.getRevision()),
            (it, out) -> out.getEtcdCompactBuilder().setRevision(it.revision())));
  }

  private static List<Row<?, ?>> memberRows() {
    return List.of(
        new Row<>(
            RegisterMember.class,
            CommandCase.REGISTER_MEMBER,
            Command::getRegisterMember,
            CommandCodec::register,
            (it, out) -> out.setRegisterMember(register(it))),
        new Row<>(
            UpdateMember.class,
            CommandCase.UPDATE_MEMBER,
            Command::getUpdateMember,
            CommandCodec::update,
            (it, out) -> out.setUpdateMember(update(it))),
        new Row<>(
            DeregisterMember.class,
            CommandCase.DEREGISTER_MEMBER,
            Command::getDeregisterMember,
            in -> new DeregisterMember(lease(in.getLease())),
            (it, out) -> out.getDeregisterMemberBuilder().setLease(lease(it.lease()))));
  }

  private static List<Row<?, ?>> claimRows() {
    return List.of(
        new Row<>(
            NextClaim.class,
            CommandCase.NEXT_CLAIM,
            Command::getNextClaim,
            in -> new NextClaim(in.getPool(), lease(in.getLease())),
            (it, out) -> out.getNextClaimBuilder().setPool(it.pool()).setLease(lease(it.lease()))),
        new Row<>(
            TakeOverClaim.class,
            CommandCase.TAKE_OVER_CLAIM,
            Command::getTakeOverClaim,
            in -> new TakeOverClaim(key(in.getKey()), in.getEpoch(), lease(in.getLease())),
            (it, out) ->
                out.getTakeOverClaimBuilder()
                    .setKey(bytes(it.key().bytes()))
                    .setEpoch(it.epoch())
                    .setLease(lease(it.lease()))),
        new Row<>(
            DrainClaim.class,
            CommandCase.DRAIN_CLAIM,
            Command::getDrainClaim,
            in ->
                new DrainClaim(
                    key(in.getKey()),
                    in.hasEpoch() ? OptionalLong.of(in.getEpoch()) : OptionalLong.empty(),
                    in.getDeadlineMillis()),
            (it, out) -> {
              out.getDrainClaimBuilder()
                  .setKey(bytes(it.key().bytes()))
                  .setDeadlineMillis(it.deadlineMillis());
              it.epoch().ifPresent(out.getDrainClaimBuilder()::setEpoch);
            }),
        new Row<>(
            ReleaseClaim.class,
            CommandCase.RELEASE_CLAIM,
            Command::getReleaseClaim,
            in ->
                new ReleaseClaim(
                    key(in.getKey()), in.getEpoch(), lease(in.getLease()), in.getRetire()),
            (it, out) ->
                out.getReleaseClaimBuilder()
                    .setKey(bytes(it.key().bytes()))
                    .setEpoch(it.epoch())
                    .setLease(lease(it.lease()))
                    .setRetire(it.retire())),
        new Row<>(
            EndDrain.class,
            CommandCase.END_DRAIN,
            Command::getEndDrain,
            in -> new EndDrain(in.getTerm(), key(in.getKey()), in.getRevision()),
            (it, out) ->
                out.getEndDrainBuilder()
                    .setTerm(it.term())
                    .setKey(bytes(it.key().bytes()))
                    .setRevision(it.revision())));
  }

  /**
   * How one command is stored in the log.
   *
   * @param <C> the command
   * @param <M> its message
   */
  private record Row<C extends dev.stele.server.core.command.Command, M extends Message>(
      Class<C> type,
      CommandCase field,
      Function<Command, M> getter,
      Function<M, C> decoder,
      BiConsumer<C, Command.Builder> encoder) {
    C read(Command message) {
      M own = getter.apply(message);
      if (!own.getUnknownFields().isEmpty()) {
        throw new NewerEntryException("a field of " + field.name().toLowerCase(Locale.ROOT));
      }
      return decoder.apply(own);
    }

    void write(dev.stele.server.core.command.Command command, Command.Builder message) {
      encoder.accept(type.cast(command), message);
    }
  }

  private CommandCodec() {}

  private static <K> Row<?, ?> row(Map<K, Row<?, ?>> rows, K key) {
    Row<?, ?> row = rows.get(key);
    for (int i = 0; row == null; i++) {
      load(GROUPS.get(i));
      row = rows.get(key);
    }
    return row;
  }

  static void loadAll() {
    GROUPS.forEach(CommandCodec::load);
  }

  private static void load(Supplier<List<Row<?, ?>>> group) {
    for (Row<?, ?> row : group.get()) {
      BY_TYPE.put(row.type(), row);
      BY_CASE.put(row.field(), row);
    }
  }

  static dev.stele.server.core.command.Command command(Command message) {
    known(message, "a command, or a field of one");
    if (message.getVersion() != VERSION) {
      if (message.getVersion() == 0) {
        throw new CorruptEntryException("a command has no version");
      }
      throw new NewerEntryException(
          "version " + message.getVersion() + " of " + message.getCommandCase());
    }
    if (message.getCommandCase() == CommandCase.COMMAND_NOT_SET) {
      throw new CorruptEntryException("a command is empty");
    }
    dev.stele.server.core.command.Command command =
        row(BY_CASE, message.getCommandCase()).read(message);
    return message.hasSession() ? once(message.getSession(), command) : command;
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
    if (!(write instanceof ClientWrite retryable)) {
      throw new CorruptEntryException("a session tag on a command that is not a write");
    }
    return new IdempotentWrite(tag, retryable);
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
    if (!message.getUnknownFields().isEmpty()) {
      throw new NewerEntryException(what);
    }
    return message;
  }

  private static FormCluster formCluster(dev.stele.proto.log.v1.FormCluster message) {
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
    return new Put(
        key(message.getKey()),
        bytes(message.getBody()),
        expect(message),
        message.hasLease() ? Optional.of(lease(message.getLease())) : Optional.empty(),
        leases(message.getGuardsList()),
        message.getUnbind());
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
    return new Delete(
        range(message.getRange()),
        message.hasIfRevision() ? OptionalLong.of(message.getIfRevision()) : OptionalLong.empty(),
        leases(message.getGuardsList()));
  }

  private static Txn txn(dev.stele.proto.log.v1.Txn message) {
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
        message.hasLease() ? Optional.of(lease(message.getLease())) : Optional.empty(),
        message.getUnbind());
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

  private static LeaseRef lease(dev.stele.proto.log.v1.LeaseRef message) {
    known(message, "a field of a lease");
    return new LeaseRef(message.getName(), message.getToken());
  }

  /** The key was checked when it was proposed. */
  private static Key key(ByteString key) {
    return Key.trusted(bytes(key));
  }

  static Bytes bytes(ByteString bytes) {
    return Bytes.wrap(bytes.toByteArray());
  }

  private static RegisterMember register(dev.stele.proto.log.v1.RegisterMember message) {
    List<RegisterMember.Endpoint> endpoints = new ArrayList<>();
    for (dev.stele.proto.log.v1.RegisterMember.Endpoint endpoint : message.getEndpointsList()) {
      known(endpoint, "a field of an endpoint");
      endpoints.add(new RegisterMember.Endpoint(key(endpoint.getKey()), bytes(endpoint.getBody())));
    }
    return new RegisterMember(
        message.getName(), member(message.getMember()), message.getTtlMillis(), endpoints);
  }

  private static UpdateMember update(dev.stele.proto.log.v1.UpdateMember message) {
    known(message.getCapacity(), "a field of a capacity");
    known(message.getLabels(), "a field of labels");
    return new UpdateMember(
        lease(message.getLease()),
        message.hasHealth() ? Optional.of(health(message.getHealth())) : Optional.empty(),
        message.hasCapacity()
            ? Optional.of(
                map(message.getCapacity().getNamesList(), message.getCapacity().getValuesList()))
            : Optional.empty(),
        message.hasLabels()
            ? Optional.of(
                map(message.getLabels().getNamesList(), message.getLabels().getValuesList()))
            : Optional.empty());
  }

  private static MemberRecord member(ByteString body) {
    try {
      return MemberCodec.decode(bytes(body));
    } catch (MalformedException e) {
      throw new CorruptEntryException("the member of a registration cannot be parsed", e);
    }
  }

  private static MemberRecord.Health health(int number) {
    return MemberRecord.Health.of(number)
        .orElseThrow(() -> new NewerEntryException("health " + number));
  }

  private static <T> SortedMap<String, T> map(List<String> names, List<T> values) {
    if (names.size() != values.size()) {
      throw new CorruptEntryException(names.size() + " names have " + values.size() + " values");
    }
    SortedMap<String, T> map = new TreeMap<>();
    for (int i = 0; i < names.size(); i++) {
      map.put(names.get(i), values.get(i));
    }
    return map;
  }

  static Command message(dev.stele.server.core.command.Command command) {
    Command.Builder message = Command.newBuilder().setVersion(VERSION);
    if (command instanceof IdempotentWrite once) {
      message.setSession(tag(once.tag()));
      row(BY_TYPE, once.write().getClass()).write(once.write(), message);
    } else {
      row(BY_TYPE, command.getClass()).write(command, message);
    }
    return message.build();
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
        .forEach((kind, policy) ->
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
            .setBody(bytes(put.body()))
            .setUnbind(put.unbinds());
    switch (put.expect()) {
      case Expect.Anything _ -> {}
      case Expect.AtRevision(long revision) -> message.setIfRevision(revision);
      case Expect.Absent _ -> message.setIfAbsent(true);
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
    switch (compare.target()) {
      case Compare.Exists(boolean exists) -> message.setExists(exists);
      case Compare.CreateRevision(long revision) -> message.setCreateRevision(revision);
      case Compare.ModRevision(long revision) -> message.setModRevision(revision);
      case Compare.Version(long version) -> message.setVersion(version);
      case Compare.Body(Bytes body) -> message.setBody(bytes(body));
      case Compare.LeaseToken(long token) -> message.setLeaseToken(token);
    }
    return message.build();
  }

  private static dev.stele.proto.log.v1.Operation operation(Operation operation) {
    dev.stele.proto.log.v1.Operation.Builder message =
        dev.stele.proto.log.v1.Operation.newBuilder();
    switch (operation) {
      case Operation.PutFact put -> {
        dev.stele.proto.log.v1.Operation.Put.Builder inner =
            dev.stele.proto.log.v1.Operation.Put.newBuilder()
                .setKey(bytes(put.key().bytes()))
                .setBody(bytes(put.body()))
                .setUnbind(put.unbinds());
        put.lease().ifPresent(lease -> inner.setLease(lease(lease)));
        message.setPut(inner);
      }
      case Operation.DeleteFacts delete -> message.setDelete(range(delete.range()));
      case Operation.GetFact get -> message.setGet(bytes(get.key().bytes()));
      case Operation.ListFacts list ->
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

  private static dev.stele.proto.log.v1.RegisterMember register(RegisterMember register) {
    dev.stele.proto.log.v1.RegisterMember.Builder message =
        dev.stele.proto.log.v1.RegisterMember.newBuilder()
            .setName(register.name())
            .setMember(bytes(MemberCodec.encode(register.member())))
            .setTtlMillis(register.ttlMillis());
    for (RegisterMember.Endpoint endpoint : register.endpoints()) {
      message.addEndpoints(
          dev.stele.proto.log.v1.RegisterMember.Endpoint.newBuilder()
              .setKey(bytes(endpoint.key().bytes()))
              .setBody(bytes(endpoint.body())));
    }
    return message.build();
  }

  private static dev.stele.proto.log.v1.UpdateMember update(UpdateMember update) {
    dev.stele.proto.log.v1.UpdateMember.Builder message =
        dev.stele.proto.log.v1.UpdateMember.newBuilder().setLease(lease(update.lease()));
    update.health().ifPresent(health -> message.setHealth(health.number()));
    update
        .capacity()
        .ifPresent(capacity ->
            message
                .getCapacityBuilder()
                .addAllNames(capacity.keySet())
                .addAllValues(capacity.values()));
    update
        .labels()
        .ifPresent(labels ->
            message.getLabelsBuilder().addAllNames(labels.keySet()).addAllValues(labels.values()));
    return message.build();
  }

  private static dev.stele.proto.log.v1.LeaseRef lease(LeaseRef lease) {
    return dev.stele.proto.log.v1.LeaseRef.newBuilder()
        .setName(lease.name())
        .setToken(lease.token())
        .build();
  }

  /** Needs no copy, because {@link Bytes} is never modified. */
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
