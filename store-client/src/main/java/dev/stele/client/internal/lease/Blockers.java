// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.Selector;
import java.util.List;
import java.util.Set;

/**
 * The tickets that keep a caller out for as long as {@code enough} of them remain.
 *
 * @param tickets in order of their ids
 */
record Blockers(List<Ticket> tickets, int enough) {
  boolean block() {
    return tickets.size() >= enough;
  }

  /**
   * The ones to watch. Any {@code enough} of them would do, because one of those must go before the
   * caller can enter. The last ones go last, and with twice as many, not every release is a wakeup.
   */
  Blockers nearest() {
    int first = (int) Math.max(0, tickets.size() - (2L * enough - 1));
    return new Blockers(List.copyOf(tickets.subList(first, tickets.size())), enough);
  }

  Blockers among(List<Ticket> left) {
    return new Blockers(left.stream().filter(Set.copyOf(tickets)::contains).toList(), enough);
  }

  Selector range(String queue) {
    return Ticket.during(queue, tickets.get(0).time(), tickets.get(tickets.size() - 1).time());
  }
}
