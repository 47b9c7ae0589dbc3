// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.internal;

import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;

/** Tells the {@code stele.embedded.*} properties from Kubernetes' variables that resemble them. */
public final class EmbeddedNames {
  /** What Kubernetes sets in each pod for a service whose name begins with stele. */
  public static final Pattern SERVICE_VARIABLE =
      Pattern.compile("STELE(_.+)?_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT(_[0-9]+_[A-Z_]+)?)");

  public static final String VARIABLE_PREFIX = "STELE_EMBEDDED_";

  private EmbeddedNames() {}

  /** Whether the application configures an embedded node. */
  public static boolean isAnySet(Binder binder) {
    return binder
        .bind("stele.embedded", Bindable.mapOf(String.class, String.class))
        .orElse(Map.of())
        .keySet()
        .stream()
        .map(key -> VARIABLE_PREFIX + key.toUpperCase(Locale.ROOT).replaceAll("\\W+", "_"))
        .anyMatch(SERVICE_VARIABLE.asMatchPredicate().negate());
  }
}
