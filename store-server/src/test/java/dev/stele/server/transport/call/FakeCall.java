// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.v1.FactsGrpc;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.Metadata;
import io.grpc.Status;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;

/** A put without a socket. It records what the transport would send. */
final class FakeCall extends InboundCall implements AutoCloseable {
  static final long NOW = 7;

  final List<ResponseBytes> messages = new ArrayList<>();
  final List<Status.Code> closed = new ArrayList<>();
  final ConnectionLimiter limiter;
  boolean ready = true;
  int requested;
  long remainingNanos = NO_DEADLINE;

  private final ScheduledExecutorService timer;

  private FakeCall(Rpc rpc, ConnectionLimiter limiter, ScheduledExecutorService timer) {
    super(
        rpc,
        new Metadata(),
        new Connection(new Origin("n1/1"), new EmbeddedChannel(), limiter),
        new CallTimes(new SimpleMeterRegistry()),
        () -> NOW);
    this.limiter = limiter;
    this.timer = timer;
  }

  static FakeCall of(Rpc.Option... options) {
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    MemoryBudget budget = new MemoryBudget(HeapShares.ofThisProcess(), () -> NOW);
    return new FakeCall(
        Rpc.of(
            FactsGrpc.getPutMethod(),
            Role.BY_REQUEST,
            Access.WRITE,
            call -> request -> {},
            List.of(options)),
        new ConnectionLimiter("n1", 10, budget, NodeTls.OFF, timer, new SimpleMeterRegistry()),
        timer);
  }

  @Override
  public void close() {
    timer.shutdownNow();
    limiter.close();
  }

  @Override
  public long remainingNanos() {
    return remainingNanos;
  }

  @Override
  public Account memory() {
    return Account.UNTRACKED;
  }

  @Override
  public boolean admit(Purpose purpose) {
    return true;
  }

  @Override
  public void request(int count) {
    requested += count;
  }

  @Override
  public HeldRequest takeRequest() {
    return HeldRequest.NONE;
  }

  @Override
  public boolean isReady() {
    return ready;
  }

  @Override
  public void send(ResponseBytes response) {
    messages.add(response);
  }

  @Override
  public long responseCost(long bytes) {
    return bytes;
  }

  @Override
  public int wholeResponseMaxBytes() {
    return 0;
  }

  @Override
  public void expireAt(long nanos) {}

  @Override
  public void expireNever() {}

  @Override
  protected void resume(Runnable step) {
    step.run();
  }

  @Override
  protected void finish(Status status, Metadata trailers) {
    closed.add(status.getCode());
  }
}
