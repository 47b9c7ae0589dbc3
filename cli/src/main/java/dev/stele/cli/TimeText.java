// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses a time as people type or paste it. */
final class TimeText {
  private static final Pattern PART =
      Pattern.compile(
          " *(\\d{1,9}(?:\\.\\d{1,9})?) *(?:(ms)|(s)(?:ec(?:ond)?s?)?|(m)(?:in(?:ute)?s?)?|(h)(?:(?:ou)?rs?)?|(d)(?:ays?)?)");
  private static final Pattern AGO =
      Pattern.compile("now|(?:now)?-?(?:" + PART.pattern() + "){1,5}(?: +ago)?");
  private static final String MONTHS = "JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC";

  /** An abbreviation that several regions use has all their offsets. */
  private static final String ABBREVIATIONS =
      """
      Z+00 UT+00 UTC+00 GMT+00 WET+00 WEST+01 BST+01 CET+01 CEST+02 MET+01 MEST+02 EET+02 EEST+03 MSK+03
      WAT+01 CAT+02 SAST+02 EAT+03 IST+0530 IST+02 IST+01 IDT+03 PKT+05 WIB+07 WITA+08 WIT+09 HKT+08
      JST+09 KST+09 CHST+10 AWST+08 ACST+0930 ACDT+1030 AEST+10 AEDT+11 NZST+12 NZDT+13 NST-0330 NDT-0230
      AST-04 ADT-03 EST-05 EDT-04 CST-06 CST+08 CDT-05 MST-07 MDT-06 PST-08 PST+08 PDT-07 AKST-09 AKDT-08
      HST-10 HDT-09 SST-11
      """;

  /** The fields come in many orders, so each is removed from the text when it is found. */
  private String rest;

  /**
   * @param times the one to use, followed by any others that the text may mean
   * @param isLocal whether the text has no zone
   */
  record Readings(List<Instant> times, boolean isLocal) {}

  private TimeText(String text) {
    rest = text.toUpperCase(Locale.ROOT).replaceAll("\\h+", " ");
  }

  /**
   * Throws {@link IllegalArgumentException} or {@link java.time.DateTimeException} if it is no
   * time.
   */
  static Readings parse(String text, Instant now, LocalZone zone) {
    Instant time;
    if (AGO.matcher(text).matches()) {
      time = now.minusMillis(millis(text));
    } else if (text.matches("@\\d{1,11}(\\.\\d{1,9})?")) {
      time = Instant.ofEpochMilli(new BigDecimal(text.substring(1)).movePointRight(3).longValue());
    } else if (text.matches("@?\\d{13}|@\\d{16}|@\\d{19}")) {
      time = Instant.ofEpochMilli(Long.parseLong(text.replace("@", "").substring(0, 13)));
    } else {
      return new TimeText(text).calendar(now, zone);
    }
    return new Readings(List.of(time), false);
  }

  private static long millis(String parts) {
    long sum = 0;
    for (Matcher part = PART.matcher(parts); part.find(); ) {
      for (int unit = 2; unit <= part.groupCount(); unit++) {
        if (part.group(unit) != null) {
          sum +=
              Math.round(
                  Double.parseDouble(part.group(1))
                      * Durations.parse("1" + part.group(unit)).toMillis());
        }
      }
    }
    return sum;
  }

  private Readings calendar(Instant now, LocalZone zone) {
    take(" M=[+-][\\d.]+$"); // Go's monotonic clock
    Optional<String> weekday = take("^(MON|TUE|WED|THU|FRI|SAT|SUN),? ").map(it -> it.group(1));
    Optional<LocalDate> numeric =
        take("^ ?(\\d{4})[-/](\\d\\d)[-/](\\d\\d)")
            .map(it -> LocalDate.of(number(it, 1), number(it, 2), number(it, 3)));
    Optional<LocalTime> clock = clock();
    Optional<LocalDate> date =
        numeric.or(() -> namedDate(now.atOffset(zone.offsets().apply(now)).getYear()));
    Optional<String> dayOfDate = date.map(it -> it.getDayOfWeek().name().substring(0, 3));
    if ((date.isEmpty() && clock.isEmpty())
        || (weekday.isPresent() && !weekday.equals(dayOfDate))) {
      throw new IllegalArgumentException("no date or time, or the wrong weekday");
    }
    Function<ZoneOffset, LocalDateTime> local =
        offset ->
            date.orElse(LocalDate.ofInstant(now, offset)).atTime(clock.orElse(LocalTime.MIDNIGHT));
    LocalDateTime here = local.apply(zone.offsets().apply(now));
    if (rest.isBlank()) {
      return new Readings(zone.offsetsOf(here).stream().map(here::toInstant).toList(), true);
    }
    return new Readings(
        offsets(rest.strip(), zone).stream().map(it -> local.apply(it).toInstant(it)).toList(),
        false);
  }

  private Optional<LocalTime> clock() {
    return take("(?:^| )T?(\\d\\d?)(:\\d\\d(?::\\d\\d(?:[.,]\\d{1,9})?)?)(?: ?([AP])M\\b)?")
        .map(it -> {
          int hour = number(it, 1);
          if (it.group(3) != null) {
            if (hour > 12) {
              throw new IllegalArgumentException("not a 12-hour clock");
            }
            hour = hour % 12 + (it.group(3).equals("P") ? 12 : 0);
          }
          return LocalTime.parse("00" + it.group(2).replace(',', '.')).withHour(hour);
        });
  }

  private Optional<LocalDate> namedDate(int thisYear) {
    return take("^ *(?<day>\\d\\d?) (?<month>" + MONTHS + ")\\b")
        .or(() -> take("^ *(?<month>" + MONTHS + ") (?<day>\\d\\d?)\\b,?"))
        .map(it ->
            LocalDate.of(
                take(" (\\d{4})\\b").map(year -> number(year, 1)).orElse(thisYear),
                MONTHS.indexOf(it.group("month")) / 4 + 1,
                Integer.parseInt(it.group("day"))));
  }

  private static List<ZoneOffset> offsets(String name, LocalZone zone) {
    // Go prints the zone's name after the offset.
    if (name.matches("[+-]\\d\\d(:?\\d\\d)?( \\(?([A-Z]{3,5}|[+-]\\d{2,4})\\)?)?")) {
      return List.of(ZoneOffset.of(name.split(" ", -1)[0]));
    }
    if (zone.abbreviations().containsKey(name) && !name.matches("UTC|GMT")) {
      return List.of(zone.abbreviations().get(name));
    }
    List<ZoneOffset> known =
        Pattern.compile("([A-Z]+)(\\S+)")
            .matcher(ABBREVIATIONS)
            .results()
            .filter(it -> it.group(1).equals(name))
            .map(it -> ZoneOffset.of(it.group(2)))
            .toList();
    if (known.isEmpty()) {
      throw new IllegalArgumentException("unknown zone " + name);
    }
    return known;
  }

  private Optional<Matcher> take(String field) {
    Matcher found = Pattern.compile(field).matcher(rest);
    if (!found.find()) {
      return Optional.empty();
    }
    rest = rest.substring(0, found.start()) + " " + rest.substring(found.end());
    return Optional.of(found);
  }

  private static int number(Matcher found, int group) {
    return Integer.parseInt(found.group(group));
  }
}
