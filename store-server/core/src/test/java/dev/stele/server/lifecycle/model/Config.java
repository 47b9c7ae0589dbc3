// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.lifecycle.Event.Seat;
import dev.stele.server.lifecycle.MembershipPlan.Intent;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A Raft configuration, with one place for each address. */
record Config(List<Place> places) {
  /** No incarnation. The first one is 0. */
  static final int NONE = -1;

  enum Role {
    ABSENT,
    REMOVED,
    VOTER,
    STAYING,
    PROMOTING,
    RETURNING
  }

  /**
   * @param oldVoter in a joint configuration, the incarnation that votes in its old half
   */
  record Place(int incarnation, Role role, int oldVoter, boolean moved) {
    static final Place ABSENT = new Place(NONE, Role.ABSENT, NONE, false);

    static Place voter(int incarnation) {
      return new Place(incarnation, Role.VOTER, NONE, false);
    }

    boolean isListed() {
      return incarnation != NONE;
    }
  }

  Place at(int node) {
    return places.get(node);
  }

  boolean has(int node, int incarnation) {
    return at(node).incarnation() == incarnation || at(node).oldVoter() == incarnation;
  }

  boolean isJoint() {
    for (Place place : places) {
      if (place.oldVoter() != NONE) {
        return true;
      }
    }
    return false;
  }

  /**
   * @param present the incarnation at each address that takes part, or {@link #NONE}
   */
  boolean isQuorum(int[] present) {
    int votes = 0;
    int oldVotes = 0;
    for (int node = 0; node < present.length; node++) {
      Place place = at(node);
      if (place.role() == Role.VOTER) {
        votes += present[node] == place.incarnation() ? 1 : -1;
      }
      if (place.oldVoter() != NONE) {
        oldVotes += present[node] == place.oldVoter() ? 1 : -1;
      }
    }
    return votes > 0 && (oldVotes > 0 || !isJoint());
  }

  /** The first entry of a change to {@code node}: a joint configuration if the voters differ. */
  Config changing(int node, int incarnation, Role role) {
    boolean isJoint = role == Role.VOTER || at(node).role() == Role.VOTER;
    List<Place> next = new ArrayList<>();
    for (int each = 0; each < places.size(); each++) {
      Place old = at(each);
      int oldVoter = isJoint && old.role() == Role.VOTER ? old.incarnation() : NONE;
      next.add(
          each == node
              ? new Place(incarnation, role, oldVoter, old.moved())
              : new Place(old.incarnation(), old.role(), oldVoter, old.moved()));
    }
    return new Config(next);
  }

  /** With the new address of {@code node}. */
  Config moving(int node) {
    List<Place> next = new ArrayList<>(places);
    next.set(node, new Place(at(node).incarnation(), at(node).role(), at(node).oldVoter(), true));
    return new Config(next);
  }

  /** The second entry of a change. */
  Config settled() {
    return new Config(
        places.stream()
            .map(it -> new Place(it.incarnation(), it.role(), NONE, it.moved()))
            .toList());
  }

  /**
   * @param isSettled whether this configuration is committed and not joint
   */
  Seat seat(int node, int incarnation, boolean isSettled) {
    Place place = at(node);
    if (place.role() == Role.REMOVED) {
      return isSettled ? Seat.REMOVED : Seat.LEAVING;
    }
    if (!isSettled) {
      return Seat.UNSETTLED;
    }
    return switch (place.incarnation() == incarnation ? place.role() : Role.ABSENT) {
      case ABSENT, REMOVED -> Seat.ABSENT;
      case VOTER -> Seat.VOTER;
      case STAYING -> Seat.LEARNER;
      case PROMOTING -> Seat.PROMOTING;
      case RETURNING -> Seat.RETURNING;
    };
  }

  static String id(int node) {
    return "n" + node;
  }

  static String raftId(int node, int incarnation) {
    return RaftIds.of(id(node), incarnation == 0 ? "" : Integer.toString(incarnation));
  }

  static NodeAddress address(int node) {
    return new NodeAddress(id(node), id(node) + ":1", id(node) + ":2");
  }

  static NodeAddress newAddress(int node) {
    return new NodeAddress(id(node), id(node) + ":3", id(node) + ":4");
  }

  List<Integer> nodes(Predicate<Place> wanted) {
    return IntStream.range(0, places.size()).filter(node -> wanted.test(at(node))).boxed().toList();
  }

  List<String> raftIds() {
    return nodes(Place::isListed).stream()
        .map(node -> raftId(node, at(node).incarnation()))
        .toList();
  }

  private Set<String> listedIds(int bits) {
    return nodes(Place::isListed).stream()
        .filter(node -> (bits >> node & 1) != 0)
        .map(Config::id)
        .collect(Collectors.toSet());
  }

  /** What a leader passes to the product's rules. The sets have a bit for each node. */
  Situation situation(int leader, int alive, int withData, int behind) {
    Map<String, Long> lag = new HashMap<>();
    Map<String, Intent> intents = new HashMap<>();
    for (int node : nodes(Place::isListed)) {
      lag.put(id(node), (behind >> node & 1) * Long.MAX_VALUE);
      if (at(node).role() != Role.VOTER) {
        intents.put(id(node), Intent.valueOf(at(node).role().name()));
      }
    }
    Membership.Members members =
        new Membership.Members(
            0,
            true,
            nodes(it -> it.role() == Role.VOTER).stream().map(Config::address).toList(),
            nodes(it -> it.isListed() && it.role() != Role.VOTER).stream()
                .map(Config::address)
                .toList(),
            List.of());
    Set<String> gone =
        nodes(it -> it.role() == Role.REMOVED).stream().map(Config::id).collect(Collectors.toSet());
    return new Situation(
        id(leader),
        members,
        listedIds(alive),
        listedIds(withData),
        lag,
        gone,
        Set.copyOf(raftIds()),
        intents,
        FeatureLevels.MEMBER_UPDATES);
  }
}
