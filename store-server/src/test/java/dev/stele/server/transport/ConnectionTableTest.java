// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Share;
import dev.stele.server.transport.Connection.Standing;
import dev.stele.server.transport.ConnectionTable.Admission;
import dev.stele.server.transport.ConnectionTable.Eviction;
import dev.stele.server.transport.ConnectionTable.Place;
import dev.stele.testsupport.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Random clients connect, call, idle and leave, while a model checks each decision. */
final class ConnectionTableTest {
  private static final int RUNS = 60;
  private static final int STEPS = 2_000;
  private static final long IDLE_NANOS = ConnectionTable.IDLE_MIN.toNanos();
  private static final long SURELY_FOUND_NANOS =
      IDLE_NANOS + ConnectionTable.SEARCH_INTERVAL.toNanos();

  private final Random random = new Random(Seeds.ofRun());
  private final List<Client> open = new ArrayList<>();
  private final Set<Eviction> seenEvictions = EnumSet.noneOf(Eviction.class);
  private final Set<Place> seenPlaces = EnumSet.noneOf(Place.class);
  private ConnectionTable table;
  private int capacity;
  private int freeMemory;
  private long now;
  private boolean hasAdmins = true;

  /** The client whose request the table is deciding. */
  private Client asking;

  private final class Client implements ConnectionTable.Member {
    final ConnectionTable.Entry entry = table.newEntry(this);
    final int memory = 1 + random.nextInt(2);
    Standing standing = Standing.UNIDENTIFIED;
    @Nullable String caller;
    boolean hasMemory;
    int calls;
    long idleSince = now;

    boolean isAt(Place place) {
      return entry.place() == place;
    }

    boolean mayGiveWay() {
      return isAt(Place.WITHIN_LIMIT) && standing == Standing.UNIDENTIFIED;
    }

    boolean isIdleFor(long nanos) {
      return calls == 0 && now - idleSince >= nanos;
    }

    @Override
    public boolean reserveMemory() {
      assertThat(hasMemory).isFalse();
      hasMemory = memory <= freeMemory;
      freeMemory -= hasMemory ? memory : 0;
      return hasMemory;
    }

    void releaseMemory() {
      freeMemory += hasMemory ? memory : 0;
      hasMemory = false;
    }

    @Override
    public void evict(Eviction why) {
      seenEvictions.add(why);
      assertThat(standing).isNotEqualTo(Standing.PEER);
      if (hasMemory) {
        assertGivesWayFairly(why);
      } else {
        assertThat(why == Eviction.PROBATION || (why == Eviction.IDLE && calls == 0)).isTrue();
      }
      releaseMemory();
    }

    private void assertGivesWayFairly(Eviction why) {
      assertThat(standing).isEqualTo(Standing.UNIDENTIFIED);
      assertThat(count(it -> it.hasMemory) == capacity || freeMemory < asking.memory)
          .as("there is pressure")
          .isTrue();
      if (asking.standing == Standing.UNIDENTIFIED) {
        assertThat(hasAdmins && asking.isAt(Place.NONE) && isIdleFor(IDLE_NANOS)).isTrue();
        assertThat(count(it -> it.isAt(Place.PROBATION))).isEqualTo(ConnectionTable.PROBATION_MAX);
      }
      assertThat(why).isEqualTo(calls == 0 ? Eviction.IDLE : Eviction.UNIDENTIFIED);
      if (calls > 0) {
        assertThat(count(it -> it.mayGiveWay() && it.calls == 0)).isZero();
      } else {
        long longer = Math.max(SURELY_FOUND_NANOS, now - idleSince + 1);
        assertThat(count(it -> it.mayGiveWay() && it.isIdleFor(longer))).isZero();
      }
    }
  }

  private int count(Predicate<Client> which) {
    int count = 0;
    for (Client each : open) {
      count += which.test(each) ? 1 : 0;
    }
    return count;
  }

  private boolean hasDescriptors() {
    return count(it -> !it.isAt(Place.WITHIN_LIMIT)) + 2 < ConnectionTable.BEYOND_MAX;
  }

  private void begin(int limit, int memory) {
    capacity = limit;
    freeMemory = memory;
    table = new ConnectionTable(capacity, () -> now);
  }

  private Client connect() {
    Client client = new Client();
    asking = client;
    boolean fits = count(it -> it.hasMemory) < capacity && client.memory <= freeMemory;
    boolean hasDescriptors = hasDescriptors();
    int idle = count(it -> it.mayGiveWay() && it.isIdleFor(SURELY_FOUND_NANOS));
    boolean isCrowded = count(it -> it.isAt(Place.PROBATION)) == ConnectionTable.PROBATION_MAX;

    Admission admission = table.admit(client.entry, true, hasAdmins);

    assertThat(admission == Admission.FREE).isEqualTo(fits);
    if (hasDescriptors) {
      assertThat(admission).isNotEqualTo(Admission.REFUSED);
      assertThat(!hasAdmins || !isCrowded || idle < 2 || client.isAt(Place.WITHIN_LIMIT)).isTrue();
    }
    if (admission != Admission.REFUSED) {
      open.add(client);
    }
    return client;
  }

  /** Begins a call as the listener does. Returns whether the connection may stay. */
  private boolean call(Client client, Standing standing, @Nullable String name) {
    asking = client;
    client.calls++;
    client.entry.workBegan();
    if (standing == Standing.PEER) {
      table.claimForPeer(client.entry);
      client.standing = standing;
      client.caller = null;
    } else if (name != null && !client.entry.isOf(name) && client.standing != Standing.PEER) {
      if (!claim(client, standing, name)) {
        return false;
      }
    }
    boolean hasWay =
        switch (client.standing) {
          case PEER -> true;
          case UNIDENTIFIED -> false;
          case CALLER -> hasDescriptors() && count(Client::mayGiveWay) >= 2;
          case ADMIN ->
              count(it -> it.isAt(Place.ADMIN_RESERVE) && it.calls > 0)
                  < ConnectionTable.ADMIN_RESERVE;
        };
    boolean mustStay = hasWay && !client.isAt(Place.LEAVING);
    boolean stays = table.keep(client.entry);
    assertThat(stays || !mustStay).as("%s stays", client.standing).isTrue();
    return stays;
  }

  private boolean claim(Client client, Standing standing, String name) {
    Share share = new Share(name, false);
    int own = count(it -> name.equals(it.caller));
    int identified = count(it -> it != client && it.isAt(Place.WITHIN_LIMIT) && !it.mayGiveWay());
    Optional<String> refusal =
        table.claim(
            client.entry,
            name,
            standing,
            others -> {
              assertThat(others).isEqualTo(own);
              boolean admits = table.admits(client.entry, share, others);
              assertThat(admits).isEqualTo(share.admits(capacity, identified, own));
              return admits || standing == Standing.ADMIN ? Optional.empty() : Optional.of("share");
            });
    if (refusal.isEmpty()) {
      client.standing = standing;
      client.caller = name;
    }
    return refusal.isEmpty();
  }

  private void endCall(Client client) {
    if (client.calls > 0) {
      client.entry.workEnded();
      client.calls--;
      client.idleSince = now;
    }
  }

  private void close(Client client) {
    table.remove(client.entry);
    client.releaseMemory();
    open.remove(client);
  }

  /** One of {@code kinds} of calls: a login, or one by each standing. */
  private void randomCall(Client client, int kinds) {
    switch (random.nextInt(kinds)) {
      case 0 -> call(client, Standing.UNIDENTIFIED, null);
      case 1 -> call(client, Standing.UNIDENTIFIED, "anonymous");
      case 2, 3 -> call(client, Standing.CALLER, "app" + random.nextInt(2));
      case 4, 5, 6 -> call(client, Standing.ADMIN, "root");
      default -> call(client, Standing.PEER, null);
    }
    if (random.nextInt(4) > 0) {
      endCall(client);
    }
  }

  private void step(int kinds) {
    int choice = random.nextInt(20);
    Client any = open.isEmpty() ? null : open.get(random.nextInt(open.size()));
    if (any == null || choice < 7) {
      Client client = connect();
      if (!client.isAt(Place.NONE) && random.nextBoolean()) {
        randomCall(client, kinds);
      }
    } else if (choice < 10) {
      randomCall(any, kinds);
    } else if (choice < 13) {
      endCall(any);
    } else if (choice < 14) {
      close(any);
    } else if (choice < 16) {
      open.stream().filter(it -> it.isAt(Place.LEAVING)).toList().forEach(this::close);
    } else {
      now += Duration.ofMillis(random.nextInt(random.nextInt(10) == 0 ? 1_500 : 30)).toNanos();
    }
  }

  private void assertBounded() {
    assertThat(table.open()).isEqualTo(open.size());
    assertThat(count(it -> it.isAt(Place.WITHIN_LIMIT))).isLessThanOrEqualTo(capacity);
    assertThat(count(it -> it.hasMemory != it.isAt(Place.WITHIN_LIMIT))).isZero();
    assertThat(count(it -> !it.hasMemory)).isLessThanOrEqualTo(ConnectionTable.BEYOND_MAX);
    assertThat(count(it -> it.isAt(Place.PROBATION)))
        .isLessThanOrEqualTo(ConnectionTable.PROBATION_MAX);
    assertThat(count(it -> it.isAt(Place.ADMIN_RESERVE)))
        .isLessThanOrEqualTo(ConnectionTable.ADMIN_RESERVE);
    open.forEach(it -> seenPlaces.add(it.entry.place()));
  }

  @Test
  void everyDecisionIsFairAndEveryConnectionIsCountedOnce() {
    for (int run = 0; run < RUNS; run++) {
      int limit = 1 + random.nextInt(60);
      // In every second run, the memory ends first.
      begin(limit, run % 2 == 0 ? 2 * limit : limit);
      int kinds = List.of(1, 2, 4, 7, 8).get(run % 5);
      for (int i = 0; i < STEPS; i++) {
        step(kinds);
        assertBounded();
      }
      List.copyOf(open).forEach(this::close);
      assertThat(table.open()).isZero();
    }
    assertThat(seenEvictions).containsExactly(Eviction.values());
    assertThat(seenPlaces).containsAll(EnumSet.complementOf(EnumSet.of(Place.NONE)));
  }

  private List<Client> fillWithIdleClients() {
    begin(200, 400);
    for (int i = 0; i < capacity; i++) {
      Client client = connect();
      assertThat(call(client, Standing.UNIDENTIFIED, "anonymous")).isTrue();
      endCall(client);
    }
    now += SURELY_FOUND_NANOS;
    return List.copyOf(open);
  }

  @Test
  void withoutPermissionsEveryConnectionKeepsItsPlace() {
    hasAdmins = false;
    List<Client> established = fillWithIdleClients();
    for (int i = 0; i < 2 * ConnectionTable.PROBATION_MAX; i++) {
      assertThat(call(connect(), Standing.UNIDENTIFIED, null)).isFalse();
    }
    assertThat(established).allMatch(it -> it.isAt(Place.WITHIN_LIMIT));
  }

  @Test
  void surplusClientsOnProbationEvictNoConnection() {
    fillWithIdleClients();
    for (int i = 0; i < ConnectionTable.PROBATION_MAX; i++) {
      assertThat(call(connect(), Standing.UNIDENTIFIED, "anonymous")).isFalse();
    }
    assertThat(seenEvictions).isEmpty();
  }
}
