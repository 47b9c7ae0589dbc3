// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;

/**
 * Splits a connection's bytes into frames. A frame is a four-byte length followed by that many
 * bytes: the first is the {@link FrameCodec.FrameKind}, and the next eight are the call number.
 * Numbers are big-endian.
 */
final class FrameCodec extends ByteToMessageDecoder {
  /** Largest frame without its length. Ratis puts 4 MiB of entries at most into an append. */
  static final int MAX_BYTES = 8 << 20;

  /** The same limit for a connection that has not authenticated yet. */
  static final int MAX_HANDSHAKE_BYTES = 1 << 10;

  /** Kind and call of each frame. */
  static final int HEADER_BYTES = 1 + Long.BYTES;

  /** The call number of {@link FrameKind#WANT_COMMITS}. Release 1.2.0 sends 0, and ignores it. */
  static final long TAKES_ANNOUNCEMENTS = 1;

  /** Coding in a direct buffer allocates more than such a message has, so it is copied. */
  private static final int SMALL_BYTES = 2 << 10;

  private static final ThreadLocal<byte[]> SCRATCH =
      ThreadLocal.withInitial(() -> new byte[SMALL_BYTES]);

  private int maxBytes = MAX_HANDSHAKE_BYTES;
  private Runnable partial = () -> {};

  /** The peer has authenticated, and may now send large frames. */
  void proved(int maxFrameBytes) {
    maxBytes = maxFrameBytes;
  }

  /** Runs {@code listener} whenever bytes have arrived that do not complete their frame. */
  void onPartialFrame(Runnable listener) {
    partial = listener;
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> frames) {
    if (in.readableBytes() < Integer.BYTES) {
      return;
    }
    int length = in.getInt(in.readerIndex());
    if (length < HEADER_BYTES || length > maxBytes) {
      throw new CorruptedFrameException(
          "a frame must have " + HEADER_BYTES + " to " + maxBytes + " bytes, but has " + length);
    }
    if (in.readableBytes() < Integer.BYTES + length) {
      partial.run();
      return;
    }
    in.skipBytes(Integer.BYTES);
    frames.add(in.readRetainedSlice(length));
  }

  /** What follows a frame's header. */
  interface Payload {
    int size();

    void writeTo(CodedOutputStream out) throws IOException;
  }

  record Message(MessageLite message) implements Payload {
    @Override
    public int size() {
      return message.getSerializedSize();
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
      message.writeTo(out);
    }
  }

  /** A message that is already encoded. */
  static final class Encoded implements Payload {
    private final byte[] bytes;

    Encoded(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public int size() {
      return bytes.length;
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
      out.writeRawBytes(bytes);
    }
  }

  /** Reads the rest of {@code frame}. Finish with it before this thread handles another frame. */
  static CodedInputStream input(ByteBuf frame) {
    int bytes = frame.readableBytes();
    if (bytes > SMALL_BYTES) {
      return CodedInputStream.newInstance(frame.nioBuffer());
    }
    byte[] scratch = SCRATCH.get();
    frame.getBytes(frame.readerIndex(), scratch, 0, bytes);
    return CodedInputStream.newInstance(scratch, 0, bytes);
  }

  static ByteBuf of(ByteBufAllocator allocator, FrameKind kind, long call, MessageLite message) {
    return of(allocator, kind, call, new Message(message));
  }

  /**
   * A frame with {@code message}, which the caller owns.
   *
   * @throws IllegalArgumentException when it would be larger than {@link #MAX_BYTES}
   */
  static ByteBuf of(ByteBufAllocator allocator, FrameKind kind, long call, Payload message) {
    int bytes = message.size();
    ByteBuf frame = begin(allocator, kind, call, bytes);
    try {
      if (bytes <= SMALL_BYTES) {
        byte[] scratch = SCRATCH.get();
        message.writeTo(CodedOutputStream.newInstance(scratch, 0, bytes));
        return frame.writeBytes(scratch, 0, bytes);
      }
      int at = frame.writerIndex();
      CodedOutputStream out = CodedOutputStream.newInstance(frame.nioBuffer(at, bytes));
      message.writeTo(out);
      out.flush();
      return frame.writerIndex(at + bytes);
    } catch (IOException e) {
      frame.release();
      throw new UncheckedIOException("a buffer of the right size is too small", e);
    } catch (RuntimeException e) {
      frame.release();
      throw e;
    }
  }

  /** A frame with {@code payload}, which the caller owns. */
  static ByteBuf of(ByteBufAllocator allocator, FrameKind kind, long call, byte[] payload) {
    return begin(allocator, kind, call, payload.length).writeBytes(payload);
  }

  private static ByteBuf begin(ByteBufAllocator allocator, FrameKind kind, long call, int bytes) {
    if (bytes > MAX_BYTES - HEADER_BYTES) {
      throw new IllegalArgumentException(
          "a message of " + bytes + " bytes does not fit into a frame of " + MAX_BYTES);
    }
    return allocator
        .directBuffer(Integer.BYTES + HEADER_BYTES + bytes)
        .writeInt(HEADER_BYTES + bytes)
        .writeByte(kind.code())
        .writeLong(call);
  }

  /** What a frame carries. Its code is part of the protocol. */
  enum FrameKind {
    /** The first frame of a connection, sent by the called node. */
    CHALLENGE(1),
    /** The caller's response to the challenge. */
    CLAIM(2),
    /** The called node's proof. After it, the caller may send requests. */
    WELCOME(3),
    VOTE(4),
    ELECTION(5),
    APPEND(6),
    INSTALL(7),
    /** The response to one of the four requests above, to {@link #TERM} or to a question. */
    ANSWER(8),
    /** An error message, sent instead of a response. */
    FAILURE(9),
    /**
     * The caller's request for TLS, and the called node's acceptance. Both then restart the
     * handshake inside TLS.
     */
    TLS(10),
    /** A leader asks for the term of another node, to know whether it still leads. */
    TERM(11),
    /** A request is still arriving. Sent only to a caller that has asked for it in its claim. */
    PROGRESS(12),
    /** Clients of the called node wait for commits. Sent to the same callers as the last. */
    WANT_COMMITS(13),
    /** The only request on a connection for {@link Inquiries}. */
    QUESTION(14),
    /** A leader's term and an index, for {@link AnnouncedCommits}. It has no response. */
    ANNOUNCE(15);

    private static final FrameKind[] ALL = values();

    private final int code;

    FrameKind(int code) {
      this.code = code;
    }

    int code() {
      return code;
    }

    /** The kind with this code, or null when there is none. */
    static @Nullable FrameKind of(int code) {
      for (FrameKind kind : ALL) {
        if (kind.code == code) {
          return kind;
        }
      }
      return null;
    }
  }

  /** The error messages that frames carry instead of a response. */
  static final class Failures {
    /** Longest text. */
    static final int MAX_CHARACTERS = 256;

    private Failures() {}

    static byte[] write(@Nullable String why) {
      String text = why == null ? "" : why;
      return text.substring(0, Math.min(text.length(), MAX_CHARACTERS))
          .getBytes(StandardCharsets.UTF_8);
    }

    static String read(byte[] text) {
      return new String(text, StandardCharsets.UTF_8);
    }
  }

  /**
   * Fire-and-forget Netty operations. A failed write closes the connection, and the connection's
   * owner is notified of the close.
   */
  static final class Io {
    private Io() {}

    static void write(Channel channel, ByteBuf frame) {
      Future<?> unused = channel.write(frame, channel.voidPromise());
    }

    static void send(Channel channel, ByteBuf frame) {
      Future<?> unused = channel.writeAndFlush(frame, channel.voidPromise());
    }

    static void close(Channel channel) {
      Future<?> unused = channel.close();
    }

    /** Runs {@code step} after this time, unless the loop is closed by then. */
    static void later(EventExecutor loop, long nanos, Runnable step) {
      try {
        Future<?> unused = loop.schedule(step, nanos, TimeUnit.NANOSECONDS);
      } catch (RejectedExecutionException e) {
        if (!loop.isShuttingDown()) {
          throw e;
        }
      }
    }
  }
}
