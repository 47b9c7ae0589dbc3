// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.compare.CsvText;
import dev.stele.bench.system.Client;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * The result of a check on one of Stele's protocols.
 *
 * @param value Stele's, in the unit of the kind
 * @param etcdFailures 0 if etcd is not the reference
 * @param errors the reasons for the failures
 */
record Finding(
    Check.Kind kind,
    String shape,
    String protocol,
    double value,
    double reference,
    long failures,
    long etcdFailures,
    String errors) {
  static final String CSV_HEAD =
      "check,shape,protocol,value,reference,failures,etcd_failures,ratio,verdict,errors\n";

  static Finding of(Check check, Client client, Sample sample, Sample reference) {
    Map<String, Long> errors = new TreeMap<>(sample.errors());
    reference
        .errors()
        .forEach((reason, count) ->
            errors.put((check.isAgainstEtcd() ? "etcd: " : "reference: ") + reason, count));
    return new Finding(
        check.kind(),
        check.shape().name(),
        client == Client.ETCD ? "etcd" : "native",
        check.kind().value(sample),
        check.kind().value(reference),
        sample.failures() + (check.isAgainstEtcd() ? 0 : reference.failures()),
        check.isAgainstEtcd() ? reference.failures() : 0,
        errors.isEmpty() ? "" : errors.toString().replaceAll("[\",|]", ";"));
  }

  /**
   * @throws IllegalArgumentException if the line is not from {@link #csv}
   */
  static Finding parse(String line) {
    String[] fields = line.split(",", -1);
    if (fields.length != 10) {
      throw new IllegalArgumentException("expected 10 fields, but found " + fields.length);
    }
    return new Finding(
        Check.Kind.valueOf(fields[0].toUpperCase(Locale.ROOT)),
        fields[1],
        fields[2],
        Double.parseDouble(fields[3]),
        Double.parseDouble(fields[4]),
        Long.parseLong(fields[5]),
        Long.parseLong(fields[6]),
        fields[9]);
  }

  String csv() {
    return CsvText.line(
        Shape.word(kind),
        shape,
        protocol,
        value,
        reference,
        failures,
        etcdFailures,
        ratio(),
        verdict(),
        errors);
  }

  /** The same for the same check in another run. */
  String id() {
    return Shape.word(kind) + " " + shape + " (" + protocol + " protocol)";
  }

  double ratio() {
    return value / reference;
  }

  /** Above 1 if the ratio is a miss. */
  double excess() {
    return kind.excess(ratio());
  }

  boolean failsAlone() {
    return failures > 0 && etcdFailures == 0;
  }

  boolean isMiss() {
    return failsAlone() || !(excess() <= 1);
  }

  String verdict() {
    return isMiss() ? "MISS" : "ok";
  }

  String summary() {
    return String.format(
            Locale.ROOT,
            "%s %s: %.0f against %.0f, %.2f × %s",
            verdict(),
            id(),
            value,
            reference,
            ratio(),
            errors)
        .strip();
  }
}
