// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.informer.Change;
import java.util.List;

/**
 * The changes of one fact that wake a key.
 *
 * @param latest the last change
 * @param earlier the versions before its result, any of which a reconciliation may have seen
 */
record Trigger(Change latest, List<Fact<byte[]>> earlier) {
  static Trigger of(Change change) {
    return new Trigger(change, change.before().stream().toList());
  }
}
