// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.client.Expect;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.PageOptions;
import dev.stele.client.PageToken;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.FindRequest;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.HistoryRequest;
import dev.stele.proto.v1.KeyRange;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.RequestHeader;
import java.util.List;
import java.util.Optional;

/** Makes the messages of requests. Keys and bodies are wrapped, not copied. */
public final class Requests {
  /** The largest limit of a page. */
  public static final int FULL_PAGE = 1_000;

  private Requests() {}

  public static PutRequest put(
      RequestHeader header, FactKey<?> key, byte[] body, PutOptions options) {
    PutRequest.Builder request =
        PutRequest.newBuilder().setHeader(header).setKey(bytes(key)).setBody(bytes(body));
    Expect expect = options.expect();
    // Not a switch: linking a process's first pattern switch would add 3 ms to each `stele put`.
    if (expect instanceof Expect.AtRevision at) {
      request.setIfRevision(at.revision());
    } else if (expect == Expect.absent()) {
      request.setIfAbsent(true);
    }
    options.lease().ifPresent(lease -> request.setLease(lease(lease)));
    request.setUnbind(options.unbinds());
    for (LeaseRef guard : options.guards()) {
      request.addGuards(lease(guard));
    }
    return request.build();
  }

  public static DeleteRequest delete(
      RequestHeader header, FactKey<?> key, Expect expect, List<LeaseRef> guards) {
    DeleteRequest.Builder request = DeleteRequest.newBuilder().setHeader(header).setKey(bytes(key));
    if (expect instanceof Expect.AtRevision at) {
      request.setIfRevision(at.revision());
    }
    guards.forEach(guard -> request.addGuards(lease(guard)));
    return request.build();
  }

  public static DeleteRequest deleteAll(
      RequestHeader header, Selector selector, List<LeaseRef> guards) {
    DeleteRequest.Builder request = DeleteRequest.newBuilder().setHeader(header);
    if (selector instanceof Selector.Range range) {
      request.setRange(range(range));
    } else {
      request.setPrefix(prefix(selector));
    }
    guards.forEach(guard -> request.addGuards(lease(guard)));
    return request.build();
  }

  public static GetRequest get(RequestHeader header, FactKey<?> key, ReadMode mode) {
    return GetRequest.newBuilder()
        .setHeader(header)
        .setKey(bytes(key))
        .setRead(Reads.message(mode))
        .build();
  }

  public static ListRequest list(RequestHeader header, Selector selector, PageOptions options) {
    ListRequest.Builder request =
        ListRequest.newBuilder()
            .setHeader(header)
            .setRead(Reads.message(Reads.ofPage(options.mode(), options.from())))
            .setLimit(pageLimit(options.limit()))
            .setKeysOnly(options.keysOnly());
    // Not a switch: linking a process's first pattern switch would add 3 ms to each `stele list`.
    if (selector instanceof Selector.Range range) {
      request.setRange(range(range));
    } else if (selector instanceof Selector.Prefix) {
      request.setPrefix(prefix(selector));
    }
    options.from().ifPresent(token -> request.setPageToken(bytes(token.bytes())));
    return request.build();
  }

  public static FindRequest find(RequestHeader header, Selector selector, PageOptions options) {
    ListRequest list = list(header, selector, options);
    FindRequest.Builder request =
        FindRequest.newBuilder()
            .setHeader(header)
            .setRead(list.getRead())
            .setLimit(list.getLimit())
            .setKeysOnly(list.getKeysOnly())
            .setPageToken(list.getPageToken())
            .addAllWhere(options.filter().conditions());
    if (list.hasRange()) {
      request.setRange(list.getRange());
    } else if (list.hasPrefix()) {
      request.setPrefix(list.getPrefix());
    }
    return request.build();
  }

  public static HistoryRequest history(RequestHeader header, FactKey<?> key, PageOptions options) {
    HistoryRequest.Builder request =
        HistoryRequest.newBuilder()
            .setHeader(header)
            .setKey(bytes(key))
            .setRead(Reads.message(Reads.ofPage(options.mode(), options.from())))
            .setLimit(pageLimit(options.limit()));
    options.from().ifPresent(token -> request.setPageToken(bytes(token.bytes())));
    return request.build();
  }

  /** A request without a limit asks for the whole list, so a page always states one. */
  public static int pageLimit(int limit) {
    return limit == 0 ? FULL_PAGE : limit;
  }

  public static ByteString bytes(FactKey<?> key) {
    return UnsafeByteOperations.unsafeWrap(key.utf8());
  }

  public static ByteString bytes(byte[] bytes) {
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  /** A lease with its token. */
  public static dev.stele.proto.v1.LeaseRef lease(LeaseRef lease) {
    return dev.stele.proto.v1.LeaseRef.newBuilder()
        .setName(lease.name())
        .setToken(lease.token())
        .build();
  }

  /** A range. */
  public static KeyRange range(Selector.Range range) {
    return KeyRange.newBuilder()
        .setFrom(ByteString.copyFromUtf8(range.from()))
        .setTo(ByteString.copyFromUtf8(range.to()))
        .build();
  }

  /**
   * The prefix of a selector. It is empty for all keys, which the server rejects where that is too
   * broad.
   */
  public static ByteString prefix(Selector selector) {
    return selector instanceof Selector.Prefix prefix
        ? ByteString.copyFromUtf8(prefix.prefix())
        : ByteString.EMPTY;
  }

  /** Translates read modes. */
  public static final class Reads {
    private static final dev.stele.proto.v1.ReadMode LINEARIZABLE =
        dev.stele.proto.v1.ReadMode.newBuilder()
            .setLinearizable(dev.stele.proto.v1.ReadMode.Linearizable.getDefaultInstance())
            .build();
    private static final dev.stele.proto.v1.ReadMode LOCAL =
        dev.stele.proto.v1.ReadMode.newBuilder()
            .setLocal(dev.stele.proto.v1.ReadMode.Local.getDefaultInstance())
            .build();

    private Reads() {}

    public static dev.stele.proto.v1.ReadMode message(ReadMode mode) {
      // Not a switch: linking a process's first pattern switch would add 3 ms to each `stele get`.
      if (mode instanceof ReadMode.AtLeast atLeast) {
        return dev.stele.proto.v1.ReadMode.newBuilder().setAtLeast(atLeast.revision()).build();
      }
      if (mode instanceof ReadMode.At at) {
        return dev.stele.proto.v1.ReadMode.newBuilder().setAt(at.revision()).build();
      }
      return mode == ReadMode.local() ? LOCAL : LINEARIZABLE;
    }

    public static boolean isLinearizable(ReadMode mode) {
      return mode == ReadMode.linearizable();
    }

    public static Route route(ReadMode mode) {
      return isLinearizable(mode) ? Route.LEADER : Route.ANY;
    }

    /**
     * Returns the mode for a page. After the first page the token names the revision, so any node
     * that has applied it can answer.
     */
    public static ReadMode ofPage(ReadMode mode, Optional<PageToken> from) {
      return from.isEmpty() || mode instanceof ReadMode.At
          ? mode
          : ReadMode.atLeast(from.get().revision());
    }
  }
}
