// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static com.google.protobuf.CodedOutputStream.computeByteArraySize;
import static com.google.protobuf.CodedOutputStream.computeFixed64Size;
import static com.google.protobuf.CodedOutputStream.computeMessageSize;
import static com.google.protobuf.CodedOutputStream.computeTagSize;
import static com.google.protobuf.CodedOutputStream.computeUInt32Size;
import static com.google.protobuf.CodedOutputStream.computeUInt32SizeNoTag;
import static com.google.protobuf.CodedOutputStream.computeUInt64Size;
import static com.google.protobuf.WireFormat.WIRETYPE_FIXED64;
import static com.google.protobuf.WireFormat.WIRETYPE_LENGTH_DELIMITED;
import static com.google.protobuf.WireFormat.WIRETYPE_VARINT;
import static dev.stele.proto.log.v1.Command.PUT_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Command.SESSION_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Command.VERSION_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Entry.COMMANDS_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Entry.FORMAT_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Entry.STAMP_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Put.BODY_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Put.IF_ABSENT_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Put.IF_REVISION_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Put.KEY_FIELD_NUMBER;
import static dev.stele.proto.log.v1.SessionTag.ACKNOWLEDGED_BELOW_FIELD_NUMBER;
import static dev.stele.proto.log.v1.SessionTag.ID_HIGH_FIELD_NUMBER;
import static dev.stele.proto.log.v1.SessionTag.ID_LOW_FIELD_NUMBER;
import static dev.stele.proto.log.v1.SessionTag.SEQUENCE_FIELD_NUMBER;
import static dev.stele.proto.log.v1.SessionTag.STORE_TIME_MILLIS_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Stamp.TERM_FIELD_NUMBER;
import static dev.stele.proto.log.v1.Stamp.WALL_CLOCK_MILLIS_FIELD_NUMBER;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.stele.proto.log.v1.Entry;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Stamp;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads puts, which are most of the commands, directly from an entry's bytes. That saves a message
 * and its builder for each level of each put.
 *
 * <p>It accepts one form only. Everything else (another command, a lease, a message that comes
 * twice, a field of a later release, damage) is left to {@link CommandCodec}, which decides what it
 * is.
 */
final class FastPutCodec {
  /** The lowest bits of a tag are the type, and the others the number of the field. */
  private static final int TYPE_BITS = 3;

  private static final int FORMAT = FORMAT_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int STAMP = STAMP_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;
  private static final int COMMANDS =
      COMMANDS_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;

  private static final int TERM = TERM_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int STORE_TIME =
      dev.stele.proto.log.v1.Stamp.STORE_TIME_MILLIS_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int WALL_CLOCK =
      WALL_CLOCK_MILLIS_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;

  private static final int VERSION = VERSION_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int PUT = PUT_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;
  private static final int SESSION = SESSION_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;

  private static final int KEY = KEY_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;
  private static final int BODY = BODY_FIELD_NUMBER << TYPE_BITS | WIRETYPE_LENGTH_DELIMITED;
  private static final int IF_REVISION = IF_REVISION_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int IF_ABSENT = IF_ABSENT_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;

  private static final int ID_HIGH = ID_HIGH_FIELD_NUMBER << TYPE_BITS | WIRETYPE_FIXED64;
  private static final int ID_LOW = ID_LOW_FIELD_NUMBER << TYPE_BITS | WIRETYPE_FIXED64;
  private static final int SEQUENCE = SEQUENCE_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int ACKNOWLEDGED_BELOW =
      ACKNOWLEDGED_BELOW_FIELD_NUMBER << TYPE_BITS | WIRETYPE_VARINT;
  private static final int SEEN_TIME =
      dev.stele.proto.log.v1.SessionTag.STORE_TIME_MILLIS_FIELD_NUMBER << TYPE_BITS
          | WIRETYPE_VARINT;

  private final byte[] array;
  private final int offset;
  private final CodedInputStream in;

  private FastPutCodec(byte[] array, int offset, int length) {
    this.array = array;
    this.offset = offset;
    this.in = CodedInputStream.newInstance(array, offset, length);
  }

  /** The entry in {@code length} bytes of {@code array}; empty when it is not of the known form. */
  static Optional<DecodedEntry> read(byte[] array, int offset, int length) {
    try {
      return Optional.ofNullable(new FastPutCodec(array, offset, length).entry());
    } catch (IOException | CorruptEntryException | NewerEntryException e) {
      // CommandCodec finds the same problem, and says what it is.
      return Optional.empty();
    }
  }

  private @Nullable DecodedEntry entry() throws IOException {
    if (in.readTag() != FORMAT || in.readUInt32() != EntryCodec.FORMAT || in.readTag() != STAMP) {
      return null;
    }
    Stamp stamp = stamp();
    if (stamp == null) {
      return null;
    }
    List<Command> commands = new ArrayList<>();
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (tag != COMMANDS) {
        return null;
      }
      commands.add(command());
    }
    return new DecodedEntry(stamp, commands);
  }

  private @Nullable Stamp stamp() throws IOException {
    int limit = in.pushLimit(in.readRawVarint32());
    long term = 0;
    long storeTimeMillis = 0;
    long wallClockMillis = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case TERM -> term = in.readUInt64();
        case STORE_TIME -> storeTimeMillis = in.readUInt64();
        case WALL_CLOCK -> wallClockMillis = in.readInt64();
        default -> {
          return null;
        }
      }
    }
    in.popLimit(limit);
    return new Stamp(term, storeTimeMillis, wallClockMillis);
  }

  private Command command() throws IOException {
    int size = in.readRawVarint32();
    int start = in.getTotalBytesRead();
    int limit = in.pushLimit(size);
    Command known = putOrOnce();
    in.popLimit(limit);
    if (known != null) {
      return known;
    }
    in.skipRawBytes(start + size - in.getTotalBytesRead());
    return CommandCodec.command(
        dev.stele.proto.log.v1.Command.parseFrom(EntryCodec.aliasing(array, offset + start, size)));
  }

  /** A put, with or without a session; null when it is anything else. */
  private @Nullable Command putOrOnce() throws IOException {
    if (in.readTag() != VERSION || in.readUInt32() != CommandCodec.VERSION) {
      return null;
    }
    Put put = in.readTag() == PUT ? put() : null;
    if (put == null || in.isAtEnd()) {
      return put;
    }
    SessionTag session = in.readTag() == SESSION ? session() : null;
    return session != null && in.isAtEnd() ? new IdempotentWrite(session, put) : null;
  }

  /**
   * A put without a lease or guards; null when it has any. The key was checked when it was
   * proposed.
   */
  private @Nullable Put put() throws IOException {
    int limit = in.pushLimit(in.readRawVarint32());
    Bytes key = Bytes.EMPTY;
    Bytes body = Bytes.EMPTY;
    Expect expect = Expect.ANYTHING;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case KEY -> key = Bytes.wrap(in.readByteArray());
        case BODY -> body = Bytes.wrap(in.readByteArray());
        case IF_REVISION -> expect = new Expect.AtRevision(in.readUInt64());
        case IF_ABSENT -> {
          if (!in.readBool()) {
            return null;
          }
          expect = new Expect.Absent();
        }
        default -> {
          return null;
        }
      }
    }
    in.popLimit(limit);
    return new Put(Key.trusted(key), body, expect, Optional.empty(), List.of());
  }

  private @Nullable SessionTag session() throws IOException {
    int limit = in.pushLimit(in.readRawVarint32());
    long idHigh = 0;
    long idLow = 0;
    long sequence = 0;
    long acknowledgedBelow = 0;
    long storeTimeMillis = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case ID_HIGH -> idHigh = in.readFixed64();
        case ID_LOW -> idLow = in.readFixed64();
        case SEQUENCE -> sequence = in.readUInt64();
        case ACKNOWLEDGED_BELOW -> acknowledgedBelow = in.readUInt64();
        case SEEN_TIME -> storeTimeMillis = in.readUInt64();
        default -> {
          return null;
        }
      }
    }
    in.popLimit(limit);
    return new SessionTag(
        new SessionId(idHigh, idLow), sequence, acknowledgedBelow, storeTimeMillis);
  }

  /**
   * Writes entries. Puts without leases are written directly, with the same bytes as their messages
   * would have. Other commands go through their messages.
   */
  static final class Writer {
    private final List<Command> commands;

    /** The size of each command, without its length prefix. */
    private final int[] sizes;

    /** The message of each command; null where the command is written directly. */
    private final dev.stele.proto.log.v1.@Nullable Command[] messages;

    private Writer(List<Command> commands) {
      this.commands = commands;
      sizes = new int[commands.size()];
      messages = new dev.stele.proto.log.v1.Command[commands.size()];
    }

    /** The bytes of an entry. */
    static byte[] write(dev.stele.proto.log.v1.Stamp stamp, List<Command> commands) {
      return new Writer(commands).written(stamp);
    }

    private byte[] written(dev.stele.proto.log.v1.Stamp stamp) {
      int size =
          computeUInt32Size(Entry.FORMAT_FIELD_NUMBER, EntryCodec.FORMAT)
              + computeMessageSize(Entry.STAMP_FIELD_NUMBER, stamp);
      for (int i = 0; i < sizes.length; i++) {
        sizes[i] = measured(i);
        size += framed(Entry.COMMANDS_FIELD_NUMBER, sizes[i]);
      }
      byte[] entry = new byte[size];
      CodedOutputStream out = CodedOutputStream.newInstance(entry);
      try {
        out.writeUInt32(Entry.FORMAT_FIELD_NUMBER, EntryCodec.FORMAT);
        out.writeMessage(Entry.STAMP_FIELD_NUMBER, stamp);
        for (int i = 0; i < sizes.length; i++) {
          frame(out, Entry.COMMANDS_FIELD_NUMBER, sizes[i]);
          write(out, i);
        }
        out.checkNoSpaceLeft();
      } catch (IOException e) {
        throw new IllegalStateException("an array does not fail", e);
      }
      return entry;
    }

    private int measured(int index) {
      Command command = commands.get(index);
      Put put = plainPut(command);
      if (put != null) {
        int size =
            computeUInt32Size(VERSION_FIELD_NUMBER, CommandCodec.VERSION)
                + framed(PUT_FIELD_NUMBER, size(put));
        return command instanceof IdempotentWrite once
            ? size + framed(SESSION_FIELD_NUMBER, size(once.tag()))
            : size;
      }
      dev.stele.proto.log.v1.Command message = CommandCodec.message(command);
      messages[index] = message;
      return message.getSerializedSize();
    }

    private void write(CodedOutputStream out, int index) throws IOException {
      dev.stele.proto.log.v1.Command message = messages[index];
      if (message != null) {
        message.writeTo(out);
        return;
      }
      Command command = commands.get(index);
      Put put = (Put) (command instanceof IdempotentWrite once ? once.write() : command);
      out.writeUInt32(VERSION_FIELD_NUMBER, CommandCodec.VERSION);
      frame(out, PUT_FIELD_NUMBER, size(put));
      write(out, put);
      if (command instanceof IdempotentWrite once) {
        frame(out, SESSION_FIELD_NUMBER, size(once.tag()));
        write(out, once.tag());
      }
    }

    /** The put in {@code command}, if that is a put without a lease or guards; otherwise null. */
    private static @Nullable Put plainPut(Command command) {
      Command write = command instanceof IdempotentWrite once ? once.write() : command;
      boolean isPlain = write instanceof Put put && put.lease().isEmpty() && put.guards().isEmpty();
      return isPlain ? (Put) write : null;
    }

    // Like the messages, these leave out what is empty or zero, except the chosen field of a oneof.

    private static int size(Put put) {
      int size =
          size(KEY_FIELD_NUMBER, put.key().bytes().unsafeArray())
              + size(BODY_FIELD_NUMBER, put.body().unsafeArray());
      if (put.expect() instanceof Expect.AtRevision at) {
        size += computeUInt64Size(IF_REVISION_FIELD_NUMBER, at.revision());
      } else if (put.expect() instanceof Expect.Absent) {
        size += CodedOutputStream.computeBoolSize(IF_ABSENT_FIELD_NUMBER, true);
      }
      return size;
    }

    private static void write(CodedOutputStream out, Put put) throws IOException {
      write(out, KEY_FIELD_NUMBER, put.key().bytes().unsafeArray());
      write(out, BODY_FIELD_NUMBER, put.body().unsafeArray());
      if (put.expect() instanceof Expect.AtRevision at) {
        out.writeUInt64(IF_REVISION_FIELD_NUMBER, at.revision());
      } else if (put.expect() instanceof Expect.Absent) {
        out.writeBool(IF_ABSENT_FIELD_NUMBER, true);
      }
    }

    private static int size(SessionTag tag) {
      return fixed(ID_HIGH_FIELD_NUMBER, tag.id().high())
          + fixed(ID_LOW_FIELD_NUMBER, tag.id().low())
          + size(SEQUENCE_FIELD_NUMBER, tag.sequence())
          + size(ACKNOWLEDGED_BELOW_FIELD_NUMBER, tag.acknowledgedBelow())
          + size(STORE_TIME_MILLIS_FIELD_NUMBER, tag.storeTimeMillis());
    }

    private static void write(CodedOutputStream out, SessionTag tag) throws IOException {
      writeFixed(out, ID_HIGH_FIELD_NUMBER, tag.id().high());
      writeFixed(out, ID_LOW_FIELD_NUMBER, tag.id().low());
      write(out, SEQUENCE_FIELD_NUMBER, tag.sequence());
      write(out, ACKNOWLEDGED_BELOW_FIELD_NUMBER, tag.acknowledgedBelow());
      write(out, STORE_TIME_MILLIS_FIELD_NUMBER, tag.storeTimeMillis());
    }

    private static int size(int field, byte[] value) {
      return value.length == 0 ? 0 : computeByteArraySize(field, value);
    }

    private static void write(CodedOutputStream out, int field, byte[] value) throws IOException {
      if (value.length > 0) {
        out.writeByteArray(field, value);
      }
    }

    private static int size(int field, long value) {
      return value == 0 ? 0 : computeUInt64Size(field, value);
    }

    private static void write(CodedOutputStream out, int field, long value) throws IOException {
      if (value != 0) {
        out.writeUInt64(field, value);
      }
    }

    private static int fixed(int field, long value) {
      return value == 0 ? 0 : computeFixed64Size(field, value);
    }

    private static void writeFixed(CodedOutputStream out, int field, long value)
        throws IOException {
      if (value != 0) {
        out.writeFixed64(field, value);
      }
    }

    private static int framed(int field, int size) {
      return computeTagSize(field) + computeUInt32SizeNoTag(size) + size;
    }

    private static void frame(CodedOutputStream out, int field, int size) throws IOException {
      out.writeTag(field, WIRETYPE_LENGTH_DELIMITED);
      out.writeUInt32NoTag(size);
    }
  }
}
