// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import dev.stele.client.FactKey;
import dev.stele.client.kind.Kinds;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Month;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The values that a release wrote to {@code applications.zip} through {@code Kinds.json}. */
public final class Bodies {
  private Bodies() {}

  public record Sample<T>(FactKey<T> key, T value) {}

  public record Times(
      Instant instant,
      LocalDate date,
      LocalTime time,
      LocalDateTime local,
      OffsetDateTime offset,
      ZonedDateTime zoned,
      ZoneId zone,
      Duration duration,
      Period period,
      Year year,
      YearMonth yearMonth,
      Month month,
      DayOfWeek day) {}

  public record Scalars(
      BigDecimal decimal,
      BigInteger integer,
      long whole,
      double fraction,
      boolean flag,
      char letter,
      String text,
      UUID id,
      URI uri,
      Locale locale) {}

  public enum Tier {
    FREE,
    @JsonProperty("pay-as-you-go")
    METERED,
    GOLD {
      @Override
      public String toString() {
        return "Gold plan";
      }
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = Card.class, name = "card"),
    @JsonSubTypes.Type(value = Transfer.class, name = "transfer")
  })
  public sealed interface Payment {}

  public record Card(String last4, YearMonth expires) implements Payment {}

  public record Transfer(@JsonProperty("IBAN") String iban, BigDecimal fee) implements Payment {}

  public record Account(
      List<Tier> tiers,
      Optional<String> nickname,
      Optional<Instant> closed,
      OptionalLong limit,
      @Nullable String note,
      List<Payment> payments) {}

  public record Tables(
      Map<String, List<Integer>> byName,
      Map<Integer, String> byNumber,
      Map<Tier, BigDecimal> byTier,
      Map<LocalDate, Duration> byDate,
      Map<String, Object> untyped) {}

  public record Open(String zone, @JsonAnySetter @JsonAnyGetter Map<String, Object> unknown) {}

  public static List<Sample<?>> samples() {
    Card card = new Card("0042", YearMonth.of(2030, 1));
    return List.of(
        sample("times/precise", Times.class, times("2026-10-25T02:30:15.123456789+01:00", 12)),
        sample("times/round", Times.class, times("1969-01-01T00:00+01:00", 1)),
        sample("scalars/scale", Scalars.class, scalars("1.50", Long.MAX_VALUE, 0.1)),
        sample("scalars/exponent", Scalars.class, scalars("1E+30", Long.MIN_VALUE, 1e-300)),
        sample("scalars/digits", Scalars.class, scalars("-0.1234567890123456789012345", 0, 2)),
        sample("payment/card", Payment.class, card),
        sample(
            "account/full",
            Account.class,
            new Account(
                List.of(Tier.values()),
                Optional.of("ann"),
                Optional.of(Instant.EPOCH),
                OptionalLong.of(7),
                "note",
                List.of(card, new Transfer("DE02", new BigDecimal("0.00"))))),
        sample(
            "account/empty",
            Account.class,
            new Account(
                List.of(),
                Optional.empty(),
                Optional.empty(),
                OptionalLong.empty(),
                null,
                List.of())),
        sample(
            "tables/all",
            Tables.class,
            new Tables(
                Map.of("b", List.of(2, 1), "a", List.of(), "", List.of(0)),
                Map.of(10, "ten", 9, "nine", -1, "minus one"),
                Map.of(Tier.GOLD, new BigDecimal("9.90"), Tier.METERED, BigDecimal.ZERO),
                Map.of(LocalDate.of(2028, 2, 29), Duration.ofMillis(1)),
                Map.of("n", 1, "x", 1.5, "list", List.of("a", true), "map", Map.of("k", "v")))),
        sample("open/extra", Open.class, new Open("eu-1", Map.of("rack", 7, "owner", "ann"))));
  }

  private static <T> Sample<T> sample(String key, Class<T> type, T value) {
    String[] parts = key.split("/", 2);
    return new Sample<>(FactKey.of(Kinds.json(parts[0], type), parts[1]), value);
  }

  private static Times times(String text, int month) {
    OffsetDateTime at = OffsetDateTime.parse(text);
    ZoneId zone = ZoneId.of("Europe/Berlin");
    return new Times(
        at.toInstant(),
        at.toLocalDate(),
        at.toLocalTime(),
        at.toLocalDateTime(),
        at,
        at.atZoneSameInstant(zone),
        zone,
        Duration.between(Instant.EPOCH, at.toInstant()),
        Period.of(1, month, -3),
        Year.from(at),
        YearMonth.from(at),
        Month.of(month),
        at.getDayOfWeek());
  }

  private static Scalars scalars(String decimal, long whole, double fraction) {
    return new Scalars(
        new BigDecimal(decimal),
        BigInteger.TWO.pow(100),
        whole,
        fraction,
        whole > 0,
        'ü',
        "\"quoted\" \\ / \n \0 € 😀",
        UUID.fromString("123e4567-e89b-12d3-a456-426614174000"),
        URI.create("https://example.com/a%20b?c=d"),
        Locale.forLanguageTag("de-CH"));
  }
}
