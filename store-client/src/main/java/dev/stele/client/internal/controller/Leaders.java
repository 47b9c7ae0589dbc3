// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import com.google.protobuf.ByteString;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.LeaderInfo;
import dev.stele.client.controller.LeaderWatch;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.replica.Informers;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.proto.v1.LeaseHolding;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Finds leaders. An address is the metadata of the lease, so it begins and ends with the term. */
public final class Leaders {
  private static final int MAX_ADDRESS_BYTES = 1024;

  private Leaders() {}

  /** See {@link StoreClient#leader}. */
  public static CompletableFuture<Optional<LeaderInfo>> read(StoreClient client, String lease) {
    return client.facts().get(key(lease)).thenApply(found -> found.fact().map(Leaders::info));
  }

  /** See {@link StoreClient#watchLeader}. */
  public static LeaderWatch watch(
      Informers informers, String lease, Consumer<? super Optional<LeaderInfo>> listener) {
    Objects.requireNonNull(listener, "listener");
    FactKey<LeaseHolding> key = key(lease);
    Informer informer = informers.ofKey(key);
    informer.listen(changes ->
        listener.accept(
            changes.stream()
                .findAny()
                .flatMap(change -> change.after(key.kind()))
                .map(Leaders::info)));
    return new Follower(key, informer);
  }

  /** The lease metadata that publishes an address. */
  static byte[] metadata(String address) {
    byte[] bytes = Names.text("address", address).getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > MAX_ADDRESS_BYTES) {
      throw new IllegalArgumentException(
          "address must have 1 to " + MAX_ADDRESS_BYTES + " bytes, but has " + bytes.length);
    }
    return bytes;
  }

  private static FactKey<LeaseHolding> key(String lease) {
    return FactKey.of(ShardRoster.LEASE, Names.name("the lease name", lease));
  }

  private static LeaderInfo info(Fact<LeaseHolding> lease) {
    return new LeaderInfo(
        lease.body().getHolder(),
        lease.modRevision(),
        Optional.of(lease.body().getMetadata())
            .filter(bytes -> !bytes.isEmpty() && bytes.isValidUtf8())
            .map(ByteString::toStringUtf8));
  }

  private record Follower(FactKey<LeaseHolding> key, Informer informer) implements LeaderWatch {
    @Override
    public Optional<LeaderInfo> leader() {
      return informer.view().get(key).map(Leaders::info);
    }

    @Override
    public ReplicaStatus status() {
      return informer.status();
    }

    @Override
    public void close() {
      informer.close();
    }
  }
}
