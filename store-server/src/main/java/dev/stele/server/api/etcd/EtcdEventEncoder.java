// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.watch.EventEncoder;
import java.util.Optional;

/** Encodes each event as a field of {@link WatchResponse}, so a response is their concatenation. */
final class EtcdEventEncoder implements EventEncoder {
  @Override
  public Bytes event(Change change) {
    return event(change, Optional.empty());
  }

  @Override
  public Bytes event(Change change, Optional<Fact> previous) {
    Event.Builder event = Event.newBuilder();
    if (change instanceof Change.Put put) {
      event.setKv(KeyValues.of(put.fact()));
    } else {
      event
          .setType(Event.EventType.DELETE)
          .getKvBuilder()
          .setKey(UnsafeByteOperations.unsafeWrap(EtcdKeys.decode(change.key()).unsafeArray()))
          .setModRevision(change.at().revision());
    }
    previous.ifPresent(fact -> event.setPrevKv(KeyValues.of(fact)));
    return Bytes.wrap(WatchResponse.newBuilder().addEvents(event).build().toByteArray());
  }
}
