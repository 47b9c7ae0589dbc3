// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.error.SteleException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.workload.Workers.Clients;
import dev.stele.jepsen.workload.Workers.Worker;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Callers write and read their own facts, while one process grants and revokes their permission to
 * do so. It needs a secure cluster.
 *
 * <p>A caller keeps a role that allows nothing here, so that the nodes always know the caller.
 */
public final class RightsWorkload implements Workload {
  /** The caller that may write the permissions. */
  public static final String WARDEN = "warden";

  private static final int WARDENS_PROCESS = 0;

  private static final String KIND = "stele-auth/";

  /** The prefix of a caller's permission, also in the history. */
  private static final String GRANT = "grant/";

  /** What callers may do while they have their permission. */
  private static final String ALLOWED = "role caller";

  private static final int CALLERS = 3;
  private static final int OPERATIONS_OF_A_KEY = 100;
  private static final int PERCENT_WRITE = 70;
  private static final int PERCENT_LOCAL = 10;
  private static final long LONGEST_STANDING_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

  /** A caller without permission sends requests slightly less often. */
  private static final long REFUSED_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private final KeySpace space;
  private final AtomicLong numbers = new AtomicLong();

  /** How many operations each process began. */
  private final ConcurrentHashMap<Integer, Long> operations = new ConcurrentHashMap<>();

  RightsWorkload(KeySpace space) {
    this.space = space;
  }

  private static String caller(int process) {
    return "caller-" + process % CALLERS;
  }

  /** At times no caller has permission, and only the warden can grant it. */
  @Override
  public boolean isNeededByAll(int process) {
    return process == WARDENS_PROCESS;
  }

  @Override
  public void act(Worker worker) {
    if (worker.number() == WARDENS_PROCESS) {
      permit(worker, caller(worker.random().nextInt(CALLERS)), worker.random().nextBoolean());
      LockSupport.parkNanos(worker.random().nextLong(LONGEST_STANDING_NANOS));
      return;
    }
    String caller = caller(worker.number());
    long done = operations.merge(worker.number(), 1L, Long::sum);
    String name = name(caller, worker.number(), done / OPERATIONS_OF_A_KEY);
    StoreClient client = worker.clientOf(caller);
    if (worker.random().nextInt(100) < PERCENT_WRITE) {
      write(worker, client, name);
    } else {
      boolean local = worker.random().nextInt(100) < PERCENT_LOCAL;
      read(worker, client, name, local ? ReadMode.local() : ReadMode.linearizable());
    }
  }

  /** The caller is the first segment, so that a checker knows who may write the key. */
  private static String name(String caller, int process, long number) {
    return caller + "/" + process + "-" + number;
  }

  private static FactKey<byte[]> grant(String caller) {
    return Keys.bytes(KIND + GRANT + caller);
  }

  private void permit(Worker worker, String caller, boolean allowed) {
    long number = numbers.incrementAndGet();
    Action.Permit permit = new Action.Permit(caller, number, allowed);
    // A role that does not exist makes each body differ from all others.
    String body =
        String.join(
            "\n",
            "name " + SandboxCluster.callerName(caller),
            "role known",
            "role " + number + "-" + allowed,
            allowed ? ALLOWED : "role nothing");
    long call = worker.now();
    try {
      var written =
          Worker.await(
              worker
                  .clientOf(WARDEN)
                  .facts()
                  .raw()
                  .put(grant(caller), KeySpace.bytes(body), PutOptions.none()));
      worker.ok(call, permit, written.revision(), written.info());
    } catch (SteleException failure) {
      worker.unwritten(call, permit, failure);
    }
  }

  private void write(Worker worker, StoreClient client, String name) {
    String value = Long.toString(numbers.incrementAndGet());
    Action write = new Action.Write(name, value);
    long call = worker.now();
    try {
      var written =
          Worker.await(
              client.facts().raw().put(space.key(name), KeySpace.bytes(value), PutOptions.none()));
      worker.ok(call, write, written.revision(), written.info());
    } catch (SteleException failure) {
      worker.unwritten(call, write, failure);
      LockSupport.parkNanos(REFUSED_PAUSE_NANOS);
    }
  }

  private void read(Worker worker, StoreClient client, String name, ReadMode mode) {
    boolean linearizable = mode.equals(ReadMode.linearizable());
    long call = worker.now();
    try {
      var got = Worker.await(client.facts().raw().get(space.key(name), mode));
      String value = got.fact().map(fact -> KeySpace.text(fact.body())).orElse(null);
      long modified = got.fact().map(fact -> fact.modRevision()).orElse(0L);
      if (linearizable) {
        worker.ok(call, new Action.Read(name, value, modified), got.info().revision(), got.info());
      } else {
        worker.ok(call, new Action.ReadLocal(name, value, modified), 0);
      }
    } catch (SteleException failure) {
      // A lagging node may reject a local read based on stale permissions.
      worker.unread(
          call,
          linearizable ? new Action.Read(name, null, 0) : new Action.ReadLocal(name, null, 0),
          failure);
      LockSupport.parkNanos(REFUSED_PAUSE_NANOS);
    }
  }

  /** The permissions of a secure cluster before any workload runs, by their keys. */
  public static Map<String, String> permissions() {
    return Map.of(
        KIND + "role/everything",
        "read /\nwrite /\nread cluster\nread watcher:*\nwrite watcher:*",
        KIND + "role/known",
        "read nothing/",
        KIND + "role/caller",
        "read %1$s/\nwrite %1$s/".formatted(KeySpace.KIND),
        KIND + "grant/everybody",
        "name " + SandboxCluster.callerName(Clients.EVERYBODY) + "\nrole everything",
        KIND + "grant/relays",
        "name spiffe://jepsen/relay/*\nrole relay\nrole everything",
        KIND + "grant/warden",
        "name " + SandboxCluster.callerName(WARDEN) + "\nrole admin");
  }

  /** Records the store's own history of the permissions and of what the callers wrote. */
  @Override
  public void conclude(Worker worker) {
    StoreHistory history = new StoreHistory(worker.clientOf(WARDEN));
    for (int caller = 0; caller < CALLERS; caller++) {
      history.add(GRANT + caller(caller), grant(caller(caller)), RightsWorkload::standing);
    }
    operations.forEach((process, done) -> {
      for (long number = 0; number <= done / OPERATIONS_OF_A_KEY; number++) {
        String name = name(caller(process), process, number);
        history.add(name, space.key(name), KeySpace::text);
      }
    });
    history.report(worker);
  }

  /** The number of a permission and whether it allows anything, from its body. */
  private static String standing(byte[] body) {
    return KeySpace.text(body)
        .lines()
        .skip(2)
        .findFirst()
        .orElseThrow()
        .substring("role ".length());
  }
}
