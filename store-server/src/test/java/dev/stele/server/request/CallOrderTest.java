// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.stele.server.request.CallOrder.Tag;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which attempts of ordered writes run. */
final class CallOrderTest {
  private long nanos;
  private long term = 1;
  private final CallOrder order = new CallOrder(() -> nanos, () -> term);

  private long ticket() {
    RefusedException refusal =
        catchThrowableOfType(RefusedException.class, () -> order.check(new Tag(0, 1, 1)));
    return Long.parseLong(refusal.failure().details().get("ticket"));
  }

  /** The result that an attempt gets, if its own would be {@code result}. */
  private Optional<String> attempt(Tag tag, Object subject, String result) {
    order.check(tag);
    return order
        .admit(tag, subject, CompletableFuture.completedFuture(result), it -> !it.equals("failed"))
        .map(CompletableFuture::join);
  }

  @Test
  void duplicateGetsTheFirstFinalResult() {
    Tag tag = new Tag(ticket(), 1, 1);
    assertThat(attempt(tag, "a", "failed")).contains("failed");
    assertThat(attempt(tag, "a", "second")).contains("second");
    assertThat(attempt(tag, "a", "third")).contains("second");
  }

  @Test
  void callIsOvertakenOnlyByItsOwnClientAndSubject() {
    long ticket = ticket();
    assertThat(attempt(new Tag(ticket, 1, 2), "a", "later")).contains("later");
    assertThat(attempt(new Tag(ticket, 1, 1), "a", "late")).isEmpty();
    assertThat(attempt(new Tag(ticket, 1, 1), "b", "own")).contains("own");
    assertThat(attempt(new Tag(ticket, 2, 1), "a", "own")).contains("own");
  }

  @Test
  void callThatAnEqualRequestOvertookGetsItsResult() {
    long ticket = ticket();
    CompletableFuture<String> later = CompletableFuture.completedFuture("later");
    CompletableFuture<String> own = new CompletableFuture<>();
    Tag late = new Tag(ticket, 1, 1);
    assertThat(order.admit(new Tag(ticket, 1, 2), "a", "add", later, it -> true)).contains(later);
    assertThat(order.admit(late, "a", "add", own, it -> true)).contains(later);
    assertThat(order.admit(late, "a", "remove", own, it -> true)).isEmpty();
  }

  @Test
  void newTermRefusesEarlierTickets() {
    Tag tag = new Tag(ticket(), 1, 1);
    term++;
    assertThatThrownBy(() -> order.check(tag)).isInstanceOf(RefusedException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callIsRememberedAsLongAsItsTicketIsValid(boolean byAge) {
    Tag tag = new Tag(ticket(), 1, 1);
    assertThat(attempt(tag, "a", "first")).contains("first");
    replaceTicket(byAge);
    assertThat(attempt(tag, "a", "late")).contains("first");
    Tag retry = new Tag(ticket(), 1, 1);
    replaceTicket(byAge);
    assertThatThrownBy(() -> order.check(tag)).isInstanceOf(RefusedException.class);
    assertThat(attempt(retry, "a", "late")).contains("first");
  }

  private void replaceTicket(boolean byAge) {
    long ticket = ticket();
    nanos += byAge ? CallOrder.TICKET_MAX_AGE.toNanos() : 0;
    for (int i = 0; !byAge && i < CallOrder.TICKET_MAX_CALLS; i++) {
      assertThat(attempt(new Tag(ticket, ticket, 1), i, "other")).isPresent();
    }
    assertThat(ticket()).isNotEqualTo(ticket);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "1:2", "1:2:3:4", "1:x:3"})
  void malformedTagIsRefused(String text) {
    assertThatThrownBy(() -> Tag.parse(text)).hasMessageContaining("ticket:client:sequence");
  }
}
