// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.internal;

import java.util.Map;

/** A bean that adds details to the health component {@code stele}, without changing its status. */
public interface HealthDetails {
  void addTo(Map<String, Object> details);
}
