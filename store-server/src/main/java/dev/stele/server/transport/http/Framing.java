// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.RequestBytes;
import io.netty.buffer.ByteBuf;

/** Finds the requests in the body of one call. */
interface Framing {
  /**
   * The capacity that {@code request} needs for the next {@link #read} from {@code in}: the whole
   * request's, if its length is known. May consume what precedes the request.
   *
   * @throws RefusedException if it is malformed or too large
   */
  int sizeAfter(ByteBuf in, ByteBuf request);

  /**
   * Moves bytes of the current request from {@code in} to {@code request}, after {@link
   * #sizeAfter}.
   *
   * @return whether the request is complete
   */
  boolean read(ByteBuf in, ByteBuf request);

  /** Whether a request has begun and is not complete. */
  boolean isPartial();

  /** Whether {@link #end} would complete a request or refuse one. */
  default boolean needsDemandToEnd() {
    return isPartial();
  }

  /**
   * The body has ended. Called once.
   *
   * @return whether that completes a request, which may be empty
   * @throws RefusedException if it cuts one off
   */
  boolean end();

  private static RefusedException malformed(String why) {
    return new RefusedException(Reason.INVALID_FIELD, "request", why);
  }

  private static void requireAtMost(int maxBytes, long bytes) {
    if (bytes > maxBytes) {
      throw new RefusedException(RequestBytes.tooLarge(maxBytes));
    }
  }

  /** gRPC's framing: a compression flag and a length precede each message. */
  final class LengthPrefixed implements Framing {
    static final int PREFIX_BYTES = 5;

    private int prefixBytes;
    private long prefix;
    private int missing;
    private final boolean mayBeCompressed;
    private boolean compressed;

    LengthPrefixed(boolean mayBeCompressed) {
      this.mayBeCompressed = mayBeCompressed;
    }

    /** Whether the last request is compressed. */
    boolean isCompressed() {
      return compressed;
    }

    @Override
    public int sizeAfter(ByteBuf in, ByteBuf request) {
      while (prefixBytes < PREFIX_BYTES && in.isReadable()) {
        prefix = prefix << Byte.SIZE | in.readUnsignedByte();
        if (++prefixBytes == PREFIX_BYTES) {
          missing = length();
        }
      }
      return request.readableBytes() + missing;
    }

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      if (prefixBytes < PREFIX_BYTES) {
        return false;
      }
      int count = Math.min(missing, in.readableBytes());
      if (count > 0) {
        request.writeBytes(in, count);
      }
      missing -= count;
      if (missing == 0) {
        prefixBytes = 0;
        prefix = 0;
      }
      return missing == 0;
    }

    private int length() {
      long flags = prefix >> Integer.SIZE;
      compressed = flags == 1;
      if (flags > (mayBeCompressed ? 1 : 0)) {
        throw malformed("the request is marked as compressed, but the call has no grpc-encoding");
      }
      requireAtMost(ApiSettings.REQUEST_MAX_BYTES, Integer.toUnsignedLong((int) prefix));
      return (int) prefix;
    }

    @Override
    public boolean isPartial() {
      return prefixBytes > 0;
    }

    @Override
    public boolean end() {
      if (isPartial()) {
        throw malformed("the request ends in the middle of a message");
      }
      return false;
    }
  }

  /** The whole body is one request. */
  final class WholeBody implements Framing {
    private final long declaredBytes;
    private boolean partial = true;

    /**
     * @param declaredBytes 0 if the length is unknown
     */
    WholeBody(long declaredBytes) {
      this.declaredBytes = declaredBytes;
    }

    @Override
    public int sizeAfter(ByteBuf in, ByteBuf request) {
      long bytes = Math.max(declaredBytes, (long) request.readableBytes() + in.readableBytes());
      requireAtMost(CallLimits.JSON_MAX_BYTES, bytes);
      return (int) bytes;
    }

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      request.writeBytes(in);
      return false;
    }

    @Override
    public boolean isPartial() {
      return partial;
    }

    @Override
    public boolean end() {
      partial = false;
      return true;
    }
  }

  /**
   * JSON objects with any white space between them. It only finds where each ends, and leaves the
   * syntax to the dialect. A body without any object is one empty request.
   */
  final class JsonObjects implements Framing {
    /** The end of an object is unknown, so its buffer starts small. */
    private static final int STEP_BYTES = 512;

    private int depth;
    private boolean inString;
    private boolean escaped;
    private boolean anyRequest;

    @Override
    public int sizeAfter(ByteBuf in, ByteBuf request) {
      if (depth == 0 && !findStart(in)) {
        return 0;
      }
      requireAtMost(CallLimits.JSON_MAX_BYTES, request.readableBytes() + 1L);
      int more = Math.min(in.readableBytes(), STEP_BYTES);
      return Math.min(request.readableBytes() + more, CallLimits.JSON_MAX_BYTES);
    }

    @Override
    public boolean needsDemandToEnd() {
      return isPartial() || !anyRequest;
    }

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      int most = Math.min(in.readableBytes(), request.writableBytes());
      if (most == 0) {
        return false;
      }
      int count = 0;
      do {
        scan(in.getByte(in.readerIndex() + count++));
      } while (depth > 0 && count < most);
      request.writeBytes(in, count);
      anyRequest = true;
      return depth == 0;
    }

    private static boolean findStart(ByteBuf in) {
      int start =
          in.forEachByte(next -> next == ' ' || next == '\n' || next == '\r' || next == '\t');
      in.readerIndex(start < 0 ? in.writerIndex() : start);
      if (start >= 0 && in.getByte(start) != '{') {
        throw malformed("each request of a stream must be a JSON object");
      }
      return start >= 0;
    }

    private void scan(byte next) {
      if (escaped) {
        escaped = false;
      } else if (next == '"') {
        inString = !inString;
      } else if (inString) {
        escaped = next == '\\';
      } else if (next == '{') {
        depth++;
      } else if (next == '}') {
        depth--;
      }
    }

    @Override
    public boolean isPartial() {
      return depth > 0;
    }

    @Override
    public boolean end() {
      if (isPartial()) {
        throw malformed("the request ends in the middle of a JSON object");
      }
      return !anyRequest;
    }
  }
}
