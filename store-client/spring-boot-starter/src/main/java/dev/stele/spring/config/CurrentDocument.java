// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.AbstractMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The map behind a document's property source. A refresh switches its contents, because libraries
 * such as Jasypt wrap the property source, and replacing that would remove the wrapper.
 */
final class CurrentDocument extends AbstractMap<String, Object> {
  volatile ImportedDocument version;

  /** Why the startup did not use the store's version. */
  final @Nullable String startupProblem;

  CurrentDocument(ImportedDocument version, @Nullable Throwable startupFailure) {
    this.version = version;
    this.startupProblem = startupFailure == null ? null : startupFailure.getMessage();
  }

  @Override
  public @Nullable Object get(Object property) {
    return version.getSource().get(property);
  }

  @Override
  public boolean containsKey(Object property) {
    return version.getSource().containsKey(property);
  }

  @Override
  public Set<String> keySet() {
    return version.getSource().keySet();
  }

  @Override
  public Set<Map.Entry<String, Object>> entrySet() {
    return version.getSource().entrySet();
  }
}
