// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import com.google.protobuf.ByteString;
import dev.stele.client.Fact;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.v1.LeaseHolding;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The leases of a sharded controller at one revision.
 *
 * @param offers the member lease of each process that offers to own shards
 * @param holders the process that holds each shard; a free shard has no entry
 */
record ShardRoster(Map<String, LeaseHolding> offers, Map<Integer, String> holders) {
  static final FactKind<LeaseHolding> LEASE =
      Kinds.of("lease", LeaseHolding::toByteArray, LeaseHolding::parseFrom);
  static final ShardRoster EMPTY = new ShardRoster(Map.of(), Map.of());

  private static final Pattern NAME = Pattern.compile("/(?:members/([^/]+)|shards/(\\d{1,4}))");

  static String memberLease(String controllerLease, String member) {
    return controllerLease + "/members/" + member;
  }

  static String shardLease(String controllerLease, int shard) {
    return controllerLease + "/shards/" + shard;
  }

  static ShardRoster of(InformerView view, String controllerLease, int count) {
    Map<String, LeaseHolding> members = new HashMap<>();
    Map<Integer, String> holders = new HashMap<>();
    for (Fact<LeaseHolding> lease : view.list(LEASE, controllerLease + "/")) {
      Matcher name = NAME.matcher(lease.key().name().substring(controllerLease.length()));
      if (!name.matches()) {
        continue;
      }
      if (name.group(1) != null) {
        members.put(name.group(1), lease.body());
      } else if (Integer.parseInt(name.group(2)) < count) {
        holders.put(Integer.parseInt(name.group(2)), lease.body().getHolder());
      }
    }
    return new ShardRoster(members, holders);
  }

  Set<String> members() {
    return offers.keySet();
  }

  /** The metadata of each member. */
  Map<String, ByteString> metadata() {
    Map<String, ByteString> all = new HashMap<>();
    offers.forEach((member, lease) -> all.put(member, lease.getMetadata()));
    return all;
  }

  /** Whether all processes have this TTL, and are of a release that knows {@link TtlChange}. */
  boolean allAskFor(Duration ttl) {
    return members().containsAll(holders.values())
        && offers.values().stream()
            .allMatch(lease ->
                lease.getTtlMillis() == ttl.toMillis()
                    && KeyConflicts.isSelection(lease.getMetadata()));
  }
}
