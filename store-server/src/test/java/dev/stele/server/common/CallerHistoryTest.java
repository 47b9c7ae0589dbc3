// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.MissingRights.Unmet;
import dev.stele.server.common.RecentClients.Client;
import dev.stele.server.common.RecentClients.Seen;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.CallerLimit;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.Need;
import dev.stele.server.core.view.View;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

final class CallerHistoryTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Principal JOB = client("job");

  private final AtomicLong nanos = new AtomicLong();
  private final CallerHistory history = new CallerHistory(nanos::get);
  private final MissingRights rights = history.rights();
  private final RecentClients clients = history.plaintext();
  private Permissions permissions = Permissions.NONE;

  private static Principal client(String name) {
    return new Principal(name, Principal.Kind.CLIENT, "");
  }

  private static List<Need> write(String key) {
    return List.of(new Need.OfKey(Access.WRITE, Key.of(key)));
  }

  private void pass(Duration time) {
    nanos.addAndGet(time.toNanos());
  }

  private void permit(String name, String body) {
    Key key = Key.of("stele-auth/" + name);
    permissions =
        permissions.after(
            new Fact(key, Bytes.utf8(body), 1, new Position(1, 0), 1, Optional.empty()));
  }

  private void grant(String caller, String rules) {
    permit("role/r", rules);
    permit("grant/g", "name " + caller + "\nrole r");
  }

  private List<Unmet> unmet(Duration period) {
    permit("mode", "observe");
    View view =
        (View)
            Proxy.newProxyInstance(
                View.class.getClassLoader(),
                new Class<?>[] {View.class},
                (proxy, method, arguments) ->
                    switch (method.getName()) {
                      case "permissions" -> permissions;
                      case "meta" -> StoreMeta.EMPTY.withFeatureLevel(Limits.FEATURE_LEVEL_MAX);
                      case "fact" -> Optional.empty();
                      default -> throw new UnsupportedOperationException(method.getName());
                    });
    return rights.unmet(view, period);
  }

  private List<String> lacking() {
    return unmet(HOUR).stream().flatMap(it -> it.needs().stream()).map(Need::text).toList();
  }

  /** Changes a permission as a node in the mode {@code observe} sees it. */
  private void change(String name, String body) {
    permit("mode", "observe");
    Permissions before = permissions;
    permit(name, body);
    history.lost().changed(nanos.incrementAndGet(), before, permissions);
  }

  private String lost() {
    return history.lost().within(HOUR, permissions).toString();
  }

  @Test
  void aLostRightCountsUntilItIsCoveredAgainOrOld() {
    grant("*", "write a/b/\nread cluster\nread watcher:w");
    change("role/r", "write a/\nread cluster\nread watcher:*");
    assertThat(lost()).isEqualTo("{}");
    change("role/r", "write a/b/");
    assertThat(lost()).isEqualTo("{*=[read cluster, read watcher:*, write a/]}");
    change("role/r", "write /\nread cluster");
    assertThat(lost()).isEqualTo("{*=[read watcher:*]}");
    pass(HOUR.plusSeconds(1));
    assertThat(lost()).isEqualTo("{}");
  }

  @Test
  void grantsTenantsAndLimitsCanTakeRightsAway() {
    permit("tenant/t", "etcd /old/");
    grant("job", "write tenant:t");
    permit("grant/root", "name root\nname gone\nname token:deleted\nrole admin");
    permit("deny/gone", "gone");
    change("tenant/t", "etcd /new/");
    change("grant/root", "name other\nrole admin");
    change("grant/small", "name team-*\nlimit writes 5");
    assertThat(lost())
        .isEqualTo("{job=[write tenant:t], root=[the role admin], team-*=[more than 5 writes]}");
  }

  @Test
  void aLossWhileACallerIsShutOutCountsOnceItReturns() {
    grant("job", "write a/");
    change("deny/paused", "job");
    change("role/r", "write b/");
    assertThat(lost()).isEqualTo("{}");
    change("deny/paused", "other");
    assertThat(lost()).isEqualTo("{job=[write a/]}");
  }

  @Test
  void tooManyLossesLeaveThePeriodUncovered() {
    grant("job", "write a/0");
    for (int i = 1; i <= 33; i++) {
      assertThat(history.lost().covers(HOUR)).isTrue();
      change("role/r", "write a/" + i);
    }
    assertThat(history.lost().covers(HOUR)).isFalse();
  }

  @Test
  void callerBlocksUntilAllItsNeedsAreGranted() {
    rights.add(JOB, write("a/1"));
    rights.add(JOB, write("b/1"));
    grant("job", "write a/");
    assertThat(lacking()).containsExactly("write b/1");
    grant("job", "write a/\nwrite b/1");
    assertThat(lacking()).isEmpty();
    grant("job", "write b/1");
    assertThat(lacking()).containsExactly("write a/1");
  }

  @Test
  void eachNeedCountsOnlyWithinThePeriod() {
    rights.add(JOB, write("a/old"));
    pass(HOUR);
    rights.add(JOB, write("a/new"));
    assertThat(lacking()).containsExactly("write a/new", "write a/old");
    nanos.incrementAndGet();
    assertThat(lacking()).containsExactly("write a/new");
  }

  @Test
  void rotatedTokenStillBlocksButDeletedOrDeniedCallerDoesNot() {
    rights.add(new Principal("token:ci", Principal.Kind.CLIENT, "a".repeat(64)), write("a/1"));
    rights.add(JOB, write("b/1"));
    permit("deny/job", "job");
    assertThat(lacking()).isEmpty();
    permit("token/ci", "sha256 " + "b".repeat(64));
    assertThat(lacking()).containsExactly("write a/1");
  }

  @Test
  void manyKeysOfOneCallerAreMergedAndOneGrantMeetsThem() {
    for (int key = 0; key < 100 * MissingRights.NEEDS_MAX; key++) {
      rights.add(JOB, write("a/prod/" + key));
      rights.add(JOB, write("b/" + key + "/x"));
    }
    assertThat(lacking()).hasSizeLessThanOrEqualTo(MissingRights.NEEDS_MAX);
    assertThat(rights.covers(HOUR)).isTrue();
    grant("job", "write a/prod/1\nwrite b/");
    assertThat(lacking()).isNotEmpty();
    grant("job", "write a/prod/\nwrite b/");
    assertThat(lacking()).isEmpty();
  }

  @Test
  void limitBlocksUntilItExceedsTheHighestUsage() {
    for (int has = 1; has <= 200; has++) {
      rights.add(JOB, List.of(new Need.OfLimit(CallerLimit.Of.WATCHES, has)));
    }
    permit("grant/g", "name job\nlimit watches 200");
    assertThat(lacking()).containsExactly("exceed its limit of watches");
    permit("grant/g", "name job\nlimit watches 201");
    assertThat(lacking()).isEmpty();
  }

  @Test
  void etcdLeaseOfAnotherCallerStillBlocksAfterItHasEnded() {
    rights.add(JOB, List.of(new Need.OfEtcdLease("job", "stele-etcd/0000000000000001")));
    assertThat(lacking()).hasSize(1);
    grant("job", "write stele-etcd/");
    assertThat(lacking()).isEmpty();
  }

  @Test
  void needsThatCannotBeMergedOverflowForOnePeriod() {
    for (int kind = 0; kind < MissingRights.NEEDS_MAX; kind++) {
      rights.add(JOB, write("k" + kind + "/x"));
    }
    assertThat(rights.covers(HOUR)).isTrue();
    rights.add(JOB, write("other/x"));
    assertThat(rights.covers(HOUR)).isFalse();
    pass(HOUR.plusNanos(1));
    assertThat(rights.covers(HOUR)).isTrue();
  }

  @Test
  void fullTablesAreIncompleteUntilWhatTheyDroppedIsOlderThanThePeriod() {
    int many = RecentTable.BYTES_MAX / 256;
    for (int i = 0; i < many; i++) {
      rights.add(client("c" + i), write("a/1"));
      clients.opened(i, new Client("anonymous", "host" + i, "grpc", ""), "Put").run();
    }
    assertThat(unmet(HOUR)).hasSizeBetween(1_000, many - 1);
    assertThat(clients.within(HOUR)).hasSizeBetween(1_000, many - 1);
    assertThat(rights.covers(HOUR)).isFalse();
    assertThat(clients.covers(HOUR)).isFalse();
    pass(HOUR.plusNanos(1));
    assertThat(rights.covers(HOUR)).isTrue();
    assertThat(clients.covers(HOUR)).isTrue();
  }

  @Test
  void clientCountsWhileItIsConnectedAndForThePeriodAfterwards() {
    Object connection = new Object();
    assertThat(clients.called(connection, "Watch")).isFalse();
    Runnable close = clients.opened(connection, new Client("anonymous", "h", "grpc", ""), "Hello");
    assertThat(clients.called(connection, "Watch")).isTrue();
    pass(CallerHistory.PERIOD_MAX.multipliedBy(2));
    history.expire();
    assertThat(clients.within(HOUR)).extracting(Seen::isConnected).containsExactly(true);
    close.run();
    pass(HOUR);
    assertThat(clients.within(HOUR).get(0).methods()).containsExactly("Hello", "Watch");
    nanos.incrementAndGet();
    assertThat(clients.within(HOUR)).isEmpty();
  }

  @Test
  void nothingIsKeptBeyondTheLongestPeriod() {
    Duration forever = CallerHistory.PERIOD_MAX.multipliedBy(2);
    rights.add(JOB, write("a/1"));
    clients.opened(1, new Client("anonymous", "h", "grpc", ""), "Put").run();
    history.serving(List.of("relay/eu"));
    pass(CallerHistory.PERIOD_MAX);
    history.expire();
    assertThat(unmet(forever)).hasSize(1);
    nanos.incrementAndGet();
    history.expire();
    assertThat(unmet(forever)).isEmpty();
    assertThat(clients.within(forever)).isEmpty();
    assertThat(history.servers(forever)).contains(List.of());
  }

  @Test
  void observationBeginsAgainWithEachSwitchToObserve() {
    assertThat(history.observedFor()).isEmpty();
    history.observing(5);
    pass(HOUR);
    history.observing(5);
    assertThat(history.observedFor()).contains(HOUR);
    history.observing(9);
    assertThat(history.observedFor()).contains(Duration.ZERO);
  }
}
