// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.ProtocolMessageEnum;
import dev.stele.proto.v1.Claim;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.DesiredState;
import dev.stele.proto.v1.Endpoint;
import dev.stele.proto.v1.Failover;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.proto.v1.Member;
import dev.stele.proto.v1.Pool;
import dev.stele.proto.v1.Rollout;
import java.util.Base64;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * The bodies of the built-in kinds as Protobuf's JSON, with 64-bit numbers as numbers. Written by
 * hand, field by field: Protobuf's own printer loads the description of every message first, which
 * takes as long as the rest of a {@code get}.
 */
final class MessageJson {
  private final ObjectNode fields = Json.object();

  private MessageJson() {}

  /**
   * A body of {@code kind}; null when that kind is not built in.
   *
   * @throws InvalidProtocolBufferException when the body is not of its type
   */
  static @Nullable ObjectNode of(String kind, byte[] body) throws InvalidProtocolBufferException {
    MessageJson json = new MessageJson();
    switch (kind) {
      case "desired" -> json.add(DesiredState.parseFrom(body));
      case "member" -> json.add(Member.parseFrom(body));
      case "endpoint" -> json.add(Endpoint.parseFrom(body));
      case "claim" -> json.add(Claim.parseFrom(body));
      case "pool" -> json.add(Pool.parseFrom(body));
      case "failover" -> json.add(Failover.parseFrom(body));
      case "rollout" -> json.add(Rollout.parseFrom(body));
      case "config" -> json.add(ConfigDocument.parseFrom(body));
      case "lease" -> json.add(LeaseHolding.parseFrom(body));
      case "kind" -> json.add(KindPolicy.parseFrom(body));
      default -> {
        return null;
      }
    }
    return json.fields;
  }

  private void add(DesiredState desired) {
    small("replicas", desired.getReplicas());
    fields.put("paused", desired.getPaused());
    fields.put("specDigest", desired.getSpecDigest());
    fields.put("specLocation", desired.getSpecLocation());
  }

  private void add(Member member) {
    fields.put("address", member.getAddress());
    wide("incarnation", member.getIncarnation());
    ObjectNode capacity = fields.putObject("capacity");
    member.getCapacityMap().forEach((name, value) -> capacity.set(name, Json.unsigned(value)));
    choice("health", member.getHealth(), member.getHealthValue());
    texts("labels", member.getLabelsMap());
  }

  private void add(Endpoint endpoint) {
    fields.put("service", endpoint.getService());
    fields.put("address", endpoint.getAddress());
    small("weight", endpoint.getWeight());
    texts("labels", endpoint.getLabelsMap());
  }

  private void add(Claim claim) {
    fields.put("owner", claim.getOwner());
    wide("epoch", claim.getEpoch());
    choice("state", claim.getState(), claim.getStateValue());
    wide("drainMillis", claim.getDrainMillis());
  }

  private void add(Pool pool) {
    choice("onLoss", pool.getOnLoss(), pool.getOnLossValue());
    wide("maxOwned", pool.getMaxOwned());
    wide("maxOwnedPerOwner", pool.getMaxOwnedPerOwner());
    if (pool.hasNumbers()) {
      ObjectNode numbers = fields.putObject("numbers");
      numbers.set("first", Json.unsigned(pool.getNumbers().getFirst()));
      numbers.set("last", Json.unsigned(pool.getNumbers().getLast()));
    }
    if (pool.hasAddresses()) {
      fields
          .putObject("addresses")
          .put("first", pool.getAddresses().getFirst())
          .put("last", pool.getAddresses().getLast());
    }
    if (pool.hasSubnets()) {
      fields
          .putObject("subnets")
          .put("network", pool.getSubnets().getNetwork())
          .put("prefixLength", Integer.toUnsignedLong(pool.getSubnets().getPrefixLength()));
    }
  }

  private void add(Failover failover) {
    fields.put("claim", failover.getClaim());
    fields.put("from", failover.getFrom());
    fields.put("to", failover.getTo());
    wide("epoch", failover.getEpoch());
    fields.put("reason", failover.getReason());
    fields.put("decidedBy", failover.getDecidedBy());
    wide("token", failover.getToken());
    wide("evidenceRevision", failover.getEvidenceRevision());
    choice("state", failover.getState(), failover.getStateValue());
  }

  private void add(Rollout rollout) {
    fields.put("target", rollout.getTarget());
    wide("fromRevision", rollout.getFromRevision());
    wide("toRevision", rollout.getToRevision());
    choice("phase", rollout.getPhase(), rollout.getPhaseValue());
    small("percent", rollout.getPercent());
    fields.put("reason", rollout.getReason());
  }

  private void add(ConfigDocument config) {
    fields.put("contentType", config.getContentType());
    bytes("document", config.getDocument());
    bytes("sha256", config.getSha256());
  }

  private void add(LeaseHolding lease) {
    fields.put("holder", lease.getHolder());
    wide("ttlMillis", lease.getTtlMillis());
    bytes("metadata", lease.getMetadata());
  }

  private void add(KindPolicy policy) {
    choice("bodyType", policy.getBodyType(), policy.getBodyTypeValue());
    if (policy.hasMaxBodyBytes()) {
      small("maxBodyBytes", policy.getMaxBodyBytes());
    }
    if (policy.hasMaxFacts()) {
      wide("maxFacts", policy.getMaxFacts());
    }
    if (policy.hasWritesPerSecond()) {
      small("writesPerSecond", policy.getWritesPerSecond());
    }
    if (policy.hasWriteBurst()) {
      small("writeBurst", policy.getWriteBurst());
    }
    fields.put("jsonSchema", policy.getJsonSchema());
    choice("onLeaseLoss", policy.getOnLeaseLoss(), policy.getOnLeaseLossValue());
  }

  private void small(String name, int unsigned) {
    fields.put(name, Integer.toUnsignedLong(unsigned));
  }

  private void wide(String name, long unsigned) {
    fields.set(name, Json.unsigned(unsigned));
  }

  private void bytes(String name, ByteString bytes) {
    fields.put(name, Base64.getEncoder().encodeToString(bytes.toByteArray()));
  }

  private void texts(String name, Map<String, String> texts) {
    ObjectNode node = fields.putObject(name);
    texts.forEach(node::put);
  }

  /** Writes an enum value by name, or by number if it is from a newer release and unknown here. */
  private void choice(String name, ProtocolMessageEnum choice, int number) {
    String known = ((Enum<?>) choice).name();
    if (known.equals("UNRECOGNIZED")) {
      fields.put(name, number);
    } else {
      fields.put(name, known);
    }
  }
}
