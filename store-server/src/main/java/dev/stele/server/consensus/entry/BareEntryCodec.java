// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static dev.stele.server.consensus.entry.Wire.FIELD;
import static dev.stele.server.consensus.entry.Wire.NUMBER;
import static dev.stele.server.consensus.entry.Wire.SIZED;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.log.v1.Entry;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Stamp;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An entry without callers as the bytes of {@code stele.log.v1.Entry}. See {@link Wire}. */
final class BareEntryCodec {
  private static final int VERSION_FIELD = dev.stele.proto.log.v1.Command.VERSION_FIELD_NUMBER;
  private static final int ETCD_TXN_FIELD = dev.stele.proto.log.v1.Command.ETCD_TXN_FIELD_NUMBER;

  /** A command of version 1, and the tag of an etcd transaction. */
  private static final byte[] ETCD_TXN_PREFIX = {0x08, 0x01, (byte) 0xba, 0x01};

  private BareEntryCodec() {}

  /** Writes or measures the fields before the commands. */
  static int writeHead(@Nullable CodedOutputStream out, Stamp stamp) throws IOException {
    return Wire.number(out, Entry.FORMAT_FIELD_NUMBER, EntryCodec.FORMAT)
        + Wire.message(out, Entry.STAMP_FIELD_NUMBER, stamp, BareEntryCodec::writeStamp);
  }

  private static int writeStamp(@Nullable CodedOutputStream out, Stamp stamp) throws IOException {
    return Wire.number(out, 1, stamp.term())
        + Wire.number(out, 2, stamp.storeTimeMillis())
        + Wire.number(out, 3, stamp.wallClockMillis());
  }

  /** Writes or measures {@code txn} as a command of an entry. */
  static int writeCommand(@Nullable CodedOutputStream out, EtcdTxn txn) throws IOException {
    return Wire.message(
        out,
        Entry.COMMANDS_FIELD_NUMBER,
        txn,
        (fields, same) ->
            Wire.number(fields, VERSION_FIELD, CommandCodec.VERSION)
                + Wire.message(fields, ETCD_TXN_FIELD, same, EtcdTxnCodec::write));
  }

  static DecodedEntry read(byte[] array, int offset, int length) {
    try {
      try {
        return readFields(array, offset, length);
      } catch (NewerEntryException e) {
        // Damage often begins like an unknown field.
        Entry.parser().parseFrom(array, offset, length);
        throw e;
      }
    } catch (IOException e) {
      throw new CorruptEntryException(String.valueOf(e.getMessage()), e);
    }
  }

  private static DecodedEntry readFields(byte[] array, int offset, int length) throws IOException {
    CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
    int format = 0;
    Stamp stamp = null;
    List<Command> commands = List.of();
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case Entry.FORMAT_FIELD_NUMBER * FIELD + NUMBER -> format = in.readUInt32();
        case Entry.STAMP_FIELD_NUMBER * FIELD + SIZED -> stamp = readStamp(in);
        case Entry.COMMANDS_FIELD_NUMBER * FIELD + SIZED ->
            commands = EtcdTxnCodec.with(commands, readCommand(in, array, offset));
        default -> throw new NewerEntryException("a field of the entry");
      }
      if (format > EntryCodec.FORMAT) {
        throw new NewerEntryException("entry format " + format);
      }
    }
    if (format < 1) {
      throw new CorruptEntryException("it has no format");
    }
    return new DecodedEntry(stamp == null ? new Stamp(0, 0, 0) : stamp, commands);
  }

  private static Stamp readStamp(CodedInputStream in) throws IOException {
    int outer = Wire.enter(in);
    long term = 0;
    long storeTimeMillis = 0;
    long wallClockMillis = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + NUMBER -> term = in.readUInt64();
        case 2 * FIELD + NUMBER -> storeTimeMillis = in.readUInt64();
        case 3 * FIELD + NUMBER -> wallClockMillis = in.readInt64();
        default -> throw new NewerEntryException("a field of the stamp");
      }
    }
    Wire.leave(in, outer);
    return new Stamp(term, storeTimeMillis, wallClockMillis);
  }

  /** {@code in} reads {@code array} from {@code offset} on. */
  private static Command readCommand(CodedInputStream in, byte[] array, int offset)
      throws IOException {
    int outer = Wire.enter(in);
    int start = offset + in.getTotalBytesRead();
    int size = in.getBytesUntilLimit();
    int prefix = ETCD_TXN_PREFIX.length;
    Command command = null;
    if (size > prefix && Arrays.equals(array, start, start + prefix, ETCD_TXN_PREFIX, 0, prefix)) {
      in.skipRawBytes(prefix);
      // Otherwise more fields follow.
      if (in.readRawVarint32() == in.getBytesUntilLimit()) {
        command = EtcdTxnCodec.read(in);
      }
    }
    if (command == null) {
      in.skipRawBytes(in.getBytesUntilLimit());
      // With aliasing, a body is copied only once, from the array into its command.
      CodedInputStream own = UnsafeByteOperations.unsafeWrap(array, start, size).newCodedInput();
      own.enableAliasing(true);
      command = CommandCodec.command(dev.stele.proto.log.v1.Command.parseFrom(own));
    }
    Wire.leave(in, outer);
    return command;
  }
}
