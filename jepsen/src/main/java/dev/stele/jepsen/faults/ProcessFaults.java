// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.faults;

import dev.stele.jepsen.faults.DiskFaults.SyncFault;
import dev.stele.jepsen.faults.Fault.FaultContext;
import dev.stele.jepsen.faults.Fault.NewTerm;
import dev.stele.jepsen.faults.NetworkFaults.SlowLink;
import dev.stele.jepsen.sandbox.Preload.WallClocks;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/** Faults of processes and their clocks. */
final class ProcessFaults {
  private ProcessFaults() {}

  /** {@code kill -9}, of the leader or of all nodes. */
  static final class Kill implements Fault {
    private final boolean all;

    Kill(boolean all) {
      this.all = all;
    }

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      long term = context.leaders().term();
      List<ServerNode> victims = all ? context.cluster().nodes() : List.of(context.leader());
      for (ServerNode victim : victims) {
        victim.kill();
      }
      String names = victims.stream().map(ServerNode::id).collect(Collectors.joining(", "));
      return new Injection() {
        @Override
        public String says() {
          return "killed " + names;
        }

        @Override
        public Evidence evidence() {
          boolean gone = victims.stream().noneMatch(ServerNode::isAlive);
          if (all) {
            return new Evidence(gone, gone ? "all processes are gone" : "a process is still there");
          }
          return NewTerm.since(
              term, context.leaders(), gone ? "its process is gone" : "it is still there");
        }

        @Override
        public void heal() throws IOException {
          for (ServerNode victim : victims) {
            victim.start();
          }
        }
      };
    }
  }

  /** The leader is paused, and later resumed. */
  static final class Pause implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      long term = context.leaders().term();
      ServerNode leader = context.leader();
      leader.signal("STOP");
      return new Injection() {
        @Override
        public String says() {
          return "paused " + leader + ", the leader";
        }

        @Override
        public Evidence evidence() throws IOException {
          return leader.isStopped()
              ? NewTerm.since(term, context.leaders(), "its process is stopped")
              : new Evidence(false, "its process is still running");
        }

        @Override
        public void heal() throws IOException {
          leader.signal("CONT");
        }
      };
    }
  }

  /** The leader gets a tenth of the CPU time. */
  static final class SlowCpu implements Fault {
    private static final int POLLS = 40;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(23);

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode leader = context.leader();
      Closeable slow = leader.slowDown();
      return new Injection() {
        @Override
        public String says() {
          return leader + ", the leader, gets a tenth of the time";
        }

        @Override
        public Evidence evidence() throws IOException {
          int stopped = 0;
          for (int poll = 0; poll < POLLS; poll++) {
            stopped += leader.isStopped() ? 1 : 0;
            LockSupport.parkNanos(POLL_NANOS);
          }
          return new Evidence(
              stopped > POLLS / 2, "it was stopped in " + stopped + " of " + POLLS + " samples");
        }

        @Override
        public void heal() throws IOException {
          slow.close();
        }
      };
    }
  }

  /**
   * The leader's wall clock jumps, forwards or back, by seconds or by an hour. Later it is
   * corrected.
   */
  static final class ClockJump implements Fault {
    private static final Duration TOLERANCE = Duration.ofSeconds(3);

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      WallClocks clocks = context.cluster().clocks();
      ServerNode leader = context.leader();
      long seconds = random.nextBoolean() ? 10 + random.nextInt(50) : 3600;
      Duration ahead = Duration.ofSeconds(random.nextBoolean() ? seconds : -seconds);
      clocks.set(leader.number(), ahead);
      return new Injection() {
        @Override
        public String says() {
          return "the clock of " + leader + ", the leader, jumped by " + ahead.toSeconds() + " s";
        }

        @Override
        public Evidence evidence() throws IOException {
          Duration read = leader.clockAhead();
          boolean so = read.minus(ahead).abs().compareTo(TOLERANCE) < 0;
          return new Evidence(so, "its clock is " + read.toSeconds() + " s off");
        }

        @Override
        public void heal() throws IOException {
          clocks.set(leader.number(), Duration.ZERO);
        }
      };
    }
  }

  /** The leader's wall clock runs at 0.5 or 1.5 times its normal speed. */
  static final class ClockDrift implements Fault {
    private static final long HALF = 500_000;

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      WallClocks clocks = context.cluster().clocks();
      ServerNode leader = context.leader();
      boolean fast = random.nextBoolean();
      clocks.drift(leader.number(), fast ? HALF : -HALF);
      return new Injection() {
        @Override
        public String says() {
          String how = fast ? "at 1.5 times its speed" : "at half its speed";
          return "the clock of " + leader + ", the leader, runs " + how;
        }

        @Override
        public Evidence evidence() throws IOException {
          long seconds = leader.clockAhead().toSeconds();
          return new Evidence(seconds != 0, "its clock is " + seconds + " s off");
        }

        @Override
        public void heal() throws IOException {
          clocks.set(leader.number(), Duration.ZERO);
        }
      };
    }
  }

  /** The leader is slowed down or its clock jumps, and then it is killed or paused as well. */
  static final class TwoFaults implements Fault {
    private static final List<Fault> FIRST =
        List.of(new SlowLink(), new SyncFault(false), new ClockJump());

    /** How long the first fault lasts alone, so that its effect shows. */
    private static final long ALONE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final List<Fault> SECOND = List.of(new Kill(false), new Pause());

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode leader = context.leader();
      Fault fault = FIRST.get(random.nextInt(FIRST.size()));
      Injection first = fault.inject(context, random);
      LockSupport.parkNanos(ALONE_NANOS);
      Evidence ofFirst = first.evidence();
      Injection second = SECOND.get(random.nextInt(SECOND.size())).inject(context, random);
      return new Injection() {
        private boolean isFirstHealed;

        @Override
        public String says() {
          return first.says() + "; " + second.says();
        }

        @Override
        public Evidence evidence() throws IOException {
          Evidence ofSecond = second.evidence();
          if (!ofSecond.effective()
              && fault instanceof SlowLink
              && context.cluster().nodes().size() <= 3
              && isRunning(leader)) {
            // The second fault hit a new leader, so the quorum needs the link that the clients
            // saturate. G14 applies again once that link is restored.
            first.heal();
            isFirstHealed = true;
            Evidence later = second.evidence();
            ofSecond = new Evidence(later.effective(), "with the link restored, " + later.says());
          }
          return new Evidence(
              ofFirst.effective() && ofSecond.effective(), ofFirst.says() + "; " + ofSecond.says());
        }

        @Override
        public void heal() throws IOException {
          if (!isFirstHealed) {
            first.heal();
          }
          second.heal();
        }
      };
    }

    private static boolean isRunning(ServerNode node) throws IOException {
      return node.isAlive() && !node.isStopped();
    }
  }
}
