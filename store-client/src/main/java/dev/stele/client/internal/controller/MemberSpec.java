// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.RegisteredEndpoint;
import dev.stele.client.Registration;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.transport.HostPort;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Member;
import dev.stele.client.kind.Member.Health;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * What a kept member should be in the store. It is validated here, because the store may be down.
 *
 * @param reportVersion counts the changes of health and capacity
 * @param healthVersion the report version at which the health was last set
 * @param endpointVersion counts the changes of endpoints
 */
record MemberSpec(
    Registration registration, long reportVersion, long healthVersion, long endpointVersion) {
  private static final int MAX_ENDPOINTS = 64;

  /** The name is also the holder of the member's lease. */
  private static final int MAX_NAME_BYTES = 256;

  static MemberSpec of(Registration registration) {
    Member member = registration.member();
    checkName(registration.name());
    checkAddress(member.address());
    Campaign.checkTtl(registration.ttl());
    if (member.incarnation() != 0) {
      throw new IllegalArgumentException(
          "incarnation must be 0, because the store numbers each new registration, but is "
              + Long.toUnsignedString(member.incarnation()));
    }
    return new MemberSpec(registration, 0, 0, 0)
        .withHealth(member.health())
        .withEndpoints(registration.endpoints());
  }

  MemberSpec withHealth(Health health) {
    if (health == Health.LOST || health == Health.UNRECOGNIZED) {
      throw new IllegalArgumentException("a member cannot report the health " + health);
    }
    return withReport(health, registration.member().capacity(), reportVersion + 1);
  }

  MemberSpec withCapacity(Map<String, Long> capacity) {
    return withReport(registration.member().health(), capacity, healthVersion);
  }

  private MemberSpec withReport(Health health, Map<String, Long> capacity, long healthSetAt) {
    capacity.forEach(MemberSpec::checkCapacity);
    Member old = registration.member();
    Member member = new Member(old.address(), 0, capacity, health, old.labels());
    return new MemberSpec(
        registration.withMember(member), reportVersion + 1, healthSetAt, endpointVersion);
  }

  MemberSpec withEndpoints(List<RegisteredEndpoint> endpoints) {
    Registration next =
        new Registration(registration.name(), registration.member(), registration.ttl(), endpoints);
    if (endpoints.size() > MAX_ENDPOINTS) {
      throw new IllegalArgumentException(
          "a member can have at most " + MAX_ENDPOINTS + " endpoints, but has " + endpoints.size());
    }
    MemberSpec spec = new MemberSpec(next, reportVersion, healthVersion, endpointVersion + 1);
    spec.endpoints()
        .forEach((key, endpoint) -> {
          Names.name("the service", endpoint.service());
          Names.name("an endpoint's service/instance", key.name());
          checkAddress(endpoint.address());
        });
    return spec;
  }

  /** The endpoints as facts. */
  Map<FactKey<Endpoint>, Endpoint> endpoints() {
    Map<FactKey<Endpoint>, Endpoint> facts = new LinkedHashMap<>();
    for (RegisteredEndpoint it : registration.endpoints()) {
      String instance = it.instance().isEmpty() ? registration.name() : it.instance();
      FactKey<Endpoint> key = Keys.endpoint(it.endpoint().service() + "/" + instance);
      if (facts.put(key, it.endpoint()) != null) {
        throw new IllegalArgumentException(
            "two endpoints have the key " + key + ": give them different instance names");
      }
    }
    return facts;
  }

  private static void checkName(String name) {
    if (Names.name("the member's name", name).getBytes(StandardCharsets.UTF_8).length
        > MAX_NAME_BYTES) {
      throw new IllegalArgumentException(
          "the member's name must be at most " + MAX_NAME_BYTES + " bytes, but is '" + name + "'");
    }
  }

  private static void checkCapacity(String name, long value) {
    if (value < 0) {
      throw new IllegalArgumentException(
          "the capacity '" + name + "' must not be negative, but is " + value);
    }
  }

  private static void checkAddress(String address) {
    if (!HostPort.isAddress(address)) {
      throw new IllegalArgumentException("an address must be host:port, but is '" + address + "'");
    }
  }
}
