// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.MessageBytes;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;

/** Finds the requests in the body of one call. */
interface Framing {
  /**
   * Moves bytes of the current request from {@code in} to {@code request}. Consumes at least one.
   *
   * @return whether the request is complete
   * @throws RefusedException if it is malformed or too large
   */
  boolean read(ByteBuf in, ByteBuf request);

  /** Whether a request has begun and is not complete. */
  boolean isPartial();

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
      throw new RefusedException(MessageBytes.tooLarge(maxBytes));
    }
  }

  /** gRPC's framing: a compression flag and a length precede each message. */
  final class LengthPrefixed implements Framing {
    static final int PREFIX_BYTES = 5;

    private int prefixBytes;
    private long prefix;
    private int missing;

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      while (prefixBytes < PREFIX_BYTES) {
        if (!in.isReadable()) {
          return false;
        }
        prefix = prefix << Byte.SIZE | in.readUnsignedByte();
        if (++prefixBytes == PREFIX_BYTES) {
          missing = length(prefix);
        }
      }
      int count = Math.min(missing, in.readableBytes());
      request.writeBytes(in, count);
      missing -= count;
      if (missing == 0) {
        prefixBytes = 0;
        prefix = 0;
      }
      return missing == 0;
    }

    private static int length(long prefix) {
      if (prefix >> Integer.SIZE != 0) {
        throw malformed("the request is compressed, which this listener does not support");
      }
      requireAtMost(ApiSettings.REQUEST_MAX_BYTES, prefix);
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
    private boolean partial = true;

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      requireAtMost(
          CallLimits.TRANSPORT_MAX_BYTES, (long) request.readableBytes() + in.readableBytes());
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
    private int depth;
    private boolean inString;
    private boolean escaped;
    private boolean anyRequest;

    @Override
    public boolean read(ByteBuf in, ByteBuf request) {
      if (depth == 0 && !findStart(in)) {
        return false;
      }
      int count = 0;
      do {
        scan(in.getByte(in.readerIndex() + count++));
      } while (depth > 0 && count < in.readableBytes());
      requireAtMost(CallLimits.TRANSPORT_MAX_BYTES, (long) request.readableBytes() + count);
      request.writeBytes(in, count);
      anyRequest = true;
      return depth == 0;
    }

    private static boolean findStart(ByteBuf in) {
      for (; in.isReadable(); in.skipBytes(1)) {
        byte next = in.getByte(in.readerIndex());
        if (next == '{') {
          return true;
        }
        if (next != ' ' && next != '\n' && next != '\r' && next != '\t') {
          throw malformed("each request of a stream must be a JSON object");
        }
      }
      return false;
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
