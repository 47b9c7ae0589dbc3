// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Message;
import dev.stele.proto.v1.WatchEvent;
import dev.stele.proto.v1.WatchEvents;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.transport.http.JsonCodec;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;

/**
 * A watch as server-sent events. An event has an id only if it completes its revision, so a client
 * that resumes from the last id misses nothing.
 */
record EventStreamCodec(MessageWriter writer, WatchRequest watch) implements JsonCodec {
  static final String TYPE = "text/event-stream";

  @Override
  public Message decode(Message prototype, RequestHead head, byte[] json) {
    KeyCodec.refuseBody(head, json);
    return watch;
  }

  @Override
  public void encode(Message message, OutputStream out) throws IOException {
    WatchResponse response = (WatchResponse) message;
    KeyWatches.problem(response)
        .ifPresent(problem -> {
          throw KeyWatches.refusal(problem);
        });
    if (response.hasCreated()) {
      long revision = response.getCreated().getNextRevision() - 1;
      event("retry: 1000\nevent: created\nid: " + revision + "\n", response.getCreated(), out);
    } else if (response.hasProgress()) {
      event(
          "event: progress\nid: " + response.getProgress().getRevision() + "\n",
          response.getProgress(),
          out);
    } else {
      changes(response.getEvents(), out);
    }
  }

  private void changes(WatchEvents changes, OutputStream out) throws IOException {
    for (int i = 0; i < changes.getEventsCount(); i++) {
      WatchEvent change = changes.getEvents(i);
      long revision = change.getFact().getModRevision();
      boolean completes =
          i + 1 < changes.getEventsCount()
              ? changes.getEvents(i + 1).getFact().getModRevision() != revision
              : !changes.getFragment();
      event(completes ? "id: " + revision + "\n" : "", change, out);
    }
  }

  private void event(String fields, Message data, OutputStream out) throws IOException {
    out.write((fields + "data: ").getBytes(UTF_8));
    writer.writeLine(data, out);
    out.write('\n');
  }

  @Override
  public String streamContentType() {
    return TYPE;
  }

  @Override
  public Reply error(Status status, Metadata trailers) {
    return JsonErrors.reply(status, trailers);
  }

  @Override
  public byte[] errorLine(Status status, Metadata trailers) {
    return ("event: error\ndata: " + JsonErrors.text(status, trailers) + "\n\n").getBytes(UTF_8);
  }
}
