// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the thread that applies entries of a commit, even when it is not waiting yet.
 *
 * <p>The signal of Ratis 3.3.0 is lost unless the thread waits already. An entry that is
 * committed between the thread's last look at the log and its wait is applied only when the wait
 * times out, 100 ms later.
 */
public final class CommitSignal extends AwaitForSignal {
  private final Semaphore given = new Semaphore(0);

  CommitSignal(Object name) {
    super(name);
  }

  /** Replaces Ratis's signal at a node that has started. */
  public static void replaceAt(RaftServer.Division division) throws IOException {
    RatisInternals.get().setCommitSignal(division, new CommitSignal(division.getMemberId()));
  }

  @Override
  public void signal() {
    if (given.availablePermits() == 0) {
      given.release();
    }
  }

  @Override
  public void await() throws InterruptedException {
    given.acquire();
    given.drainPermits();
  }

  @Override
  public boolean await(long time, TimeUnit unit) throws InterruptedException {
    boolean signaled = given.tryAcquire(time, unit);
    // The thread looks at the whole log next, so one signal is enough for several commits.
    given.drainPermits();
    return signaled;
  }
}
