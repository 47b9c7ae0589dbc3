// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/** What is repeated. */
public enum LoadOperation {
  /** Each client writes its own keys in turn. */
  PUT,
  /** Each client reads its own keys in turn, which are written before. */
  GET,
  /** The same, with local reads. */
  LOCAL_GET
}
