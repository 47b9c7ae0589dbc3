// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.util.Calendar;
import java.util.Date;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Compares objects of the JDK and Jackson, whose fields are not accessible. Equal JSON is not
 * enough: what Jackson omits or changes when it writes a value is also missing from the copy's
 * JSON.
 */
final class LibraryValues {
  private LibraryValues() {}

  /** Whether two objects that are not equal count as the same value if their JSON is equal. */
  @SuppressWarnings("JavaUtilDate") // applications still store it
  static boolean mayBeSame(Object value, Object copy) throws NoSuchMethodException {
    // Without a declared type, a Long may come back as an Integer, but an Instant not as a String.
    if (value instanceof Number) {
      return copy instanceof Number;
    }
    if (value instanceof CharSequence || value instanceof Character) {
      return value.toString().equals(copy.toString());
    }
    if (value.getClass().isArray()) {
      return copy instanceof List;
    }
    if (value instanceof Date one && copy instanceof Date other) {
      // Only a Timestamp has more than milliseconds. The module java.sql may be absent.
      return one.getClass().getName().equals("java.sql.Timestamp")
          ? one.toInstant().equals(other.toInstant())
          : one.getTime() == other.getTime();
    }
    if (value instanceof Calendar one && copy instanceof Calendar other) {
      return one.getCalendarType().equals(other.getCalendarType())
          && one.getTimeZone().hasSameRules(other.getTimeZone());
    }
    if (value instanceof Pattern one && copy instanceof Pattern other) {
      return one.flags() == other.flags();
    }
    if (TypeTraits.isDatabind(value.getClass()) || value.getClass() == Object.class) {
      // A tree is nothing but its JSON.
      return !(copy instanceof String);
    }
    return value.getClass() == copy.getClass()
        && !hasEquals(value)
        && text(value).equals(text(copy));
  }

  static boolean hasEquals(Object value) throws NoSuchMethodException {
    return value.getClass().getMethod("equals", Object.class).getDeclaringClass() != Object.class;
  }

  /** Empty for an object that prints its identity, such as a lock or an executor: it is no data. */
  private static String text(Object value) {
    String text = value.toString();
    return text.contains("@" + Integer.toHexString(value.hashCode())) ? "" : text;
  }
}
