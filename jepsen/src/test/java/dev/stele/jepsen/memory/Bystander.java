// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static org.awaitility.Awaitility.await;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** A caller with modest needs, which overload must not harm: small puts, leases and watches. */
final class Bystander implements AutoCloseable {
  private static final Duration TTL = Duration.ofSeconds(10);
  private static final int LEASES = 50;
  private static final int EVENT_BYTES = 120_000;
  private static final long PUT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** Not the thread of the load, which would add its own queueing to the latencies. */
  private final Clients clients = new Clients();

  private final List<Integer> ports;
  private final Map<String, Clients.Connection> connections = new HashMap<>();
  private final List<Call.Request> puts;
  private final Call.Request event;
  private final Call.Request renewal;
  private final Call.Request leasedPut;
  private final List<Call> watches = new ArrayList<>();
  private final StoreClient store;
  private final List<LeaseHandle> leases;
  private final List<Long> putNanos = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private final Thread thread = new Thread(this::run, "bystander");
  private volatile boolean stopping;
  private int retries;
  private int events;

  Bystander(Catalog catalog, List<Integer> ports, String endpoints) {
    this.ports = ports;
    String put = "etcdserverpb.KV/Put";
    puts =
        List.of(
            catalog.request("stele.v1.Facts/Put", "key: 'bytes/bystander' body: '~200'"),
            catalog.request(put, "key: 'bystander' value: '~200'"));
    event = catalog.request(put, "key: 'event' value: '~" + EVENT_BYTES + "'");
    renewal = catalog.request("etcdserverpb.Lease/LeaseKeepAlive", "ID: 777777");
    leasedPut = catalog.request(put, "key: 'bystander-lease' lease: 777777");
    for (int port : ports) {
      watches.add(
          send(
              port,
              catalog.request("etcdserverpb.Watch/Watch", "create_request { key: 'event' }")));
      watches.add(
          send(
              port,
              catalog.request(
                  "stele.v1.Watch/Watch",
                  "create { watch_id: 1 selector { prefix: 'stele-etcd/=event' } }")));
    }
    await().until(() -> watches.stream().allMatch(watch -> watch.receivedBytes.get() > 0));
    store = StoreClient.connect(endpoints);
    leases =
        IntStream.range(0, LEASES)
            .mapToObj(i -> store.leases().acquire("bystander/" + i, LeaseOptions.ttl(TTL)))
            .toList()
            .stream()
            .map(CompletableFuture::join)
            .toList();
    succeeds(
        0, catalog.request("etcdserverpb.Lease/LeaseGrant", "ID: 777777 TTL: " + TTL.toSeconds()));
    thread.start();
  }

  private Call send(int port, Call.Request request) {
    Endpoint.Listener listener = request.endpoint().listener();
    return connections
        .computeIfAbsent(
            port + " " + listener, any -> clients.connect(port, listener, false, Behavior.NORMAL))
        .send(request);
  }

  private void run() {
    long lastEvent = 0;
    Call lastEventCall = null;
    for (int turn = 0; !stopping; turn++) {
      long start = System.nanoTime();
      if (succeeds(turn, puts.get(turn % puts.size()))) {
        putNanos.add(System.nanoTime() - start);
      }
      if (lastEventCall == null || start - lastEvent > TimeUnit.SECONDS.toNanos(2)) {
        lastEvent = start;
        send(ports.get(turn % ports.size()), renewal);
        events += lastEventCall != null && lastEventCall.state().equals(Call.OK) ? 1 : 0;
        // It is large, so the node may refuse it.
        lastEventCall = send(ports.get(turn % ports.size()), event);
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    succeeds(0, leasedPut);
  }

  /** Retries a refusal, as the clients of both protocols do. */
  private boolean succeeds(int turn, Call.Request request) {
    long start = System.nanoTime();
    while (true) {
      Call call = send(ports.get(turn % ports.size()), request);
      String outcome = Catalog.outcome(call);
      long nanos = System.nanoTime() - start;
      if (outcome.equals(Call.OK) && nanos < PUT_TIMEOUT_NANOS) {
        return true;
      }
      if (!call.isRetryable() || nanos >= PUT_TIMEOUT_NANOS) {
        failures.add(
            "%s: %s after %s ms %s"
                .formatted(
                    request.endpoint(),
                    outcome,
                    nanos / 1_000_000,
                    outcome.equals(Call.OK) ? "" : call.detail()));
        return false;
      }
      retries++;
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  /** Stops, prints the latencies of the puts, and returns every harm that this caller suffered. */
  List<String> finish() throws InterruptedException {
    stopping = true;
    thread.join();
    Collections.sort(putNanos);
    System.out.printf(
        Locale.ROOT,
        "small puts: %s, retries %s, p50 %.1f ms, p99 %.1f ms, max %.1f ms; large events: %s%n",
        putNanos.size(),
        retries,
        millis(0.5),
        millis(0.99),
        millis(1),
        events);
    leases.stream()
        .filter(lease -> lease.state() == LeaseState.LOST)
        .findFirst()
        .ifPresent(lease -> failures.add("a lease was lost: " + lease));
    for (Call watch : watches) {
      BooleanSupplier hasAll = () -> watch.receivedBytes.get() >= (long) events * EVENT_BYTES;
      await()
          .atMost(Duration.ofSeconds(30))
          .alias("a healthy watch gets all events")
          .until(() -> watch.outcome.isDone() || hasAll.getAsBoolean());
      if (watch.outcome.isDone()) {
        failures.add("a healthy watch ended: " + watch.state() + " " + watch.detail());
      }
    }
    return failures;
  }

  private double millis(double quantile) {
    return putNanos.isEmpty()
        ? Double.NaN
        : putNanos.get((int) Math.ceil(quantile * putNanos.size()) - 1) / 1e6;
  }

  @Override
  public void close() {
    stopping = true;
    store.close();
    clients.close();
  }
}
