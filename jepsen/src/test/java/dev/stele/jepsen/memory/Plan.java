// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Decides which calls the oracle holds together. */
enum Plan {
  /**
   * Mixes the methods of each listener, and gives each method one of its generated shapes. This
   * finds what a transport misses, and a method that misses much.
   */
  MIXED,

  /** The part of {@link #MIXED} with one behavior for each mix. */
  SHORT,
  /** Isolates each sample. Generated shapes are large enough to stand out within their service. */
  BY_METHOD,
  /** The part of {@link #BY_METHOD} that a follower forwards or relays for its clients. */
  FORWARDED,
  /** Isolates every case that matches {@code memory.only}. */
  SELECTED;

  static final Pattern ONLY = Pattern.compile(System.getProperty("memory.only", ""));

  /** One endpoint, shape and behavior. */
  private record Case(Endpoint endpoint, String shape, Behavior behavior, boolean http1) {
    @Override
    public String toString() {
      return new Load(endpoint + " " + shape, List.of(), behavior, http1).toString();
    }
  }

  Collection<Load> loads(List<Endpoint> endpoints, Catalog catalog) {
    Map<String, Load> loads = new LinkedHashMap<>();
    for (Endpoint endpoint : endpoints) {
      List<String> names = new ArrayList<>(catalog.sampleNames(endpoint));
      List<String> generated = catalog.generatedNames(endpoint);
      int turn = endpoints.indexOf(endpoint);
      names.addAll(
          isMixed() && !generated.isEmpty()
              ? List.of(generated.get(turn % generated.size()))
              : generated);
      names.stream()
          .flatMap(name -> cases(endpoint, name))
          .filter(it -> ONLY.matcher(it.toString()).find())
          .forEach(
              it -> catalog.shape(endpoint, it.shape).ifPresent(shape -> add(shape, it, loads)));
    }
    return loads.values();
  }

  private static Stream<Case> cases(Endpoint endpoint, String shape) {
    return Load.versions(endpoint).stream()
        .flatMap(http1 ->
            Arrays.stream(Behavior.values()).map(it -> new Case(endpoint, shape, it, http1)));
  }

  private void add(Shape shape, Case one, Map<String, Load> loads) {
    if (Load.behaviors(shape, one.http1).contains(one.behavior) && includes(shape, one)) {
      Load load = new Load(group(shape, one), new ArrayList<>(), one.behavior, one.http1);
      loads.computeIfAbsent(load.toString(), any -> load).shapes().add(shape);
    }
  }

  private boolean includes(Shape shape, Case one) {
    return switch (this) {
      case MIXED ->
          one.behavior != Behavior.UNREAD_SOCKET
              && (!one.http1 || one.behavior.isSlow())
              && (one.behavior != Behavior.NORMAL || !shape.isGenerated());
      case SHORT ->
          one.behavior == Behavior.FULL_POOL || one.behavior == behaviorInShortRun(shape, one);
      case FORWARDED -> isForwarded(shape, one);
      case BY_METHOD, SELECTED -> true;
    };
  }

  private static boolean isForwarded(Shape shape, Case one) {
    boolean isUnreadResponse =
        one.behavior == Behavior.SLOW_RESPONSE
            && !shape.isGenerated()
            && !one.shape.equals(Samples.MIN);
    if (!one.endpoint.grpc()) {
      // JSON is a copy, so the leader's bytes must not stay beside it.
      return isUnreadResponse && !one.http1;
    }
    return !one.endpoint.rpc().startsWith("stele.peer.")
        && !one.shape.equals(Encoding.BATCH.toString())
        && (one.behavior == Behavior.PAUSED_APPLY
            || one.behavior == Behavior.FULL_POOL
            || isUnreadResponse);
  }

  private boolean isMixed() {
    return this == MIXED || this == SHORT;
  }

  /** Together these hold unfinished requests, queued work and unread responses at each listener. */
  private static Behavior behaviorInShortRun(Shape shape, Case one) {
    if (one.http1) {
      return Behavior.SLOW_RESPONSE;
    }
    if (shape.isGenerated()) {
      return Behavior.PAUSED_APPLY;
    }
    return one.shape.equals(Samples.MIN) ? Behavior.SLOW_REQUEST : Behavior.SLOW_RESPONSE;
  }

  private String group(Shape shape, Case one) {
    Endpoint endpoint = one.endpoint;
    boolean isMin = one.shape.equals(Samples.MIN);
    String all = endpoint.protocol() + " * ";
    if (this == SELECTED) {
      return shape.toString();
    }
    if (isMixed()) {
      return all
          + (one.http1 ? "any" : shape.isGenerated() ? "generated" : isMin ? "min" : "large");
    }
    // A handler never sees an unfinished request, and runs the same for each protocol.
    boolean onlyTransportMatters =
        one.behavior == Behavior.SLOW_REQUEST
            || one.http1
            || (!endpoint.grpc()
                && (shape.isGenerated() || isMin || one.behavior != Behavior.SLOW_RESPONSE));
    if (onlyTransportMatters) {
      return all + (shape.isGenerated() || isMin ? one.shape : "large");
    }
    String subject =
        shape.isGenerated() ? endpoint.rpc().replaceFirst("/.*", "/*") : endpoint.subject();
    return endpoint.protocol() + " " + subject + " " + one.shape;
  }
}
