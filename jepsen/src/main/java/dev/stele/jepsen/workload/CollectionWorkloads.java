// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.error.SteleException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Action.Step;
import dev.stele.jepsen.workload.Workers.Worker;
import dev.stele.jepsen.workload.Workload.KeyRotation;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/** Lists in transactions, sets that only grow, and counters that only rise. */
final class CollectionWorkloads {
  private CollectionWorkloads() {}

  /** Sets whose elements are facts: an element that was added stays, and every list has it. */
  static final class SetWorkload implements Workload {
    private static final int ADDS_OF_A_SET = 500;
    private static final int PERCENT_READS = 3;

    private final KeySpace space;
    private final KeyRotation rotation = new KeyRotation(1, ADDS_OF_A_SET);
    private final AtomicLong elements = new AtomicLong();

    SetWorkload(KeySpace space) {
      this.space = space;
    }

    @Override
    public void act(Worker worker) {
      if (worker.random().nextInt(100) < PERCENT_READS) {
        read(worker, rotation.end() - 1);
        return;
      }
      String set = "s" + rotation.next(worker.random());
      Action add = new Action.Add(set, elements.incrementAndGet());
      long element = ((Action.Add) add).element();
      long call = worker.now();
      try {
        worker.ok(call, add, worker.store().create(space.path(set + "/" + element)));
      } catch (SteleException failure) {
        worker.unwritten(call, add, failure);
      }
    }

    /** Whether there was an answer. */
    private boolean read(Worker worker, long number) {
      String set = "s" + number;
      String prefix = space.prefix() + set + "/";
      long call = worker.now();
      try {
        Store.Listed keys = worker.store().keys(prefix);
        List<Long> found =
            keys.items().stream().map(key -> Long.valueOf(key.substring(prefix.length()))).toList();
        worker.ok(call, new Action.ReadSet(set, found), keys.answer());
        return true;
      } catch (SteleException failure) {
        worker.unread(call, new Action.ReadSet(set, List.of()), failure);
        return false;
      }
    }

    @Override
    public void conclude(Worker worker) {
      for (long number = 0; number < rotation.end(); number++) {
        long last = number;
        Worker.readAtLast(() -> read(worker, last));
      }
    }
  }

  /**
   * Counters that are read, raised and written back on the condition that they are unchanged. A
   * write that was lost or done twice shows in the sum.
   */
  static final class CounterWorkload implements Workload {
    private static final int OPERATIONS_OF_A_COUNTER = 400;
    private static final int PERCENT_READS = 30;
    private static final int MOST_AT_ONCE = 5;

    /** An addition that conflicts this many times counts as failed. */
    private static final int MAX_TRIES = 16;

    private final KeySpace space;
    private final KeyRotation rotation = new KeyRotation(1, OPERATIONS_OF_A_COUNTER);

    CounterWorkload(KeySpace space) {
      this.space = space;
    }

    @Override
    public void act(Worker worker) {
      long number = rotation.next(worker.random());
      if (worker.random().nextInt(100) < PERCENT_READS) {
        read(worker, number);
      } else {
        increase(worker, "c" + number, 1 + worker.random().nextInt(MOST_AT_ONCE));
      }
    }

    private static long value(Store.Read got) {
      return Long.parseLong(Objects.requireNonNullElse(got.value(), "0"));
    }

    /** Whether there was an answer. */
    private boolean read(Worker worker, long number) {
      String counter = "c" + number;
      long call = worker.now();
      try {
        Store.Read got = worker.store().get(space.path(counter));
        worker.ok(call, new Action.ReadCounter(counter, value(got)), got.answer());
        return true;
      } catch (SteleException failure) {
        worker.unread(call, new Action.ReadCounter(counter, 0), failure);
        return false;
      }
    }

    private void increase(Worker worker, String counter, int by) {
      Action increase = new Action.Increase(counter, by);
      String key = space.path(counter);
      long call = worker.now();
      for (int tries = 0; tries < MAX_TRIES; tries++) {
        Store.Read got;
        try {
          got = worker.store().get(key);
        } catch (SteleException nothingSent) {
          worker.unread(call, increase, nothingSent);
          return;
        }
        Store.Condition unchanged = new Store.Modified(key, got.modified());
        Store.Step raise = new Store.Step(key, Long.toString(value(got) + by));
        try {
          Store.Committed result = worker.store().txn(List.of(unchanged), List.of(raise));
          if (result.succeeded()) {
            worker.ok(call, increase, result.answer());
            return;
          }
        } catch (SteleException failure) {
          worker.unwritten(call, increase, failure);
          return;
        }
      }
      worker.failed(call, increase, "others changed it first " + MAX_TRIES + " times");
    }

    @Override
    public void conclude(Worker worker) {
      for (long number = 0; number < rotation.end(); number++) {
        long last = number;
        Worker.readAtLast(() -> read(worker, last));
      }
    }
  }

  /**
   * Transactions that read lists and append to them. A list is a fact. The store has no append, so
   * the fact is read first, and the transaction that writes it compares its revision.
   */
  static final class ListAppendWorkload implements Workload {
    private static final int LISTS = 3;
    private static final int STEPS_OF_A_LIST = 100;
    private static final int MAX_STEPS = 4;

    /** A transaction that conflicts this many times counts as failed. */
    private static final int MAX_TRIES = 8;

    private final KeySpace space;
    private final KeyRotation rotation = new KeyRotation(LISTS, STEPS_OF_A_LIST);
    private final AtomicLong elements = new AtomicLong();

    ListAppendWorkload(KeySpace space) {
      this.space = space;
    }

    private record Transaction(List<Store.Condition> conditions, List<Store.Step> steps) {}

    @Override
    public void act(Worker worker) {
      List<Step> steps = new ArrayList<>();
      Set<String> written = new HashSet<>();
      for (int left = 1 + worker.random().nextInt(MAX_STEPS); left > 0; left--) {
        String list = "l" + rotation.next(worker.random());
        steps.add(
            // A transaction may write a fact only once.
            worker.random().nextBoolean() && written.add(list)
                ? new Action.Append(list, elements.incrementAndGet())
                : new Action.ReadList(list, List.of()));
      }
      long call = worker.now();
      for (int tries = 0; tries < MAX_TRIES; tries++) {
        Transaction txn;
        try {
          txn = transaction(worker, steps);
        } catch (SteleException nothingSent) {
          worker.unread(call, new Action.Txn(steps), nothingSent);
          return;
        }
        try {
          Store.Committed result = worker.store().txn(txn.conditions(), txn.steps());
          if (result.succeeded()) {
            worker.ok(call, new Action.Txn(answered(steps, result)), result.answer());
            return;
          }
        } catch (SteleException failure) {
          worker.unwritten(call, new Action.Txn(steps), failure);
          return;
        }
      }
      worker.failed(call, new Action.Txn(steps), "others changed it first " + MAX_TRIES + " times");
    }

    private Transaction transaction(Worker worker, List<Step> steps) {
      Transaction txn = new Transaction(new ArrayList<>(), new ArrayList<>());
      for (Step step : steps) {
        String key = space.path(step.key());
        if (step instanceof Action.Append append) {
          Store.Read base = worker.store().get(key);
          String longer = Objects.requireNonNullElse(base.value(), "") + append.element() + ",";
          txn.conditions().add(new Store.Modified(key, base.modified()));
          txn.steps().add(new Store.Step(key, longer));
        } else {
          txn.steps().add(new Store.Step(key, null));
        }
      }
      return txn;
    }

    private static List<Step> answered(List<Step> steps, Store.Committed result) {
      List<Step> answered = new ArrayList<>();
      for (int i = 0; i < steps.size(); i++) {
        Step step = steps.get(i);
        answered.add(
            step instanceof Action.ReadList
                ? new Action.ReadList(step.key(), numbers(result.values().get(i)))
                : step);
      }
      return answered;
    }

    private static List<Long> numbers(String text) {
      return Arrays.stream(text.split(",", -1))
          .filter(part -> !part.isEmpty())
          .map(Long::valueOf)
          .toList();
    }
  }
}
