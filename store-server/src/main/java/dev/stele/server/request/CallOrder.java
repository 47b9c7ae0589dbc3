// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a late attempt of a write without a session from undoing a later write. The leader
 * remembers each client's last call about each subject, in memory.
 *
 * <p>A call must present a ticket, which is valid only while this node remembers every call since
 * the ticket was issued. So an attempt that is too late to be recognized, as at another leader, is
 * refused. Its client, if it still waits, sends it again with the new ticket. Thread-safe.
 */
public final class CallOrder {
  /** The gRPC metadata that carries a {@link Tag}. */
  public static final String HEADER = "stele-order";

  /** A ticket is replaced after this many calls or this time, and the one before it expires. */
  static final int TICKET_MAX_CALLS = 20_000;

  static final Duration TICKET_MAX_AGE = Duration.ofMinutes(10);

  private final Ticker ticker;
  private final LongSupplier terms;
  private long term = -1;
  private Generation current;
  private Generation previous;

  /** Identifies a call. All its attempts have the same client and sequence number. */
  public record Tag(long ticket, long client, long sequence) {
    /** Parses {@code ticket:client:sequence}. */
    public static Tag parse(String text) {
      String[] parts = text.split(":", -1);
      try {
        if (parts.length == 3) {
          return new Tag(
              Long.parseLong(parts[0]), Long.parseLong(parts[1]), Long.parseLong(parts[2]));
        }
      } catch (NumberFormatException e) {
        // Refused below.
      }
      throw new RefusedException(
          Reason.INVALID_FIELD, HEADER, HEADER + " must be three integers: ticket:client:sequence");
    }
  }

  private record Subject(long client, Object name) {}

  private static final class Last {
    private final long sequence;
    private final @Nullable Object request;

    /** Null if another attempt may run. */
    private volatile @Nullable CompletableFuture<?> result;

    Last(long sequence, @Nullable Object request, CompletableFuture<?> result) {
      this.request = request;
      this.sequence = sequence;
      this.result = result;
    }
  }

  private record Generation(long ticket, long sinceNanos, Map<Subject, Last> calls) {}

  CallOrder(Ticker ticker, LongSupplier terms) {
    this.ticker = ticker;
    this.terms = terms;
    current = generation();
    previous = current;
  }

  private Generation generation() {
    long ticket = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    return new Generation(ticket, ticker.nanos(), new HashMap<>());
  }

  /**
   * Returns the tag of {@code call}, if it has one.
   *
   * @throws RefusedException with the current ticket, if the tag has no valid one
   */
  public Optional<Tag> check(Call call) {
    Optional<Tag> tag = call.request().order().map(Tag::parse);
    tag.ifPresent(this::check);
    return tag;
  }

  synchronized void check(Tag tag) {
    long now = terms.getAsLong();
    if (now != term) {
      term = now;
      current = generation();
      previous = current;
    } else if (current.calls().size() >= TICKET_MAX_CALLS
        || ticker.nanos() - current.sinceNanos() >= TICKET_MAX_AGE.toNanos()) {
      previous = current;
      current = generation();
    }
    if (!isValid(tag)) {
      throw new RefusedException(
          Failure.of(
                  Reason.COMPARE_FAILED, HEADER, "the ticket has expired: retry with the new one")
              .with("ticket", Long.toString(current.ticket())));
    }
  }

  private boolean isValid(Tag tag) {
    return tag.ticket() == current.ticket() || tag.ticket() == previous.ticket();
  }

  /**
   * Decides whether an attempt runs.
   *
   * @param subject what the call changes; equal subjects have results of the same type
   * @param own the result of this attempt
   * @param isFinal whether other attempts get this result, instead of running again
   * @return {@code own} if the caller must run the attempt and complete it, the result of another
   *     attempt of the same call, or empty if a later call has overtaken it
   */
  public <T> Optional<CompletableFuture<T>> admit(
      Tag tag, Object subject, CompletableFuture<T> own, Predicate<T> isFinal) {
    return admit(tag, subject, null, own, isFinal);
  }

  /** The same, but a call that an equal {@code request} has overtaken gets that one's result. */
  @SuppressWarnings("unchecked") // equal subjects have results of the same type
  public synchronized <T> Optional<CompletableFuture<T>> admit(
      Tag tag,
      Object subject,
      @Nullable Object request,
      CompletableFuture<T> own,
      Predicate<T> isFinal) {
    Subject key = new Subject(tag.client(), subject);
    Last last = current.calls().getOrDefault(key, previous.calls().get(key));
    if (!isValid(tag)) {
      return Optional.empty();
    }
    if (last != null && last.sequence > tag.sequence()) {
      boolean same = request != null && request.equals(last.request);
      return Optional.ofNullable(same ? (CompletableFuture<T>) last.result : null);
    }
    CompletableFuture<?> earlier =
        last != null && last.sequence == tag.sequence() ? last.result : null;
    if (earlier != null) {
      // An attempt with the current ticket must be recognized for as long as that is valid.
      current.calls().put(key, last);
      return Optional.of((CompletableFuture<T>) earlier);
    }
    Last next = new Last(tag.sequence(), request, own);
    current.calls().put(key, next);
    CompletableFuture<T> unused =
        own.whenComplete((result, thrown) -> {
          if (thrown != null || !isFinal.test(result)) {
            next.result = null;
          }
        });
    return Optional.of(own);
  }

  /** Completes {@code result} however {@code work} ends, because other attempts may wait for it. */
  public static <T> void run(CompletableFuture<T> result, Supplier<CompletableFuture<T>> work) {
    try {
      CompletableFuture<Boolean> unused =
          work.get()
              .handle((value, thrown) ->
                  thrown == null ? result.complete(value) : result.completeExceptionally(thrown));
    } catch (RuntimeException e) {
      result.completeExceptionally(e);
      throw e;
    }
  }
}
