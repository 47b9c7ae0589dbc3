// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static dev.stele.server.consensus.entry.CommandCodec.bytes;
import static dev.stele.server.consensus.entry.CommandCodec.key;
import static dev.stele.server.consensus.entry.CommandCodec.known;
import static dev.stele.server.consensus.entry.CommandCodec.lease;

import com.google.protobuf.ByteString;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.model.MalformedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;

/** Translates the commands of leases, claims and members to messages of the log, and back. */
final class RecordCommandCodec {
  private RecordCommandCodec() {}

  /** Puts {@code command} into {@code message}; false when it is none of these. */
  static boolean write(Command command, dev.stele.proto.log.v1.Command.Builder message) {
    if (command instanceof AcquireLease acquire) {
      message.setAcquireLease(message(acquire));
    } else if (command instanceof ReleaseLease release) {
      message.setReleaseLease(message(release));
    } else if (command instanceof HandOverLease handOver) {
      message.setHandOverLease(message(handOver));
    } else if (command instanceof ExpireLease expire) {
      message.setExpireLease(message(expire));
    } else if (command instanceof CheckpointLease checkpoint) {
      message.setCheckpointLease(message(checkpoint));
    } else if (command instanceof NextClaim next) {
      message.setNextClaim(message(next));
    } else if (command instanceof TakeOverClaim takeOver) {
      message.setTakeOverClaim(message(takeOver));
    } else if (command instanceof DrainClaim drain) {
      message.setDrainClaim(message(drain));
    } else if (command instanceof ReleaseClaim release) {
      message.setReleaseClaim(message(release));
    } else if (command instanceof EndDrain end) {
      message.setEndDrain(message(end));
    } else if (command instanceof RegisterMember register) {
      message.setRegisterMember(message(register));
    } else if (command instanceof UpdateMember update) {
      message.setUpdateMember(message(update));
    } else if (command instanceof DeregisterMember deregister) {
      message.setDeregisterMember(message(deregister));
    } else {
      return false;
    }
    return true;
  }

  private static dev.stele.proto.log.v1.AcquireLease message(AcquireLease acquire) {
    return dev.stele.proto.log.v1.AcquireLease.newBuilder()
        .setName(acquire.name())
        .setHolder(acquire.holder())
        .setTtlMillis(acquire.ttlMillis())
        .setMetadata(bytes(acquire.metadata()))
        .build();
  }

  static AcquireLease acquire(dev.stele.proto.log.v1.AcquireLease message) {
    known(message, "a field of acquire_lease");
    return new AcquireLease(
        message.getName(),
        message.getHolder(),
        message.getTtlMillis(),
        bytes(message.getMetadata()));
  }

  private static dev.stele.proto.log.v1.ReleaseLease message(ReleaseLease release) {
    return dev.stele.proto.log.v1.ReleaseLease.newBuilder()
        .setLease(lease(release.lease()))
        .build();
  }

  static ReleaseLease release(dev.stele.proto.log.v1.ReleaseLease message) {
    known(message, "a field of release_lease");
    return new ReleaseLease(lease(message.getLease()));
  }

  private static dev.stele.proto.log.v1.HandOverLease message(HandOverLease handOver) {
    return dev.stele.proto.log.v1.HandOverLease.newBuilder()
        .setLease(lease(handOver.lease()))
        .setTo(handOver.to())
        .build();
  }

  static HandOverLease handOver(dev.stele.proto.log.v1.HandOverLease message) {
    known(message, "a field of hand_over_lease");
    return new HandOverLease(lease(message.getLease()), message.getTo());
  }

  private static dev.stele.proto.log.v1.ExpireLease message(ExpireLease expire) {
    return dev.stele.proto.log.v1.ExpireLease.newBuilder()
        .setTerm(expire.term())
        .setLease(lease(expire.lease()))
        .build();
  }

  static ExpireLease expire(dev.stele.proto.log.v1.ExpireLease message) {
    known(message, "a field of expire_lease");
    return new ExpireLease(message.getTerm(), lease(message.getLease()));
  }

  private static dev.stele.proto.log.v1.CheckpointLease message(CheckpointLease checkpoint) {
    dev.stele.proto.log.v1.CheckpointLease.Builder message =
        dev.stele.proto.log.v1.CheckpointLease.newBuilder()
            .setTerm(checkpoint.term())
            .setLease(lease(checkpoint.lease()));
    checkpoint.remainingMillis().ifPresent(message::setRemainingMillis);
    return message.build();
  }

  static CheckpointLease checkpoint(dev.stele.proto.log.v1.CheckpointLease message) {
    known(message, "a field of checkpoint_lease");
    return new CheckpointLease(
        message.getTerm(),
        lease(message.getLease()),
        message.hasRemainingMillis()
            ? OptionalLong.of(message.getRemainingMillis())
            : OptionalLong.empty());
  }

  private static dev.stele.proto.log.v1.NextClaim message(NextClaim next) {
    return dev.stele.proto.log.v1.NextClaim.newBuilder()
        .setPool(next.pool())
        .setLease(lease(next.lease()))
        .build();
  }

  static NextClaim next(dev.stele.proto.log.v1.NextClaim message) {
    known(message, "a field of next_claim");
    return new NextClaim(message.getPool(), lease(message.getLease()));
  }

  private static dev.stele.proto.log.v1.TakeOverClaim message(TakeOverClaim takeOver) {
    return dev.stele.proto.log.v1.TakeOverClaim.newBuilder()
        .setKey(bytes(takeOver.key().bytes()))
        .setEpoch(takeOver.epoch())
        .setLease(lease(takeOver.lease()))
        .build();
  }

  static TakeOverClaim takeOver(dev.stele.proto.log.v1.TakeOverClaim message) {
    known(message, "a field of take_over_claim");
    return new TakeOverClaim(key(message.getKey()), message.getEpoch(), lease(message.getLease()));
  }

  private static dev.stele.proto.log.v1.DrainClaim message(DrainClaim drain) {
    dev.stele.proto.log.v1.DrainClaim.Builder message =
        dev.stele.proto.log.v1.DrainClaim.newBuilder()
            .setKey(bytes(drain.key().bytes()))
            .setDeadlineMillis(drain.deadlineMillis());
    drain.epoch().ifPresent(message::setEpoch);
    return message.build();
  }

  static DrainClaim drain(dev.stele.proto.log.v1.DrainClaim message) {
    known(message, "a field of drain_claim");
    return new DrainClaim(
        key(message.getKey()),
        message.hasEpoch() ? OptionalLong.of(message.getEpoch()) : OptionalLong.empty(),
        message.getDeadlineMillis());
  }

  private static dev.stele.proto.log.v1.ReleaseClaim message(ReleaseClaim release) {
    return dev.stele.proto.log.v1.ReleaseClaim.newBuilder()
        .setKey(bytes(release.key().bytes()))
        .setEpoch(release.epoch())
        .setLease(lease(release.lease()))
        .setRetire(release.retire())
        .build();
  }

  static ReleaseClaim release(dev.stele.proto.log.v1.ReleaseClaim message) {
    known(message, "a field of release_claim");
    return new ReleaseClaim(
        key(message.getKey()), message.getEpoch(), lease(message.getLease()), message.getRetire());
  }

  private static dev.stele.proto.log.v1.EndDrain message(EndDrain end) {
    return dev.stele.proto.log.v1.EndDrain.newBuilder()
        .setTerm(end.term())
        .setKey(bytes(end.key().bytes()))
        .setRevision(end.revision())
        .build();
  }

  static EndDrain endDrain(dev.stele.proto.log.v1.EndDrain message) {
    known(message, "a field of end_drain");
    return new EndDrain(message.getTerm(), key(message.getKey()), message.getRevision());
  }

  private static dev.stele.proto.log.v1.RegisterMember message(RegisterMember register) {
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

  static RegisterMember register(dev.stele.proto.log.v1.RegisterMember message) {
    known(message, "a field of register_member");
    List<RegisterMember.Endpoint> endpoints = new ArrayList<>();
    for (dev.stele.proto.log.v1.RegisterMember.Endpoint endpoint : message.getEndpointsList()) {
      known(endpoint, "a field of an endpoint");
      endpoints.add(new RegisterMember.Endpoint(key(endpoint.getKey()), bytes(endpoint.getBody())));
    }
    return new RegisterMember(
        message.getName(), member(message.getMember()), message.getTtlMillis(), endpoints);
  }

  private static MemberRecord member(ByteString body) {
    try {
      return MemberCodec.decode(bytes(body));
    } catch (MalformedException e) {
      throw new CorruptEntryException("the member of a registration cannot be parsed", e);
    }
  }

  private static dev.stele.proto.log.v1.UpdateMember message(UpdateMember update) {
    dev.stele.proto.log.v1.UpdateMember.Builder message =
        dev.stele.proto.log.v1.UpdateMember.newBuilder().setLease(lease(update.lease()));
    update.health().ifPresent(health -> message.setHealth(health.number()));
    update
        .capacity()
        .ifPresent(
            capacity ->
                message
                    .getCapacityBuilder()
                    .addAllNames(capacity.keySet())
                    .addAllValues(capacity.values()));
    update
        .labels()
        .ifPresent(
            labels ->
                message
                    .getLabelsBuilder()
                    .addAllNames(labels.keySet())
                    .addAllValues(labels.values()));
    return message.build();
  }

  static UpdateMember update(dev.stele.proto.log.v1.UpdateMember message) {
    known(message, "a field of update_member");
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

  private static dev.stele.proto.log.v1.DeregisterMember message(DeregisterMember deregister) {
    return dev.stele.proto.log.v1.DeregisterMember.newBuilder()
        .setLease(lease(deregister.lease()))
        .build();
  }

  static DeregisterMember deregister(dev.stele.proto.log.v1.DeregisterMember message) {
    known(message, "a field of deregister_member");
    return new DeregisterMember(lease(message.getLease()));
  }
}
