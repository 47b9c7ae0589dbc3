// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.Anomaly;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Action.Change;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import net.jqwik.api.Assume;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** The checkers find each change that makes a good history impossible. */
final class MutatedHistoriesTest {
  private static final Limits LIMITS = new Limits(Duration.ofMinutes(10), 256 << 20);

  /** The change, the checker that has to find it, and a pattern of the anomaly's name. */
  enum Mutant {
    A_READ_OF_WHAT_NOBODY_WROTE("register", "not linearizable", Mutations::readOfNothing),
    A_READ_OF_WHAT_WAS_OVERWRITTEN("register", "not linearizable", Mutations::staleRead),
    A_WRITE_THAT_WAS_READ_IS_GONE("register", "not linearizable", Mutations::withoutReadWrite),
    A_WRITE_THAT_WAS_READ_FAILED("register", "not linearizable", Mutations::readWriteFailed),
    TWO_REVISIONS_ARE_SWAPPED("revision", "revision went back", Mutations::revisionsSwapped),
    AN_ELEMENT_IS_GONE_FROM_A_LIST("append", "G-single.*|G2.*", Mutations::lostAppend),
    A_TRANSACTION_THAT_WAS_READ_FAILED("append", "G1a", Mutations::abortedRead),
    AN_ELEMENT_IS_IN_A_LIST_TWICE("append", "duplicate elements", Mutations::doubleAppend),
    AN_ELEMENT_IS_GONE_FROM_A_SET("set", "lost", Mutations::lostElement),
    AN_ELEMENT_IS_GONE_FOR_A_WHILE("set", "stale", Mutations::staleElement),
    AN_ADD_THAT_FAILED_IS_THERE("set", "phantom", Mutations::failedElement),
    AN_ADDITION_IS_GONE("counter", "lost addition", it -> Mutations.count(it, -10_000)),
    AN_ADDITION_HAPPENED_TWICE("counter", "addition done twice", it -> Mutations.count(it, 10_000)),
    AN_EVENT_IS_DROPPED("watch", "lost event|dishonest mark", Mutations::eventDropped),
    AN_EVENT_COMES_TWICE("watch", "repeated or out of order", Mutations::eventRepeated),
    TWO_EVENTS_ARE_SWAPPED("watch", "repeated or out of order", Mutations::eventsSwapped),
    PART_OF_A_REVISION_IS_MISSING("watch", "torn revision", Mutations::eventEmptied),
    AN_EVENT_HAS_ANOTHER_VALUE(
        "watch", "wrong value", it -> Mutations.event(it, e -> new Change(e.key(), "x", null))),
    AN_EVENT_HAS_ANOTHER_PREVIOUS_VALUE(
        "watch",
        "wrong previous value",
        it -> Mutations.event(it, e -> new Change(e.key(), e.value(), "x"))),
    A_MARK_IS_AHEAD_OF_THE_EVENTS("watch", "dishonest mark", Mutations::markAhead),
    A_WATCH_GOES_ON_A_REVISION_TOO_LATE("watch", "lost event", Mutations::resumedLate),
    A_WATCH_GOES_ON_A_REVISION_TOO_EARLY(
        "watch", "repeated or out of order", Mutations::resumedEarly),
    A_WRITE_IS_NOT_IN_THE_STORES_HISTORY("watch", "lost write", Mutations::commitDropped),
    TWO_TOKENS_ARE_SWAPPED("lease", "token went back", Mutations::tokensSwapped),
    AN_OLD_TOKEN_IS_TAKEN("lease", "old token taken", Mutations::oldToken),
    A_LEASE_THAT_WAS_NOT_GIVEN_BACK_GOES_ON("lease", "granted too early", Mutations::notReleased),
    A_CLAIM_GOES_ON_WHILE_ITS_LEASE_STANDS(
        "claim", "taken from its owner", Mutations::notGivenBack),
    A_WRITE_IS_ACKNOWLEDGED_WITHOUT_A_RIGHT(
        "rights", "acknowledged after the revocation", it -> Mutations.served(it, true)),
    A_READ_IS_ANSWERED_WITHOUT_A_RIGHT(
        "rights", "read after the revocation", it -> Mutations.served(it, false)),
    A_WRITE_OF_WHICH_NOBODY_HEARD_HAPPENS_WITHOUT_A_RIGHT(
        "rights", "applied after the revocation", Mutations::appliedUnheard),
    A_RIGHT_THAT_WAS_GIVEN_DOES_NOT_COUNT(
        "rights", "refused although it was allowed", Mutations::refused);

    private final String evaluate;
    private final String anomaly;

    // Functions that keep nothing.
    @SuppressWarnings("ImmutableEnumChecker")
    private final UnaryOperator<List<Operation>> change;

    Mutant(String evaluate, String anomaly, UnaryOperator<List<Operation>> change) {
      this.evaluate = evaluate;
      this.anomaly = anomaly;
      this.change = change;
    }

    private List<Operation> good(long seed) {
      return switch (evaluate) {
        case "register", "revision" -> GoodHistories.register(seed, 200, 3, true);
        case "append" -> GoodHistories.append(seed, 100, 3);
        case "set" -> GoodHistories.set(seed, 100);
        case "counter" -> GoodHistories.counter(seed, 100);
        case "watch" -> GoodHistories.watch(seed, 100);
        case "claim" -> GoodHistories.claim(seed, 20);
        case "rights" -> GoodHistories.rights(seed, 200);
        default -> GoodHistories.lease(seed, 20);
      };
    }
  }

  @Property(tries = 600)
  void checkerRejectsEachMutatedHistory(@ForAll Mutant mutant, @ForAll long seed) {
    List<Operation> history = mutant.change.apply(new ArrayList<>(mutant.good(seed)));
    Verdict verdict = Checkers.check("", history, LIMITS).verdicts().get(mutant.evaluate);
    assertThat(verdict).isInstanceOf(Verdict.Anomalies.class);
    assertThat(((Verdict.Anomalies) verdict).first())
        .extracting(Anomaly::name)
        .anyMatch(name -> name.matches(mutant.anomaly));
  }

  /** Each looks for a place where its change can't be explained away; few histories have none. */
  private static final class Mutations {
    private Mutations() {}

    static int find(List<Operation> history, Predicate<Operation> which) {
      int found =
          IntStream.range(0, history.size())
              .filter(i -> history.get(i).isOk() && which.test(history.get(i)))
              .findFirst()
              .orElse(-1);
      Assume.that(found >= 0);
      return found;
    }

    static int findLast(List<Operation> history, Predicate<Operation> which) {
      int found =
          IntStream.range(0, history.size())
              .filter(i -> history.get(i).isOk() && which.test(history.get(i)))
              .reduce((a, b) -> b)
              .orElse(-1);
      Assume.that(found >= 0);
      return found;
    }

    static List<Operation> replace(
        List<Operation> history, int at, Function<Operation, Operation> change) {
      history.set(at, change.apply(history.get(at)));
      return history;
    }

    static Operation failed(Operation it) {
      return Operation.not(Outcome.FAILED, it.process(), it.call(), it.end(), it.action());
    }

    static Operation at(Operation it, long revision) {
      return Operation.ok(it.process(), it.call(), it.end(), revision, it.action());
    }

    static List<Operation> readOfNothing(List<Operation> history) {
      int read = find(history, it -> it.action() instanceof Action.Read);
      Action.Read was = (Action.Read) history.get(read).action();
      return replace(history, read, it -> it.with(new Action.Read(was.key(), "x", was.modified())));
    }

    static List<Operation> staleRead(List<Operation> history) {
      int old = find(history, it -> it.isChange() && it.action() instanceof Action.Write);
      Action.Write write = (Action.Write) history.get(old).action();
      find(
          history,
          it ->
              it.isChange()
                  && it.revision() > history.get(old).revision()
                  && it.action() instanceof Action.Write later
                  && later.key().equals(write.key()));
      int read =
          findLast(
              history,
              it -> it.action() instanceof Action.Read last && last.key().equals(write.key()));
      Action answer = new Action.Read(write.key(), write.value(), history.get(old).revision());
      return replace(history, read, it -> it.with(answer));
    }

    static int readWrite(List<Operation> history) {
      return find(
          history,
          it ->
              it.action() instanceof Action.Write write
                  && write.value() != null
                  && history.stream()
                      .anyMatch(other ->
                          other.action() instanceof Action.Read read
                              && Objects.equals(read.value(), write.value())));
    }

    static List<Operation> withoutReadWrite(List<Operation> history) {
      history.remove(readWrite(history));
      return history;
    }

    static List<Operation> readWriteFailed(List<Operation> history) {
      return replace(history, readWrite(history), Mutations::failed);
    }

    static List<Operation> revisionsSwapped(List<Operation> history) {
      int first = find(history, Operation::isChange);
      int last = history.size() - 1;
      long revision = history.get(first).revision();
      long later = history.get(last).revision();
      Assume.that(later > revision);
      replace(history, first, it -> at(it, later));
      return replace(history, last, it -> at(it, revision));
    }

    /** The last transaction, which reads every list, with one of them changed. */
    static List<Operation> lastLists(
        List<Operation> history, Function<List<Long>, List<Long>> change) {
      Operation last = history.get(history.size() - 1);
      List<Action.Step> steps = new ArrayList<>(((Action.Txn) last.action()).steps());
      Action.ReadList read = (Action.ReadList) steps.get(0);
      steps.set(0, new Action.ReadList(read.key(), change.apply(new ArrayList<>(read.elements()))));
      return replace(history, history.size() - 1, it -> it.with(new Action.Txn(steps)));
    }

    static List<Operation> lostAppend(List<Operation> history) {
      return lastLists(
          history,
          list -> {
            long end = list.remove(list.size() - 1);
            writer(history, end);
            return list;
          });
    }

    static int writer(List<Operation> history, long element) {
      return find(
          history,
          it ->
              ((Action.Txn) it.action())
                  .steps().stream()
                      .anyMatch(step ->
                          step instanceof Action.Append append && append.element() == element));
    }

    static List<Operation> abortedRead(List<Operation> history) {
      Action.Txn last = (Action.Txn) history.get(history.size() - 1).action();
      List<Long> elements = ((Action.ReadList) last.steps().get(0)).elements();
      return replace(history, writer(history, elements.get(0)), Mutations::failed);
    }

    static List<Operation> doubleAppend(List<Operation> history) {
      return lastLists(
          history,
          list -> {
            list.add(list.get(0));
            return list;
          });
    }

    static List<Operation> lostElement(List<Operation> history) {
      int add = find(history, it -> it.action() instanceof Action.Add);
      long element = ((Action.Add) history.get(add).action()).element();
      history.replaceAll(it -> without(it, element));
      return history;
    }

    static Operation without(Operation operation, long element) {
      if (!(operation.action() instanceof Action.ReadSet read)) {
        return operation;
      }
      List<Long> elements = new ArrayList<>(read.elements());
      elements.remove(element);
      return operation.with(new Action.ReadSet(read.set(), elements));
    }

    static List<Operation> staleElement(List<Operation> history) {
      int add = find(history, it -> it.action() instanceof Action.Add);
      int read =
          find(
              history,
              it -> it.action() instanceof Action.ReadSet && history.get(add).isBefore(it));
      Assume.that(read < history.size() - 1);
      long element = ((Action.Add) history.get(add).action()).element();
      return replace(history, read, it -> without(it, element));
    }

    static List<Operation> failedElement(List<Operation> history) {
      int add = find(history, it -> it.action() instanceof Action.Add);
      return replace(history, add, Mutations::failed);
    }

    static List<Operation> count(List<Operation> history, long by) {
      Operation last = history.get(history.size() - 1);
      long value = ((Action.ReadCounter) last.action()).value();
      return replace(
          history, history.size() - 1, it -> it.with(new Action.ReadCounter("n", value + by)));
    }

    /** An event of the watch of everything, with others before and behind it. */
    static int event(List<Operation> history) {
      return 5 + find(history, Mutations::isEvent);
    }

    static boolean isEvent(Operation it) {
      return it.action() instanceof Action.Deliver deliver && deliver.watch().equals("all");
    }

    static int eventFrom(List<Operation> history, int from) {
      return find(history, it -> isEvent(it) && it.call() >= history.get(from).call());
    }

    static List<Operation> eventDropped(List<Operation> history) {
      history.remove(eventFrom(history, event(history)));
      return history;
    }

    static List<Operation> eventRepeated(List<Operation> history) {
      int event = eventFrom(history, event(history));
      history.add(event, history.get(event));
      return history;
    }

    static List<Operation> eventsSwapped(List<Operation> history) {
      int event = eventFrom(history, event(history));
      int next = eventFrom(history, event + 1);
      Action first = history.get(event).action();
      Action second = history.get(next).action();
      replace(history, event, it -> it.with(second));
      return replace(history, next, it -> it.with(first));
    }

    static List<Operation> eventEmptied(List<Operation> history) {
      int event = eventFrom(history, event(history));
      long revision = ((Action.Deliver) history.get(event).action()).revision();
      return replace(history, event, it -> it.with(new Action.Deliver("all", revision, List.of())));
    }

    static List<Operation> event(List<Operation> history, UnaryOperator<Change> change) {
      int event = eventFrom(history, event(history));
      Action.Deliver was = (Action.Deliver) history.get(event).action();
      Change changed = change.apply(was.changes().get(0));
      return replace(
          history,
          event,
          it -> it.with(new Action.Deliver("all", was.revision(), List.of(changed))));
    }

    static List<Operation> markAhead(List<Operation> history) {
      int event = eventFrom(history, event(history));
      long revision = ((Action.Deliver) history.get(event).action()).revision();
      return replace(history, event, it -> it.with(new Action.Progress("all", revision)));
    }

    /** An event of the watch that goes on anew behind each, and says from where. */
    static int eventBeforeResumption(List<Operation> history) {
      return find(
          history,
          it -> it.action() instanceof Action.Deliver deliver && deliver.watch().equals("some"));
    }

    static List<Operation> resumedLate(List<Operation> history) {
      history.remove(eventBeforeResumption(history));
      return history;
    }

    static List<Operation> resumedEarly(List<Operation> history) {
      int event = eventBeforeResumption(history);
      long revision = ((Action.Deliver) history.get(event).action()).revision();
      Action again = new Action.StartWatch("some", "k1", revision, false, null);
      replace(history, event + 1, it -> it.with(again));
      history.add(event + 2, history.get(event + 1).with(history.get(event).action()));
      return history;
    }

    static List<Operation> commitDropped(List<Operation> history) {
      long revision = history.get(find(history, Operation::isChange)).revision();
      history.removeIf(
          it -> it.action() instanceof Action.Commit commit && commit.revision() == revision);
      return history;
    }

    static List<Operation> tokensSwapped(List<Operation> history) {
      int first = find(history, it -> it.action() instanceof Action.Acquire);
      int last = findLast(history, it -> it.action() instanceof Action.Acquire);
      Action one = history.get(first).action();
      Action other = history.get(last).action();
      replace(history, first, it -> it.with(other));
      return replace(history, last, it -> it.with(one));
    }

    static List<Operation> oldToken(List<Operation> history) {
      int last = findLast(history, it -> it.action() instanceof Action.Guard);
      return replace(history, last, it -> it.with(new Action.Guard("r", 0)));
    }

    static List<Operation> notReleased(List<Operation> history) {
      int last = findLast(history, it -> it.action() instanceof Action.Acquire);
      int release = find(history.subList(0, last), it -> it.action() instanceof Action.Release);
      return replace(history, release, Mutations::failed);
    }

    static List<Operation> notGivenBack(List<Operation> history) {
      int last = findLast(history, it -> it.action() instanceof Action.TakeClaim);
      int end =
          find(
              history.subList(0, last),
              it ->
                  it.action() instanceof Action.LeaveClaim
                      || it.action() instanceof Action.Release);
      return replace(history, end, Mutations::failed);
    }

    /** Somebody lost its right, and asks long after that; nothing else happens any more. */
    private static long revoke(List<Operation> history) {
      long now = history.stream().mapToLong(Operation::end).max().orElseThrow() + 10;
      Action revocation = new Action.Permit("a", 1_000, false);
      history.add(Operation.ok(900, now, now + 10, 1_000, revocation));
      history.add(committed(now + 11, 1_000, new Change("grant/a", "1000-false", null)));
      return now + 100;
    }

    private static Operation committed(long at, long revision, Change change) {
      return Operation.ok(901, at, at, 0, new Action.Commit(revision, List.of(change)));
    }

    static List<Operation> served(List<Operation> history, boolean writes) {
      long now = revoke(history);
      Action action = writes ? new Action.Write("a/k", "late") : new Action.Read("a/k", "v", 1);
      history.add(Operation.ok(902, now, now + 10, 1_001, action));
      return history;
    }

    static List<Operation> appliedUnheard(List<Operation> history) {
      long now = revoke(history);
      Action write = new Action.Write("a/k", "late");
      history.add(Operation.not(Outcome.UNKNOWN, 902, now, now + 10, write));
      history.add(committed(now + 20, 1_001, new Change("a/k", "late", null)));
      return history;
    }

    static List<Operation> refused(List<Operation> history) {
      long now = revoke(history);
      history.add(Operation.ok(900, now, now + 10, 1_001, new Action.Permit("a", 1_001, true)));
      history.add(committed(now + 11, 1_001, new Change("grant/a", "1001-true", null)));
      Action read = new Action.Read("a/k", null, 0);
      history.add(
          new Operation(
              902, "c", "", now + 20, now + 30, Outcome.FAILED, 0, read, "FORBIDDEN: not a"));
      return history;
    }
  }
}
