// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.Fact;
import dev.stele.client.FactFilter;
import dev.stele.client.FactKey;
import dev.stele.client.Selector;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Index;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.replica.Replicas.DefaultReplicaBuilder;
import dev.stele.client.internal.replica.SharedReplicas.ReplicaKey;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.watch.ExistingKeys;
import dev.stele.client.kind.FactKind;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.client.replica.ReplicaView;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * All informers of a client. They are replicas that contact the store without delay and know which
 * revisions this client has seen. Thread-safe.
 */
public final class Informers implements AutoCloseable {
  private final Replicas replicas;
  private final EpochTracker client;
  final ExistingKeys existing;
  private final SharedReplicas shared = new SharedReplicas();
  private final Set<DefaultInformer> open = ConcurrentHashMap.newKeySet();

  /**
   * Creates the informers of one client.
   *
   * @param client tracks the cluster and epoch of the client's own requests
   */
  public Informers(EpochTracker client, Replicas replicas, ExistingKeys existing) {
    this.existing = existing;
    this.replicas = replicas;
    this.client = client;
  }

  /** Returns a builder for an informer. */
  public InformerBuilder draft() {
    return new DefaultInformerBuilder(this, null);
  }

  /**
   * Returns a builder for an informer of another part of the client. It shares no replica, so its
   * first state includes every write that was acknowledged before.
   */
  public InformerBuilder observedBy(Observer observer) {
    return new DefaultInformerBuilder(this, observer);
  }

  /** Learns what an informer's listeners do not. Its methods run on the {@link #executor}. */
  public interface Observer {
    /**
     * The informer does not follow the store, and will try again.
     *
     * @param isRefusal whether the store rejected it; otherwise the store is unavailable
     */
    void onTrouble(Throwable cause, boolean isRefusal);

    /** No further state can arrive. */
    void onClientClosed();
  }

  /** The status without undecided facts, which do not keep an informer from following the store. */
  public static ReplicaStatus syncStatus(Informer informer) {
    return informer instanceof DefaultInformer own ? own.status(false) : informer.status();
  }

  /** Like {@code atLeast}, for a revision that is known to change no selected fact. */
  public static CompletableFuture<InformerView> atLeastUnselected(
      Informer informer, long revision) {
    CompletableFuture<InformerView> reached = informer.atLeast(revision);
    if (!reached.isDone() && informer instanceof DefaultInformer own) {
      own.requestProgress();
    }
    return reached;
  }

  /**
   * Completes with the first state. Unlike {@code atLeast(0)}, it outlasts a rejected filter, which
   * a new schema or an upgrade of the nodes can make valid.
   */
  public static CompletableFuture<InformerView> loaded(Informer informer) {
    return informer
        .atLeast(0)
        .exceptionallyCompose(failure -> {
          if (!(ApplicationCode.unwrap(failure) instanceof InvalidRequestException)) {
            return ClientFuture.failed(failure);
          }
          CompletableFuture<InformerView> first = new ClientFuture<>();
          Informer.Subscription listener = informer.listen(_ -> first.complete(informer.view()));
          return first.whenComplete((_, _) -> listener.close());
        });
  }

  /** Where listeners run. */
  public Executor executor() {
    return replicas.executor();
  }

  /** Makes an informer leave a silent node as fast as a request does. */
  public static void awaitedUntilClosed(Informer informer) {
    ((DefaultInformer) informer).awaitedUntilClosed();
  }

  /**
   * Starts an informer of one key, which needs no permission for the keys that begin with it. It
   * leaves a silent node as fast as a request does.
   */
  public Informer ofKey(FactKey<?> key) {
    DefaultInformerBuilder builder = new DefaultInformerBuilder(this, null);
    // No prefix has a NUL, so this shares no replica with an informer of a prefix.
    builder.selected.put(key.text() + '\0', key.kind());
    builder.filters.put(key.text() + '\0', FactFilter.all());
    DefaultInformer informer = builder.start(new Selection(Selector.key(key)));
    informer.awaitedUntilClosed();
    return informer;
  }

  /**
   * Makes a listener also receive each version of a fact that came and went between its calls, as
   * the {@code before} of a change. If some are unknown, {@code onGap} runs.
   */
  public static void includeSkipped(Informer.Subscription listener, Runnable onGap) {
    ((DefaultInformer.Listening) listener).includeSkipped(onGap);
  }

  /** A listener that changes no body, and so receives the cached arrays instead of copies. */
  public interface ReadOnlyListener extends Consumer<List<Change>> {}

  /** The facts of a view without copies, for a caller that changes no body. */
  public static Iterable<Fact<byte[]>> readOnly(ReplicaView view) {
    if (view instanceof DefaultReplicaView own) {
      return own.facts();
    }
    return view instanceof DefaultInformerView own ? own.facts() : view;
  }

  void closed(DefaultInformer informer) {
    open.remove(informer);
  }

  /** Ends the waits of all informers, before their replicas close. Their data stays readable. */
  @Override
  public void close() {
    open.forEach(DefaultInformer::clientClosed);
  }

  /** Builds an informer. */
  private static final class DefaultInformerBuilder implements InformerBuilder {
    private final Informers informers;
    private final @Nullable Observer observer;
    private final Map<String, FactKind<?>> selected = new LinkedHashMap<>();
    private final Map<String, FactFilter> filters = new HashMap<>();
    private final List<Index<?>> indexes = new ArrayList<>();
    private @Nullable Path directory;
    private long maxBytes;

    DefaultInformerBuilder(Informers informers, @Nullable Observer observer) {
      this.observer = observer;
      this.informers = informers;
    }

    @Override
    public InformerBuilder select(FactKind<?> kind, String namePrefix, FactFilter filter) {
      Objects.requireNonNull(filter, "filter");
      if (selected.size() == MAX_SELECTIONS) {
        throw new IllegalStateException(
            "an informer can have at most " + MAX_SELECTIONS + " selections");
      }
      String prefix = Names.prefix(kind.name(), namePrefix);
      filters.forEach((other, its) -> {
        if ((other.startsWith(prefix) || prefix.startsWith(other)) && !its.equals(filter)) {
          throw new IllegalArgumentException(
              ("the selections " + other + " (" + its + ") and " + prefix + " (" + filter + ")")
                  + " overlap, so they need the same filter: use it for both, or use two informers");
        }
      });
      long filtered = filters.values().stream().filter(other -> !other.isAll()).count();
      if (!filter.isAll() && !filters.containsKey(prefix) && filtered == MAX_FILTERS) {
        throw new IllegalStateException(
            "an informer can have at most " + MAX_FILTERS + " selections with a filter");
      }
      selected.put(prefix, kind);
      filters.put(prefix, filter);
      return this;
    }

    @Override
    public InformerBuilder index(Index<?> index) {
      indexes.add(Objects.requireNonNull(index, "index"));
      return this;
    }

    @Override
    public InformerBuilder cache(Path cacheDirectory) {
      directory = Objects.requireNonNull(cacheDirectory, "cacheDirectory");
      return this;
    }

    @Override
    public InformerBuilder maxBytes(long bytes) {
      DefaultReplicaBuilder.checkMaxBytes(bytes);
      maxBytes = bytes;
      return this;
    }

    @Override
    public Informer start() {
      if (selected.isEmpty()) {
        throw new IllegalStateException("nothing is selected: call select first");
      }
      return start(Selection.of(filters));
    }

    private DefaultInformer start(Selection selection) {
      informers.replicas.checkOpen();
      ReplicaKey key =
          new ReplicaKey(
              Map.copyOf(filters),
              maxBytes,
              Optional.ofNullable(directory),
              Optional.ofNullable(observer));
      DefaultInformer informer =
          new DefaultInformer(
              informers,
              informers.replicas.time(),
              new ViewIndexer(selected.values(), indexes),
              receiver -> informers.shared.attach(key, () -> replica(selection), receiver),
              informers.client,
              observer);
      informers.open.add(informer);
      informer.begin();
      return informer;
    }

    private DefaultReplicaBuilder replica(Selection selection) {
      DefaultReplicaBuilder replica = new DefaultReplicaBuilder(informers.replicas, selection);
      if (directory != null) {
        replica.cache(directory);
      }
      if (maxBytes > 0) {
        replica.maxBytes(maxBytes);
      }
      return replica;
    }
  }
}
