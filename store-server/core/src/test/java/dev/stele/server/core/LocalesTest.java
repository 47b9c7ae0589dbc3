// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryApplier.Decided;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/**
 * Replicas have the same state and the same messages, whatever locale their machines use. Sessions
 * keep refusals, so their messages are part of the state.
 */
final class LocalesTest {
  /** Two locales with other digits, and one in which the upper case of i is not I. */
  private static final List<Locale> LOCALES =
      Stream.of("fa-IR", "ar-EG", "tr-TR").map(Locale::forLanguageTag).toList();

  /** The results and the state's hash of a replica. */
  private record Replica(List<Result> results, long hash) {}

  @Property(tries = 200)
  void commandResultsAreLocaleIndependent(@ForAll("commands") List<Command> commands) {
    Replica expected = replica(Locale.ROOT, commands);
    for (Locale locale : LOCALES) {
      assertThat(replica(locale, commands)).as("%s", locale).isEqualTo(expected);
    }
  }

  @Example
  void errorMessagesUseAsciiDigits() {
    Key key = Key.of("config/i");
    Bytes tooLarge = Bytes.wrap(new byte[Limits.BODY_DEFAULT_MAX_BYTES + 1]);
    List<Command> commands =
        List.of(
            new AcquireLease("i", "me", 10_000, Bytes.EMPTY),
            new AcquireLease("i", "you", 10_000, Bytes.EMPTY),
            new Put(key, Bytes.EMPTY, new Expect.AtRevision(12), Optional.empty(), List.of()),
            new Put(key, tooLarge, Expect.ANYTHING, Optional.empty(), List.of()),
            new Compact(34));
    for (Locale locale : LOCALES) {
      assertThat(replica(locale, commands).results().stream().skip(1).map(LocalesTest::message))
          .containsExactly(
              "lease i is held by me with token 1",
              "config/i does not exist, not at revision 12",
              "16385 bytes, kind config allows 16384",
              "revision is 34, the store stands at 1: compact a revision from 1 to that");
    }
  }

  private static String message(Result result) {
    return ((Refusal) ((IdempotentWrite.Answered) result).result()).message();
  }

  private static Replica replica(Locale locale, List<Command> commands) {
    Locale before = Locale.getDefault();
    Locale.setDefault(locale);
    try (MapStateStore store = new MapStateStore()) {
      List<Result> results = new ArrayList<>();
      for (Command command : commands) {
        long index = results.size() + 1L;
        Command now = inSession(index, Commands.now(command, store.latest()));
        Decided decided = EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), List.of(now));
        store.commit(new LogPosition(1, index), decided.effects());
        results.addAll(decided.results());
      }
      return new Replica(results, store.meta().stateHash());
    } finally {
      Locale.setDefault(before);
    }
  }

  /** Sends writes under a session, which keeps their results. */
  private static Command inSession(long sequence, Command command) {
    return command instanceof ClientWrite write
        ? new IdempotentWrite(new SessionTag(new SessionId(1, 2), sequence, 1, 0), write)
        : command;
  }

  @Provide
  Arbitrary<List<Command>> commands() {
    return Combinators.combine(
            Commands.beginningOfClaims(), Commands.any().list().ofMinSize(1).ofMaxSize(40))
        .as((first, rest) ->
            Stream.concat(first.stream().flatMap(List::stream), rest.stream()).toList());
  }
}
