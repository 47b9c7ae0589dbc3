// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.shapes.Shape.Neighbors;
import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import dev.stele.bench.system.Channels;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Endpoints;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The operations of {@code stele bench shapes} on small versions of its stores, judged by the rows
 * that they read and the memory that they reserve.
 */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class ShapeCostsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int CALLS = 4;

  /** Rows that any call may read, for permissions, policies and leases. */
  private static final int OVERHEAD_ROWS = 40;

  private static final List<Client> CLIENTS = List.of(Client.ETCD, Client.GRPC);
  private static final List<Channels> CHANNELS = new ArrayList<>();
  private static final List<Protocol> PROTOCOLS = new ArrayList<>();
  private static LocalCluster cluster;
  private static Setup setup;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(1, Map.of("etcd.listen", LocalCluster.FREE_PORT));
    setup = new Setup(new LoadRunner(), TIMEOUT);
    for (Client client : CLIENTS) {
      Channels channels = new Channels(endpoints(client), 1);
      CHANNELS.add(channels);
      PROTOCOLS.add(Protocol.of(client, channels, TIMEOUT));
    }
  }

  @AfterAll
  static void stop() {
    CHANNELS.forEach(Channels::close);
    setup.runner().close();
    cluster.close();
  }

  private static Endpoints endpoints(Client client) {
    return new Endpoints(
        client == Client.ETCD ? cluster.etcdEndpoints() : cluster.endpoints(), Optional.empty());
  }

  @ParameterizedTest
  @EnumSource(names = {"SMALL", "DELETED", "HISTORY", "MILLION", "LEASES"})
  void anOperationReadsOnlyWhatItReturnsOrChanges(Store store) throws Exception {
    Dataset data = new Dataset(store, store == Store.DELETED || store == Store.HISTORY ? 20 : 100);
    data.fill(setup, PROTOCOLS);
    assertThat(data.hasCompacted()).isEqualTo(store == Store.DELETED);
    writeToRocksDb();
    for (Operation operation : Operation.crossed()) {
      for (Client client : CLIENTS.stream().filter(operation::existsFor).toList()) {
        long allowed = OVERHEAD_ROWS + allowedRows(operation, client, data);
        // The first scan of a range may read all of it, and the counter also sees the node reclaim
        // deleted keys.
        await()
            .pollDelay(Duration.ZERO)
            .pollInSameThread()
            .atMost(TIMEOUT)
            .untilAsserted(() ->
                assertThat(rowsPerCall(operation, client, data))
                    .as("rows of %s in %s through %s", operation, store, client)
                    .isLessThanOrEqualTo(allowed));
      }
    }
  }

  /** Rows that are still in memory would not be counted. A large write pushes them out. */
  private static void writeToRocksDb() throws IOException, InterruptedException {
    ByteString large = ByteString.copyFrom(new byte[1_400_000]);
    setup.one(() -> PROTOCOLS.get(0).put(List.of("large"), key -> large, Protocol.Lease.NONE));
    await().atMost(TIMEOUT).until(() -> metric("stele_store_unsettled_bytes") < large.size());
  }

  private static long allowedRows(Operation operation, Client client, Dataset data) {
    return switch (operation) {
      case GET, SMALL_RANGE, PAST_REVISION, TXN, LOCK, GRANT, KEEP_ALIVE, NEW_WATCH -> 0;
      case COUNT -> Dataset.SPAN;
      // etcd's response has the count of the whole range.
      case LIMIT -> client == Client.ETCD ? Dataset.SPAN : 0;
      case KEYS_ONLY -> 2 * 100;
      case RANGE_DELETE -> 4 * 10;
      case REVOKE -> 4 * 100;
      case RESUMED_WATCH -> data.backlog() * 11L / 10;
      case PAGED_LIST -> 4 * 10_000;
    };
  }

  @ParameterizedTest
  @EnumSource(names = {"OLD_STREAMS", "SLOW_READERS"})
  void neighborsReserveLittleAndNoCallFailsBesideThem(Neighbors neighbors) throws Exception {
    Dataset data = new Dataset(Store.SMALL, 1);
    data.fill(setup, PROTOCOLS);
    long before = reservedBytes();
    // An idle stream needs a few KiB. Ten slow readers may each hold the event, and part of the
    // next.
    long allowed = neighbors == Neighbors.OLD_STREAMS ? 100 * (16 << 10) : 10 * (2 << 20);
    try (Neighborhood neighborhood = new Neighborhood()) {
      neighborhood.start(neighbors, endpoints(Client.ETCD), setup, 10);
      for (Operation operation : Operation.crossed()) {
        for (Client client : CLIENTS.stream().filter(operation::existsFor).toList()) {
          rowsPerCall(operation, client, data);
        }
      }
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() -> assertThat(reservedBytes() - before).isLessThan(allowed));
      assertThat(neighborhood.errors()).isEmpty();
    }
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(reservedBytes() - before).isLessThan(256 << 10));
  }

  @Test
  void aPagedListReadsEachObjectAFewTimes() throws Exception {
    Dataset data = new Dataset(Store.SMALL, 1);
    for (Client client : CLIENTS) {
      assertThat(rowsPerCall(Operation.PAGED_LIST, client, data))
          .as("rows through %s", client)
          .isBetween(5_000L, allowedRows(Operation.PAGED_LIST, client, data));
    }
  }

  /** Fails unless every call succeeds, with the right response. */
  private static long rowsPerCall(Operation operation, Client client, Dataset data)
      throws IOException, InterruptedException {
    int count = operation == Operation.PAGED_LIST ? 1 : CALLS;
    Calls calls = new Calls(operation, count, count, data, PROTOCOLS.get(CLIENTS.indexOf(client)));
    calls.prepare(setup);
    if (operation == Operation.PAGED_LIST) {
      writeToRocksDb();
    }
    Map<String, Long> errors = new ConcurrentHashMap<>();
    long before = metric("stele_store_rows_read_total");
    long succeeded = calls.run(setup.runner(), TIMEOUT, errors);
    long rows = metric("stele_store_rows_read_total") - before;
    assertThat(errors).as("failures of %s through %s", operation, client).isEmpty();
    assertThat(succeeded).isEqualTo(count);
    calls.cleanUp(setup);
    return rows / count;
  }

  private static long reservedBytes() throws IOException {
    return metric("stele_memory_used_bytes", "pool=\"clients\"");
  }

  /** The sum of the series whose lines contain all of the texts. */
  private static long metric(String... texts) throws IOException {
    try (InputStream page =
        URI.create("http://" + cluster.node(0).httpAddress() + "/metrics").toURL().openStream()) {
      List<String> lines =
          new String(page.readAllBytes(), StandardCharsets.UTF_8)
              .lines()
              .filter(line -> !line.startsWith("#") && Stream.of(texts).allMatch(line::contains))
              .toList();
      assertThat(lines).as(texts[0]).isNotEmpty();
      return (long)
          lines.stream()
              .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
              .sum();
    }
  }
}
