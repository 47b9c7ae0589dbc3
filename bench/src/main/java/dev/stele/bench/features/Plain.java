// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

/** The plain calls of one interface. Each blocks, and each value is an {@link Item}. */
interface Plain {
  /** The most operations in a transaction. */
  int BATCH = 128;

  /** The most facts in a page. */
  int PAGE = 1_000;

  void put(String key, int item) throws Exception;

  /** Puts the items from {@code first} to before {@code end} in one transaction. */
  void putAll(String prefix, int first, int end) throws Exception;

  void get(String key) throws Exception;

  /** Reads all pages, and returns the number of facts. */
  int list(String prefix) throws Exception;
}
