// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.InitialFacts;
import dev.stele.proto.v1.ReportApplied;
import dev.stele.proto.v1.WatchCreated;
import dev.stele.proto.v1.WatchEnded;
import dev.stele.proto.v1.WatchEvents;
import dev.stele.proto.v1.WatchProblem;
import dev.stele.proto.v1.WatchProgress;
import dev.stele.proto.v1.WatchRefused;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.api.grpc.parse.WatchParser;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.ErrorTable;
import dev.stele.server.transport.call.RequestWindow;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import dev.stele.server.watch.WatchError;
import dev.stele.server.watch.WatchManager;
import dev.stele.server.watch.WatchMessage;
import dev.stele.server.watch.WatchSink;
import dev.stele.server.watch.WatchSpec;
import dev.stele.server.watch.WatchStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Serves the watch streams. An invalid request gets an error response, and the stream's other
 * watches continue. The stream fails only if the caller expects another cluster or epoch, or sends
 * a message that is not a request.
 */
public final class WatchService implements StreamMethod<WatchRequest> {
  private final WatchManager watches;
  private final ResponseHeaders headers;
  private final SharedHeader header;

  public WatchService(ServerContext context, ResponseHeaders headers) {
    this.watches = context.watches();

    this.headers = headers;
    this.header = new SharedHeader(context, headers);
  }

  @Override
  public RequestListener<WatchRequest> open(ResponseStream responses) {
    return new Requests(responses.source().caller().principal(), responses);
  }

  private final class Requests implements RequestListener<WatchRequest> {
    private final RequestWindow window;
    private final WatchStream stream;
    private boolean checked;

    Requests(Principal caller, ResponseStream responses) {
      window = new RequestWindow(responses);
      stream = watches.open(new ResponseSink(caller, responses, window, header));
    }

    @Override
    public void request(WatchRequest request) {
      if (!checked || request.hasHeader()) {
        headers.checkRead(request.getHeader());
        checked = true;
      }
      long watchId = watchId(request);
      try {
        window.add(parse(request, watchId));
      } catch (RefusedException wrong) {
        window.add(() -> stream.refuse(watchId, problem(wrong.failure())));
      }
    }

    /** Returns what passes the request to the stream. */
    private Runnable parse(WatchRequest request, long watchId) {
      return switch (request.getRequestCase()) {
        case CREATE -> create(request.getCreate());
        case CANCEL -> () -> stream.cancel(watchId);
        case PROGRESS -> () -> stream.progress(watchId);
        case REPORT -> report(request.getReport());
        case REQUEST_NOT_SET ->
            throw new RefusedException(
                Reason.INVALID_FIELD, "request", "request is empty or of an unknown type");
      };
    }

    private Runnable create(CreateWatch create) {
      WatchSpec spec = WatchParser.create(create);
      return () -> stream.create(spec);
    }

    private Runnable report(ReportApplied report) {
      long revision = WatchParser.reported(report);
      return () -> stream.report(report.getWatchId(), revision, report.getRefusal());
    }

    @Override
    public void ready() {

      stream.ready();
    }

    /**
     * The watches continue, because grpcurl and most HTTP clients send their whole request first.
     * Every released Java client cancels its watches before this, and the call 2 s later.
     */
    @Override
    public void finished() {
      window.flush();
      stream.drain();
    }

    @Override
    public void expired() {
      window.flush();
      stream.finish();
    }

    @Override
    public void closed() {
      window.flush();
      stream.gone();
    }
  }

  private static long watchId(WatchRequest request) {
    return switch (request.getRequestCase()) {
      case CREATE -> request.getCreate().getWatchId();
      case CANCEL -> request.getCancel().getWatchId();
      case PROGRESS -> request.getProgress().getWatchId();
      case REPORT -> request.getReport().getWatchId();
      case REQUEST_NOT_SET -> 0;
    };
  }

  private static WatchError problem(Failure failure) {
    return WatchError.of(failure.reason(), failure.field(), failure.message());
  }

  /** Sends the messages of watches as responses of one call. */
  static final class ResponseSink implements WatchSink {
    /** Maximum size of four tags, a watch id and two lengths. */
    private static final int PREFIX_MAX_BYTES = 40;

    /** Maximum size of each additional watch id. */
    private static final int ID_MAX_BYTES = 10;

    /** The encoded field {@code fragment = true} of {@link WatchEvents}. */
    private static final Bytes FRAGMENT = fragment();

    private final Principal caller;
    private final ResponseStream responses;
    private final RequestWindow window;
    private final SharedHeader header;

    ResponseSink(
        Principal caller, ResponseStream responses, RequestWindow window, SharedHeader header) {
      this.window = window;
      this.caller = caller;
      this.responses = responses;
      this.header = header;
    }

    @Override
    public Principal caller() {
      return caller;
    }

    @Override
    public boolean isReady() {
      return responses.isReady();
    }

    @Override
    public Account memory() {
      return responses.memory();
    }

    @Override
    public @Nullable Reservation reserve(long bytes) {
      return responses.reserve(bytes);
    }

    @Override
    public void send(long watchId, WatchMessage message) {
      if (message instanceof WatchMessage.Events events) {
        sendToAll(List.of(watchId), events);
      } else {
        responses.send(
            List.of(header.bytes(), Bytes.wrap(response(watchId, message).toByteArray())));
      }
    }

    @Override
    public void sendToAll(List<Long> watchIds, WatchMessage.Events events) {
      List<Bytes> parts = new ArrayList<>(events.events().size() + 3);
      parts.add(header.bytes());
      addEvents(parts, watchIds, events);
      responses.send(parts);
    }

    /**
     * Appends the encoded events, which all watches share, after the ids of the receiving watches.
     */
    private static void addEvents(
        List<Bytes> parts, List<Long> watchIds, WatchMessage.Events events) {
      long size = events.fragment() ? FRAGMENT.length() : 0;
      for (Bytes event : events.events()) {
        size += event.length();
      }
      byte[] prefix = new byte[PREFIX_MAX_BYTES + ID_MAX_BYTES * watchIds.size()];
      CodedOutputStream output = CodedOutputStream.newInstance(prefix);
      try {
        output.writeUInt64(WatchResponse.WATCH_ID_FIELD_NUMBER, watchIds.get(0));
        writeMore(output, watchIds.subList(1, watchIds.size()));
        output.writeTag(WatchResponse.EVENTS_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        output.writeUInt64NoTag(size);
      } catch (IOException e) {
        throw new IllegalStateException("an array does not fail", e);
      }
      parts.add(Bytes.wrap(Arrays.copyOf(prefix, output.getTotalBytesWritten())));
      parts.addAll(events.events());
      if (events.fragment()) {
        parts.add(FRAGMENT);
      }
    }

    private static void writeMore(CodedOutputStream output, List<Long> watchIds)
        throws IOException {
      if (!watchIds.isEmpty()) {
        int size = watchIds.stream().mapToInt(CodedOutputStream::computeUInt64SizeNoTag).sum();
        output.writeTag(
            WatchResponse.MORE_WATCH_IDS_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        output.writeUInt32NoTag(size);
        for (long id : watchIds) {
          output.writeUInt64NoTag(id);
        }
      }
    }

    private static Bytes fragment() {
      return Bytes.wrap(WatchEvents.newBuilder().setFragment(true).build().toByteArray());
    }

    private static WatchResponse response(long watchId, WatchMessage message) {
      WatchResponse.Builder response = WatchResponse.newBuilder().setWatchId(watchId);
      if (message instanceof WatchMessage.Created created) {
        response.setCreated(
            WatchCreated.newBuilder()
                .setNextRevision(created.nextRevision())
                .setNarrowed(created.narrowed()));
      } else if (message instanceof WatchMessage.Initial page) {
        response.setInitial(initial(page));
      } else if (message instanceof WatchMessage.Progress progress) {
        response.setProgress(
            WatchProgress.newBuilder()
                .setRevision(progress.revision())
                .setLeaderKnown(progress.leaderKnown()));
      } else if (message instanceof WatchMessage.Refused refused) {
        response.setRefused(WatchRefused.newBuilder().setProblem(problem(refused.problem())));
      } else if (message instanceof WatchMessage.Ended ended) {
        WatchEnded.Builder end = WatchEnded.newBuilder();
        ended.problem().ifPresent(why -> end.setProblem(problem(why)));
        response.setEnded(end);
      }
      return response.build();
    }

    private static InitialFacts initial(WatchMessage.Initial page) {
      InitialFacts.Builder facts =
          InitialFacts.newBuilder().setRevision(page.revision()).setLast(page.last());
      page.facts().forEach(fact -> facts.addFacts(ResponseMessages.fact(fact)));
      return facts.build();
    }

    private static WatchProblem problem(WatchError problem) {
      return WatchProblem.newBuilder()
          .setReason(problem.reason().name())
          .setField(problem.field())
          .setMessage(problem.message())
          .setFloor(problem.floor())
          .setRetryAfterMillis(ErrorTable.of(problem.reason()).retryDelayMillis())
          .build();
    }

    @Override
    public void taken() {
      window.handled();
    }

    @Override
    public void end() {
      responses.end();
    }
  }

  /**
   * The encoded header of all responses. Thousands of watches may send the same revision, so it is
   * encoded once for each revision. Its other fields, like the leader, are 10 ms old at most.
   */
  static final class SharedHeader {
    private static final Duration FRESH = Duration.ofMillis(10);

    private final ServerContext context;
    private final ResponseHeaders headers;
    private volatile @Nullable Encoded last;

    SharedHeader(ServerContext context, ResponseHeaders headers) {
      this.context = context;
      this.headers = headers;
    }

    private record Encoded(long revision, long nanos, Bytes bytes) {}

    /** The header, encoded as a field of the response. */
    Bytes bytes() {
      StoreMeta meta = context.store().meta();
      long now = context.ticker().nanos();
      Encoded known = last;
      if (known == null
          || known.revision() != meta.revision()
          || now - known.nanos() > FRESH.toNanos()) {
        Bytes bytes = WatchEncoder.field(WatchResponse.HEADER_FIELD_NUMBER, headers.header(meta));
        known = new Encoded(meta.revision(), now, bytes);
        last = known;
      }
      return known.bytes();
    }
  }
}
