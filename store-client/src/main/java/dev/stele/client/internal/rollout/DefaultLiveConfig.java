// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.ApplicationCode.Outcome;
import dev.stele.client.internal.replica.StateApplier;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.client.replica.ReplicaView;
import dev.stele.client.replica.Verdict;
import dev.stele.client.rollout.LiveConfig;
import dev.stele.client.rollout.LiveConfigBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * A replica of one fact whose validator applies the settings, so readers of the replica see only
 * what the program has applied.
 */
public final class DefaultLiveConfig<T> implements LiveConfig<T> {
  private final FactKey<ConfigDocument> key;
  private final LiveConfigBuilder.Parser<? extends T> parser;
  private final LiveConfigBuilder.Change<? super T> change;
  private final Replica replica;
  private volatile @Nullable Taken<T> taken;
  private volatile @Nullable String logged;
  private volatile boolean dirty;

  /** Settings, and the document that they were made of. */
  private record Taken<T>(ConfigDocument document, T settings) {}

  private DefaultLiveConfig(Builder<T> draft, ReplicaBuilder replica) {
    this.key = draft.key;
    this.parser = draft.parser;
    this.change = draft.change;
    this.replica = replica.validator(new StateApplier(this::take, this::isDeleted)).start();
  }

  /** Returns a builder for a live configuration. */
  public static <T> LiveConfigBuilder<T> draft(
      StoreClient client,
      FactKey<ConfigDocument> key,
      LiveConfigBuilder.Parser<? extends T> parser) {
    return new Builder<>(client, key, parser);
  }

  /** The replica selects only the key. This decodes nothing, so it cannot throw. */
  private boolean isDeleted(ReplicaView view) {
    return view.size() == 0;
  }

  /** The replica validates one state at a time. */
  private Verdict take(ReplicaView view) {
    Outcome<Verdict> outcome = ApplicationCode.call(() -> take(view.get(key)));
    Verdict verdict = outcome.value();
    if (verdict != null) {
      logged = null;
      return verdict;
    }
    String reason = ApplicationCode.text(outcome.failure());
    // A refused version is offered again every minute.
    if (!reason.equals(logged)) {
      logged = reason;
      LoggerFactory.getLogger(DefaultLiveConfig.class)
          .atWarn()
          .setCause(outcome.failure())
          .addKeyValue("key", key)
          .addKeyValue("revision", view.revision())
          .log("the application refuses " + key + " and keeps its previous settings: " + reason);
    }
    return Verdict.refuse(reason);
  }

  private Verdict take(Optional<Fact<ConfigDocument>> fact) throws Exception {
    if (fact.isEmpty()) {
      return Verdict.refuse(key + " does not exist");
    }
    Taken<T> before = taken;
    ConfigDocument document = fact.get().body();
    if (before == null || dirty || !before.document().equals(document)) {
      T next = Objects.requireNonNull(parser.parse(document), "the parser returned null");
      apply(next, before);
      taken = new Taken<>(document, next);
    }
    return Verdict.accept();
  }

  private void apply(T next, @Nullable Taken<T> before) throws Exception {
    try {
      change.apply(next);
    } catch (Exception | Error e) {
      Throwable again =
          before == null ? null : ApplicationCode.run(() -> change.apply(before.settings()));
      if (again != null) {
        // The application may now have neither version, so the old one must be applied again too.
        dirty = true;
        throw new IllegalStateException(
            e + "; restoring the previous settings failed: " + again, e);
      }
      throw e;
    }
    dirty = false;
  }

  @Override
  public ReplicaStatus status() {
    return replica.status();
  }

  @Override
  public void awaitReady(Duration atMost) {
    replica.awaitReady(atMost);
  }

  @Override
  public T get() {
    if (taken == null) {
      // This waits if a start from the cache is about to choose its settings.
      Outcome<ReplicaView> unused = ApplicationCode.call(replica::view);
    }
    Taken<T> now = taken;
    if (now == null) {
      String why =
          refusal().or(() -> replica.status().trouble()).orElse("no response from the store yet");
      throw new UnavailableException(
          Reason.NO_QUORUM, "the settings of " + key + " are not loaded yet: " + why, null, null);
    }
    return now.settings();
  }

  @Override
  public Duration age() {
    return replica.view().age();
  }

  @Override
  public Optional<String> refusal() {
    return replica.status().refused().map(ReplicaStatus.Refused::reason);
  }

  @Override
  public void close() {
    replica.close();
  }

  private static final class Builder<T> implements LiveConfigBuilder<T> {
    private final FactKey<ConfigDocument> key;
    private final Parser<? extends T> parser;
    private final ReplicaBuilder replica;
    private Change<? super T> change = next -> {};

    Builder(StoreClient client, FactKey<ConfigDocument> key, Parser<? extends T> parser) {
      this.key = Objects.requireNonNull(key, "key");
      this.parser = Objects.requireNonNull(parser, "parser");
      this.replica = client.replica(Selector.key(key));
    }

    @Override
    public LiveConfigBuilder<T> named(String watcher) {
      replica.name(watcher);
      return this;
    }

    @Override
    public LiveConfigBuilder<T> cache(Path directory) {
      replica.cache(directory);
      return this;
    }

    @Override
    public LiveConfigBuilder<T> onChange(Change<? super T> application) {
      change = Objects.requireNonNull(application, "application");
      return this;
    }

    @Override
    public LiveConfig<T> start() {
      return new DefaultLiveConfig<>(this, replica);
    }
  }
}
