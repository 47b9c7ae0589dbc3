// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.LeaseRef;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses {@code LEASE:TOKEN}. A lease name may contain colons, so the last one is the separator.
 */
public final class LeaseArgument implements ITypeConverter<LeaseRef> {
  @Override
  public LeaseRef convert(String text) {
    int colon = text.lastIndexOf(':');
    try {
      long token = colon < 1 ? 0 : Long.parseLong(text.substring(colon + 1));
      if (token >= 1) {
        return new LeaseRef(text.substring(0, colon), token);
      }
    } catch (NumberFormatException notANumber) {
      // Reported below, with the correct format.
    }
    throw new TypeConversionException(
        "'" + text + "' is not LEASE:TOKEN, as in controllers/scheduler:41");
  }
}
