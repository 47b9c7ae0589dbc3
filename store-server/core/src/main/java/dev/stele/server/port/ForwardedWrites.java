// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Result;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * The writes that this node has forwarded to the leader, and expects in the log. Results are
 * deterministic, so the result of this node's own apply equals the leader's.
 *
 * <p>Each attempt has an id, which the leader stores beside the command. No client chooses any part
 * of it, and no other process or attempt has the same. Thread-safe.
 */
public final class ForwardedWrites {
  private final long process;
  private final AtomicLong attempts = new AtomicLong();
  private final AtomicLong answers = new AtomicLong();
  private final Map<UUID, Expected> expected = new ConcurrentHashMap<>();

  /**
   * @param process a random number, so that entries from before a restart match no new write
   */
  public ForwardedWrites(long process) {
    this.process = process;
  }

  /**
   * Starts to wait for one attempt of a write. The caller must close the result.
   *
   * @param isOwn tests the command without its caller. The clones of a running virtual machine
   *     issue the same ids, so the id alone is no proof
   */
  public Expected expect(Predicate<Command> isOwn) {
    Expected write = new Expected(new UUID(process, attempts.incrementAndGet()), isOwn);
    expected.put(write.id, write);
    return write;
  }

  public boolean isEmpty() {
    return expected.isEmpty();
  }

  public boolean expects(UUID id) {
    return expected.containsKey(id);
  }

  /** The command with {@code id} was applied, and its changes are visible to reads. */
  public void applied(UUID id, Command logged, Result result) {
    Expected write = expected.get(id);
    Command command = logged instanceof CallerCommand sent ? sent.command() : logged;
    // The leader proposes the command again, with the same id.
    boolean isRepeated = result instanceof Command.Deferred || !command.isFinal(result);
    if (write != null && !isRepeated && write.isOwn.test(command)) {
      write.result.complete(result);
    }
  }

  /** This node answers a write with its own result, because the leader has not responded yet. */
  public void countAnswer() {
    answers.incrementAndGet();
  }

  public long answers() {
    return answers.get();
  }

  /** One attempt of a write. */
  public final class Expected implements AutoCloseable {
    private final UUID id;
    private final Predicate<Command> isOwn;
    private final CompletableFuture<Result> result = new CompletableFuture<>();

    private Expected(UUID id, Predicate<Command> isOwn) {
      this.id = id;
      this.isOwn = isOwn;
    }

    public UUID id() {
      return id;
    }

    /**
     * Completes on the apply thread, which must not be blocked. It never completes if the leader
     * does not propose the write, or if this node receives it as part of a snapshot.
     */
    public CompletableFuture<Result> result() {
      return result;
    }

    @Override
    public void close() {
      expected.remove(id);
    }
  }
}
