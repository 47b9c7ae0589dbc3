// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import com.google.protobuf.ByteString;
import dev.stele.bench.system.Channels;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Streams;
import io.grpc.CallOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The calls that shapes are made of. Both protocols work on the same data: etcd's keys. Every call
 * ends within a timeout. Thread-safe and non-blocking.
 */
interface Protocol {
  /** How long a lock may be waited for. Up to 63 callers are ahead, each with calls of its own. */
  Duration LOCK_WAIT = Duration.ofSeconds(30);

  /** What a range read returns. */
  enum Content {
    VALUES,
    KEYS,
    COUNT
  }

  record Entry(String key, ByteString value, long revision) {}

  /**
   * @param count of all keys in the range; only etcd's protocol has it
   * @param next reads the following page; null after the last
   */
  record Page(List<Entry> entries, long count, @Nullable Supplier<CompletableFuture<Page>> next) {}

  /** A lease: etcd's has only an id, and Stele's a name and a fencing token. */
  record Lease(String name, long id) {
    static final Lease NONE = new Lease("", 0);
  }

  /** Reads one key, linearizably if the revision is 0. */
  CompletableFuture<List<Entry>> get(String key, long revision);

  /** Reads from a key to before another, linearizably if the revision is 0. */
  CompletableFuture<Page> range(String from, String to, int limit, long revision, Content content);

  /** Puts up to 128 keys in one transaction, and returns its revision. */
  CompletableFuture<Long> put(List<String> keys, Function<String, ByteString> value, Lease lease);

  /** Overwrites a key if it exists, and returns its previous value. */
  CompletableFuture<ByteString> swap(String key, ByteString value);

  /** Returns the number of deleted keys. */
  CompletableFuture<Long> delete(String from, String to);

  CompletableFuture<?> compact(long revision);

  CompletableFuture<Lease> grant(String name, Duration ttl);

  CompletableFuture<?> renew(Lease lease);

  CompletableFuture<?> revoke(Lease lease);

  /** Waits for a lock and releases it, and passes its fencing token on in between. */
  CompletableFuture<?> lock(String name, Lease owner, Consumer<Long> holding);

  /**
   * Creates a watch and cancels it.
   *
   * @param fromRevision 0 to cancel it once it is created; otherwise it lasts until the first event
   * @param eventRevision the revision that this event must have
   */
  CompletableFuture<?> watch(String key, long fromRevision, long eventRevision);

  static Protocol of(Client client, Channels channels, Duration timeout) {
    return client == Client.ETCD
        ? new EtcdProtocol(channels, timeout)
        : new NativeProtocol(channels, timeout);
  }

  static CallOptions deadline(Duration timeout) {
    return CallOptions.DEFAULT.withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Sends a request on a stream, and waits until the stream's receiver completes the id. */
  static <Q> CompletableFuture<Void> ask(
      Streams<Q, ?> streams, long id, Q request, Duration timeout) {
    CompletableFuture<Void> response =
        streams.expect(id).orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
    streams.send(id, request);
    return response.whenComplete((done, failure) -> streams.complete(id, null));
  }

  /** Fails the operation if a response is wrong. */
  static void verify(boolean correct, String expected) {
    if (!correct) {
      throw new IllegalStateException("wrong response: expected " + expected);
    }
  }
}
