// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Found;
import io.etcd.jetcd.api.Event;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.WatcherType;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.HostProvider;
import org.jspecify.annotations.Nullable;

/** ZooKeeper's own asynchronous client. Calls use the sessions in turn, one for each connection. */
final class ZooKeeperDriver implements Driver {
  private final List<Session> sessions;
  private final AtomicInteger turn = new AtomicInteger();

  ZooKeeperDriver(List<InetSocketAddress> servers, int connections, int leader) {
    this.sessions =
        Stream.generate(() -> new Session(new LeaderFirst(servers, leader)))
            .limit(connections)
            .toList();
  }

  private ZooKeeper next() {
    return sessions.get(Math.floorMod(turn.getAndIncrement(), sessions.size())).zooKeeper();
  }

  private static String path(String key) {
    return "/" + key;
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    CompletableFuture<Long> put = new CompletableFuture<>();
    set(next(), path(key), value, put);
    return put;
  }

  private static void set(
      ZooKeeper zooKeeper, String path, byte[] value, CompletableFuture<Long> put) {
    zooKeeper.setData(
        path,
        value,
        -1,
        (code, unused, context, stat) -> {
          if (code == Code.NONODE.intValue()) {
            create(zooKeeper, path, value, put);
          } else {
            endPut(put, code, path);
          }
        },
        null);
  }

  /** Creates a node and its parents; if it exists by now, sets its value. */
  private static void create(
      ZooKeeper zooKeeper, String path, byte[] value, CompletableFuture<Long> put) {
    zooKeeper.create(
        path,
        value,
        Ids.OPEN_ACL_UNSAFE,
        CreateMode.PERSISTENT,
        (code, unused, context, name) -> {
          if (code == Code.NONODE.intValue()) {
            String above = path.substring(0, path.lastIndexOf('/'));
            createEmpty(zooKeeper, above, put, () -> create(zooKeeper, path, value, put));
          } else if (code == Code.NODEEXISTS.intValue()) {
            set(zooKeeper, path, value, put);
          } else {
            endPut(put, code, path);
          }
        },
        null);
  }

  private static void createEmpty(
      ZooKeeper zooKeeper, String path, CompletableFuture<Long> put, Runnable then) {
    zooKeeper.create(
        path,
        new byte[0],
        Ids.OPEN_ACL_UNSAFE,
        CreateMode.PERSISTENT,
        (code, unused, context, name) -> {
          if (code == Code.OK.intValue() || code == Code.NODEEXISTS.intValue()) {
            then.run();
          } else if (code == Code.NONODE.intValue()) {
            String above = path.substring(0, path.lastIndexOf('/'));
            createEmpty(zooKeeper, above, put, () -> createEmpty(zooKeeper, path, put, then));
          } else {
            endPut(put, code, path);
          }
        },
        null);
  }

  /** ZooKeeper counts the versions of each node, and has no revision of the whole store. */
  private static void endPut(CompletableFuture<Long> put, int code, String path) {
    if (code == Code.OK.intValue()) {
      put.complete(0L);
    } else {
      put.completeExceptionally(KeeperException.create(Code.get(code), path));
    }
  }

  private static void end(CompletableFuture<Void> future, int code, String path) {
    if (code == Code.OK.intValue()) {
      future.complete(null);
    } else {
      future.completeExceptionally(KeeperException.create(Code.get(code), path));
    }
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    CompletableFuture<Found> got = new CompletableFuture<>();
    ZooKeeper zooKeeper = next();
    String path = path(key);
    if (linearizable) {
      // A session's requests are answered in order, so the read need not wait for the sync.
      VoidCallback synced =
          (code, unused, context) -> {
            if (code != Code.OK.intValue()) {
              got.completeExceptionally(KeeperException.create(Code.get(code), path));
            }
          };
      zooKeeper.sync(path, synced, null);
    }
    zooKeeper.getData(
        path,
        false,
        (code, unused, context, value, stat) -> {
          if (code == Code.OK.intValue()) {
            got.complete(new Found(0, ByteBuffer.wrap(value)));
          } else {
            got.completeExceptionally(KeeperException.create(Code.get(code), path));
          }
        },
        null);
    return got;
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    List<Op> steps =
        List.of(
            Op.check(path(guard), -1),
            Op.setData(path(first), value, -1),
            Op.setData(path(second), value, -1));
    next().multi(steps, (code, path, context, results) -> judge(done, code, results), null);
    return done;
  }

  private static void judge(
      CompletableFuture<Void> done, int code, @Nullable List<OpResult> results) {
    if (code == Code.NONODE.intValue()
        && results != null
        && results.get(0) instanceof OpResult.ErrorResult guard
        && guard.getErr() == code) {
      done.completeExceptionally(new NoSuchElementException("the guard does not exist"));
    } else {
      end(done, code, "(a transaction)");
    }
  }

  @Override
  public AutoCloseable watch(String prefix, Consumer<byte[]> changes) {
    ZooKeeper zooKeeper = next();
    String above = path(prefix.substring(0, prefix.length() - 1));
    Watcher watcher =
        event -> {
          String path = event.getPath();
          if (path != null && path.length() > above.length()) {
            switch (event.getType()) {
              case NodeCreated, NodeDataChanged -> read(zooKeeper, path, changes);
              default -> {
                // No value was written.
              }
            }
          }
        };
    CompletableFuture<Void> added = new CompletableFuture<>();
    VoidCallback inForce = (code, path, context) -> end(added, code, above);
    zooKeeper.addWatch(above, watcher, AddWatchMode.PERSISTENT_RECURSIVE, inForce, null);
    added.join();
    return () ->
        zooKeeper.removeWatches(
            above, watcher, WatcherType.Any, true, (code, path, context) -> {}, null);
  }

  private static void read(ZooKeeper zooKeeper, String path, Consumer<byte[]> changes) {
    zooKeeper.getData(
        path,
        false,
        (code, unused, context, value, stat) -> {
          if (code == Code.OK.intValue()) {
            changes.accept(value);
          }
        },
        null);
  }

  @Override
  public void close() {
    sessions.parallelStream().forEach(Session::close);
  }

  /** A connection: a session of the library, and a new one after it has expired. Thread-safe. */
  static final class Session implements Watcher, AutoCloseable {
    private static final int TIMEOUT_MILLIS = 20_000;
    private static final long CLOSE_MILLIS = 3_000;

    /** The library requires an address, although the provider has them. */
    private static final String UNUSED = "127.0.0.1:1";

    private final LeaderFirst servers;
    private volatile ZooKeeper zooKeeper;
    private volatile boolean closed;

    Session(LeaderFirst servers) {
      this.servers = servers;
      this.zooKeeper = open();
    }

    private ZooKeeper open() {
      try {
        return new ZooKeeper(UNUSED, TIMEOUT_MILLIS, this, false, servers);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    ZooKeeper zooKeeper() {
      return zooKeeper;
    }

    @Override
    public void process(WatchedEvent event) {
      if (event.getState() == Event.KeeperState.Expired && !closed) {
        zooKeeper = open();
      }
    }

    /** Ends it, without waiting long for servers that don't answer. */
    @Override
    public void close() {
      closed = true;
      Thread closing = new Thread(this::closeNow, "close-zookeeper");
      closing.setDaemon(true);
      closing.start();
      try {
        closing.join(CLOSE_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void closeNow() {
      try {
        zooKeeper.close();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * The servers in turn, the leader first, where writes and syncs are fastest. The library's own
   * provider begins with a random one. Thread-safe.
   */
  static final class LeaderFirst implements HostProvider {
    private final List<InetSocketAddress> servers;
    private int turn;
    private int connected = -1;

    LeaderFirst(List<InetSocketAddress> servers, int leader) {
      List<InetSocketAddress> ordered = new ArrayList<>(servers);
      Collections.rotate(ordered, -leader);
      this.servers = List.copyOf(ordered);
    }

    @Override
    public int size() {
      return servers.size();
    }

    @Override
    public InetSocketAddress next(long spinDelay) {
      int index;
      boolean wholeRound;
      synchronized (this) {
        index = turn++ % servers.size();
        // Like the library's own provider: pause after each round that fails to connect.
        wholeRound = index == connected && spinDelay > 0;
        if (connected < 0) {
          connected = 0;
        }
      }
      if (wholeRound) {
        try {
          TimeUnit.MILLISECONDS.sleep(spinDelay);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
      return servers.get(index);
    }

    @Override
    public synchronized void onConnected() {
      connected = Math.floorMod(turn - 1, servers.size());
    }

    @Override
    public boolean updateServerList(
        Collection<InetSocketAddress> addresses, InetSocketAddress current) {
      return false;
    }
  }
}
