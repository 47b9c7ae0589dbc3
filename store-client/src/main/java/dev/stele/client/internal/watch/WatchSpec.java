// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import com.google.protobuf.ByteString;
import dev.stele.client.Selector;
import dev.stele.client.Watch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.WatchListener;
import dev.stele.client.internal.codec.Requests;
import dev.stele.client.internal.transport.Endpoints.HostPort;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.proto.v1.WatcherName;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a watch asks for.
 *
 * @param keyPrefixes narrow {@code kinds}; empty for whole kinds
 * @param restart whether it begins again with all facts if what it needs is compacted
 * @param stay whether a node without a leader will do
 * @param name of a named watcher; otherwise null
 * @param endpoint the only one that may be asked; null for any
 */
record WatchSpec(
    Selector selector,
    List<String> kinds,
    List<String> keyPrefixes,
    WatchSpec.Start start,
    boolean restart,
    boolean puts,
    boolean deletes,
    boolean previous,
    boolean latestOnly,
    Duration progress,
    boolean stay,
    @Nullable String name,
    @Nullable String endpoint) {
  /** The message that begins the watch. */
  CreateWatch create(long id, Start at, long incarnation) {
    CreateWatch.Builder create =
        CreateWatch.newBuilder()
            .setWatchId(id)
            .setSelector(selectorMessage())
            .setWithoutPuts(!puts)
            .setWithoutDeletes(!deletes)
            .setPrevious(previous)
            .setLatestOnly(latestOnly)
            .setProgressIntervalMillis(progress.toMillis())
            .setStayWithoutLeader(stay)
            .setSharedEvents(true);
    keyPrefixes.forEach(prefix -> create.addKeyPrefixes(ByteString.copyFromUtf8(prefix)));
    if (at instanceof Start.From from) {
      create.setFromRevision(from.revision());
    } else if (at == Start.Now.INSTANCE) {
      create.setNow(true);
    } else {
      create.setInitialState(true);
    }
    if (name != null) {
      create.setWatcher(WatcherName.newBuilder().setName(name).setIncarnation(incarnation));
    }
    return create.build();
  }

  private WatchSelector selectorMessage() {
    WatchSelector.Builder message = WatchSelector.newBuilder().addAllKinds(kinds);
    if (selector instanceof Selector.Range range) {
      message.setRange(Requests.range(range));
    } else if (selector instanceof Selector.Prefix prefix) {
      message.setPrefix(ByteString.copyFromUtf8(prefix.prefix()));
    }
    return message.build();
  }

  /** Where a watch begins. */
  sealed interface Start {
    /** With the changes of this revision. */
    record From(long revision) implements Start {}

    /** After what was acknowledged. */
    enum Now implements Start {
      INSTANCE
    }

    /** With all facts. */
    enum Initial implements Start {
      INSTANCE
    }
  }

  /** A watch that is being put together. */
  static final class DefaultWatchBuilder implements WatchBuilder {
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._/-]{1,120}");

    private final Watches watches;
    private final Selector selector;
    private List<String> kinds = List.of();
    private List<String> keyPrefixes = List.of();
    private Start start = Start.Now.INSTANCE;
    private boolean restart;
    private boolean puts = true;
    private boolean deletes = true;
    private boolean previous;
    private boolean latestOnly;
    private Duration progress = Watches.DEFAULT_PROGRESS;
    private boolean stay;
    private @Nullable String name;
    private @Nullable String endpoint;

    DefaultWatchBuilder(Watches watches, Selector selector) {
      this.watches = watches;
      this.selector = Objects.requireNonNull(selector, "selector");
    }

    @Override
    public WatchBuilder from(long revision) {
      if (revision < 1) {
        throw new IllegalArgumentException("from is " + revision + ", at least 1 is allowed");
      }
      start = new Start.From(revision);
      return this;
    }

    @Override
    public WatchBuilder fromNow() {
      start = Start.Now.INSTANCE;
      return this;
    }

    @Override
    public WatchBuilder fromInitialState() {
      start = Start.Initial.INSTANCE;
      return this;
    }

    @Override
    public WatchBuilder restartWhenCompacted() {
      restart = true;
      return this;
    }

    @Override
    public WatchBuilder kinds(String... only) {
      kinds = List.of(only);
      return this;
    }

    /** See {@link Watches#draft(List)}. */
    WatchBuilder keyPrefixes(List<String> prefixes) {
      kinds = prefixes.stream().map(it -> it.substring(0, it.indexOf('/'))).distinct().toList();
      keyPrefixes = List.copyOf(prefixes);
      return this;
    }

    @Override
    public WatchBuilder withPrevious() {
      previous = true;
      return this;
    }

    @Override
    public WatchBuilder putsOnly() {
      deletes = false;
      return checkSomethingIsLeft();
    }

    @Override
    public WatchBuilder deletesOnly() {
      puts = false;
      return checkSomethingIsLeft();
    }

    private WatchBuilder checkSomethingIsLeft() {
      if (!puts && !deletes) {
        throw new IllegalStateException("puts only and deletes only leave nothing");
      }
      return this;
    }

    @Override
    public WatchBuilder latestOnly() {
      latestOnly = true;
      return this;
    }

    static void checkProgress(Duration interval) {
      if (interval.compareTo(MIN_PROGRESS) < 0 || interval.compareTo(MAX_PROGRESS) > 0) {
        throw new IllegalArgumentException(
            "progress every "
                + interval
                + ", "
                + MIN_PROGRESS
                + " to "
                + MAX_PROGRESS
                + " allowed");
      }
    }

    @Override
    public WatchBuilder progressEvery(Duration interval) {
      checkProgress(interval);
      progress = interval;
      return this;
    }

    @Override
    public WatchBuilder stayWithoutLeader() {
      stay = true;
      return this;
    }

    static void checkName(String watcher) {
      if (!NAME.matcher(watcher).matches()) {
        throw new IllegalArgumentException(
            "name is '" + watcher + "', 1 to 120 letters, digits, '-', '_', '.', '/' are allowed");
      }
    }

    @Override
    public WatchBuilder named(String watcher) {
      checkName(watcher);
      name = watcher;
      return this;
    }

    @Override
    public WatchBuilder at(String address) {
      endpoint = HostPort.endpoint(address);
      return this;
    }

    @Override
    public Watch start(WatchListener listener) {
      Objects.requireNonNull(listener, "listener");
      return watches.start(
          new WatchSpec(
              selector,
              kinds,
              keyPrefixes,
              start,
              restart,
              puts,
              deletes,
              previous,
              latestOnly,
              progress,
              stay,
              name,
              endpoint),
          listener);
    }
  }
}
