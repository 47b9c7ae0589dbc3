// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;

/** A value of about 130 bytes. Every tenth item is on the host {@code h0}. */
record Item(String host, int size, String note) {
  /** A kind without a schema. */
  static final FactKind<Item> KIND = Kinds.json("item", Item.class);

  static Item of(int number) {
    return new Item("h" + number % 10, number, "0123456789".repeat(10));
  }

  static String json(int number) {
    Item item = of(number);
    return "{\"host\":\""
        + item.host
        + "\",\"size\":"
        + number
        + ",\"note\":\""
        + item.note
        + "\"}";
  }
}
