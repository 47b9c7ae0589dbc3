// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.check;

import dev.stele.client.Selector;
import java.util.Arrays;
import java.util.Objects;

/** Checks selectors, as {@link Names} checks names. */
public final class Selectors {
  private Selectors() {}

  /** Returns {@code selector} if it can select a key. */
  public static Selector check(Selector selector) {
    checkKey(Objects.requireNonNull(selector, "selector"));
    if (selector instanceof Selector.Prefix one && !one.prefix().isEmpty()) {
      Names.startOfKey(one.prefix());
    } else if (selector instanceof Selector.Range range && !range.to().isEmpty()) {
      boolean ordered =
          Arrays.compareUnsigned(Names.utf8(range.from()), Names.utf8(range.to())) < 0;
      Names.require(
          ordered, "the end of the range", "must be after '" + range.from() + "'", range.to());
    }
    return selector;
  }

  /** Checks the key of a {@link Selector#key}, and accepts any other selector. */
  public static void checkKey(Selector selector) {
    if (selector instanceof Selector.Range range && range.to().equals(range.from() + '\0')) {
      String key = range.from();
      Names.startOfKey(key);
      Names.require(key.contains("/") && !key.endsWith("/"), "the key", "must be kind/name", key);
    }
  }
}
