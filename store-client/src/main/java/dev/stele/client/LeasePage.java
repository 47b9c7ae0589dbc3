// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * A page of held leases, in name order.
 *
 * @param leases the leases on this page
 * @param more whether more leases follow the last one
 * @param info the node that responded
 */
public record LeasePage(List<LeaseInfo> leases, boolean more, ResponseInfo info) {
  public LeasePage {
    leases = List.copyOf(leases);
  }
}
