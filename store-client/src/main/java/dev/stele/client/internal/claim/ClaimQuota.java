// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/**
 * Makes room in the kind {@code claim}, whose quota all pools share, by removing the oldest
 * finished jobs of any pool. Only a pool with an {@link EpochFloor} is known to hold jobs: in
 * another, a retired claim may be a resource that must never be added again.
 */
public final class ClaimQuota {
  /** Removal starts above the first part of the quota, and goes down to the second. */
  private static final double FULL = 0.9;

  private static final double TARGET = 0.8;

  private final Facts facts;
  private final long quota;

  private ClaimQuota(Facts facts, long quota) {
    this.facts = facts;
    this.quota = quota;
  }

  /** The quota of a store that was not configured. */
  public static ClaimQuota assumed(Facts facts) {
    return new ClaimQuota(facts, KindPolicy.DEFAULT_MAX_FACTS);
  }

  /** Reads the quota. */
  public static CompletableFuture<ClaimQuota> read(Facts facts) {
    return facts
        .get(Keys.kind(Kinds.CLAIM.name()))
        .thenApply(got ->
            got.fact()
                .map(it -> new ClaimQuota(facts, it.body().maxFacts()))
                .orElse(assumed(facts)));
  }

  /** The most claims that the kind holds. */
  public long limit() {
    return quota;
  }

  /** Whether this many claims call for a removal. */
  public boolean isFull(long claims) {
    return claims > quota * FULL;
  }

  /** Reads the claims with a prefix. */
  public CompletableFuture<List<Fact<Claim>>> list(String prefix) {
    List<Fact<Claim>> claims = new ArrayList<>();
    return facts
        .forEach(Kinds.CLAIM, prefix, ListOptions.defaults(), claims::add)
        .thenApply(walked -> claims);
  }

  /**
   * Removes the oldest finished jobs if the kind is nearly full. Those that this client may not
   * remove are left to their own workers, and no younger ones go in their place.
   *
   * @param jobPools pools that hold jobs even if they have no floor
   * @param adding claims that are being added; they need room, and must not be removed. If they
   *     cannot fit anyway, nothing is removed
   * @return false if another writer came between
   */
  public CompletableFuture<Boolean> makeRoom(
      List<Fact<Claim>> claims, Set<String> jobPools, Set<FactKey<Claim>> adding) {
    Map<FactKey<Claim>, Fact<Claim>> byKey =
        claims.stream().collect(Collectors.toMap(Fact::key, claim -> claim));
    long all = claims.size() + adding.stream().filter(key -> !byKey.containsKey(key)).count();
    if (!isFull(all)) {
      return ClientFuture.completed(true);
    }
    List<Fact<Claim>> retired =
        claims.stream()
            .filter(claim -> claim.body().state() == Claim.State.RETIRED)
            .filter(claim -> !adding.contains(claim.key()))
            .toList();
    Map<String, ItemRemoval> removals = new ConcurrentHashMap<>();
    List<Fact<Claim>> finished = new ArrayList<>();
    CompletableFuture<?> read = ClientFuture.completed(true);
    for (Map.Entry<String, List<Fact<Claim>>> pool : byPool(retired).entrySet()) {
      EpochFloor none = EpochFloor.none(pool.getKey());
      EpochFloor floor = none.read(Optional.ofNullable(byKey.get(none.key())));
      if (floor.revision() != 0 || jobPools.contains(pool.getKey())) {
        read =
            read.thenCompose(before -> ItemRemoval.prepare(facts, pool.getKey(), floor))
                .thenApply(prepared -> {
                  prepared.ifPresent(removal -> removals.put(pool.getKey(), removal));
                  return finished.addAll(
                      prepared
                          .map(it -> pool.getValue().stream().filter(it::isFinished).toList())
                          .orElse(List.of()));
                })
                .exceptionallyCompose(failure ->
                    isForbidden(failure)
                        ? ClientFuture.completed(finished.addAll(pool.getValue()))
                        : ClientFuture.failed(failure));
      }
    }
    return read.thenCompose(done -> {
      long removable = finished.stream().filter(it -> removals.containsKey(pool(it))).count();
      return !adding.isEmpty() && all - removable > quota
          ? ClientFuture.completed(true)
          : remove(finished, all - (long) (quota * TARGET), removals);
    });
  }

  private CompletableFuture<Boolean> remove(
      List<Fact<Claim>> finished, long excess, Map<String, ItemRemoval> removals) {
    List<Fact<Claim>> oldest =
        finished.stream()
            .sorted(Comparator.comparingLong(Fact::modRevision))
            .limit(excess)
            .toList();
    CompletableFuture<Boolean> done = ClientFuture.completed(true);
    for (Map.Entry<String, List<Fact<Claim>>> pool : byPool(oldest).entrySet()) {
      ItemRemoval removal = removals.get(pool.getKey());
      if (removal != null) {
        done =
            done.thenCompose(before ->
                remove(pool.getKey(), pool.getValue(), removal).thenApply(ok -> ok && before));
      }
    }
    return done;
  }

  private static CompletableFuture<Boolean> remove(
      String pool, List<Fact<Claim>> claims, ItemRemoval removal) {
    return removal
        .delete(claims)
        .thenApply(complete -> {
          LoggerFactory.getLogger(ClaimQuota.class)
              .atWarn()
              .addKeyValue("pool", pool)
              .log(
                  "removed "
                      + (complete ? "the " : "up to ")
                      + claims.size()
                      + " oldest finished items of pool "
                      + pool
                      + ", because the kind claim is nearly full; they run again if they are"
                      + " added again. To keep more, run 'stele kind set claim --max-facts N'");
          return complete;
        })
        .exceptionallyCompose(failure ->
            isForbidden(failure) ? ClientFuture.completed(true) : ClientFuture.failed(failure));
  }

  private static Map<String, List<Fact<Claim>>> byPool(List<Fact<Claim>> claims) {
    return claims.stream()
        .collect(Collectors.groupingBy(ClaimQuota::pool, LinkedHashMap::new, Collectors.toList()));
  }

  private static String pool(Fact<Claim> claim) {
    String name = claim.key().name();
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  /** Whether a call has failed for lack of a permission. */
  public static boolean isForbidden(Throwable failure) {
    return ApplicationCode.unwrap(failure) instanceof ForbiddenException;
  }
}
