// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.server.api.grpc.parse.RequestFields;
import dev.stele.server.api.grpc.parse.WatchParser;
import dev.stele.server.core.model.Key;
import dev.stele.server.watch.Selector;
import java.util.Optional;

/**
 * Selects the named watchers of a query.
 *
 * @param selector a watcher must have exactly this selector; empty for any
 * @param key a watcher's selector must cover this key; empty for any
 */
public record WatcherFilter(Optional<Selector> selector, Optional<Key> key) {
  public static WatcherFilter parse(boolean hasSelector, WatchSelector selector, ByteString key) {
    return new WatcherFilter(
        hasSelector ? Optional.of(WatchParser.selector(selector, "selector")) : Optional.empty(),
        key.isEmpty() ? Optional.empty() : Optional.of(RequestFields.key(key, "key")));
  }

  public boolean includes(Selector watched) {
    return selector.map(watched::equals).orElse(true) && key.map(watched::selects).orElse(true);
  }
}
