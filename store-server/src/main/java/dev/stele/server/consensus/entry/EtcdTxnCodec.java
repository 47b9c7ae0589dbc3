// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static dev.stele.server.consensus.entry.Wire.FIELD;
import static dev.stele.server.consensus.entry.Wire.NUMBER;
import static dev.stele.server.consensus.entry.Wire.SIZED;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.stele.server.consensus.entry.CommandCodec.Relations;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdCompare.Target;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An {@link EtcdTxn} as the bytes of {@code stele.log.v1.EtcdTxn}, and back. See {@link Wire}. */
final class EtcdTxnCodec {
  /** The index of a target is its number in the log. */
  private static final List<Target> TARGETS =
      List.of(Target.VERSION, Target.CREATE, Target.MOD, Target.VALUE, Target.LEASE);

  /** Protobuf's parser, which earlier releases use, reads no deeper. */
  private static final int MAX_READ_DEPTH = 50;

  private EtcdTxnCodec() {}

  /** For the table of commands. Entries are coded without the message. */
  static EtcdTxn fromMessage(dev.stele.proto.log.v1.EtcdTxn message) {
    try {
      return read(message.toByteString().newCodedInput());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static dev.stele.proto.log.v1.EtcdTxn toMessage(EtcdTxn txn) {
    try {
      byte[] bytes = new byte[write(null, txn)];
      write(CodedOutputStream.newInstance(bytes), txn);
      return dev.stele.proto.log.v1.EtcdTxn.parseFrom(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reads up to the limit of {@code in}. */
  static EtcdTxn read(CodedInputStream in) throws IOException {
    return readTxn(in, 1);
  }

  private static EtcdTxn readTxn(CodedInputStream in, int depth) throws IOException {
    if (depth > MAX_READ_DEPTH) {
      throw new CorruptEntryException("an etcd transaction nests too many levels");
    }
    List<EtcdCompare> compares = List.of();
    List<EtcdStep> then = List.of();
    List<EtcdStep> orElse = List.of();
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + SIZED -> compares = with(compares, readCompare(in));
        case 2 * FIELD + SIZED -> then = with(then, readStep(in, depth));
        case 3 * FIELD + SIZED -> orElse = with(orElse, readStep(in, depth));
        default -> throw new NewerEntryException("a field of an etcd transaction");
      }
    }
    return new EtcdTxn(compares, then, orElse);
  }

  /** Nearly every list has at most one element, and then needs no copy. */
  static <T> List<T> with(List<T> list, T next) {
    if (list.isEmpty()) {
      return List.of(next);
    }
    List<T> longer = list.size() == 1 ? new ArrayList<>(list) : list;
    longer.add(next);
    return longer;
  }

  private static EtcdCompare readCompare(CodedInputStream in) throws IOException {
    int outer = Wire.enter(in);
    Bytes key = Bytes.EMPTY;
    Bytes rangeEnd = Bytes.EMPTY;
    Bytes value = Bytes.EMPTY;
    int target = 0;
    int relation = 0;
    long number = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + SIZED -> key = Wire.readBytes(in);
        case 2 * FIELD + SIZED -> rangeEnd = Wire.readBytes(in);
        case 3 * FIELD + NUMBER -> target = in.readUInt32();
        case 4 * FIELD + NUMBER -> relation = in.readUInt32();
        case 5 * FIELD + NUMBER -> number = in.readInt64();
        case 6 * FIELD + SIZED -> value = Wire.readBytes(in);
        default -> throw new NewerEntryException("a field of an etcd compare");
      }
    }
    Wire.leave(in, outer);
    if (target < 0 || target >= TARGETS.size()) {
      throw new NewerEntryException("etcd compare target " + Integer.toUnsignedString(target));
    }
    return new EtcdCompare(
        key, rangeEnd, TARGETS.get(target), Relations.of(relation), number, value);
  }

  private static EtcdStep readStep(CodedInputStream in, int depth) throws IOException {
    int outer = Wire.enter(in);
    EtcdStep step = null;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (tag % FIELD != SIZED || tag / FIELD < 1 || tag / FIELD > 4) {
        throw new NewerEntryException("a step of an etcd transaction");
      }
      int inStep = Wire.enter(in);
      step =
          switch (tag / FIELD) {
            case 1 -> readPut(in);
            case 2 -> readDelete(in);
            case 3 -> readRange(in);
            default -> readTxn(in, depth + 1);
          };
      Wire.leave(in, inStep);
    }
    Wire.leave(in, outer);
    if (step == null) {
      throw new CorruptEntryException("a step of an etcd transaction is empty");
    }
    return step;
  }

  private static EtcdStep readPut(CodedInputStream in) throws IOException {
    Bytes key = Bytes.EMPTY;
    Bytes value = Bytes.EMPTY;
    long lease = 0;
    boolean ignoreValue = false;
    boolean ignoreLease = false;
    boolean returnsPrevious = false;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + SIZED -> key = Wire.readBytes(in);
        case 2 * FIELD + SIZED -> value = Wire.readBytes(in);
        case 3 * FIELD + NUMBER -> lease = in.readInt64();
        case 4 * FIELD + NUMBER -> ignoreValue = in.readBool();
        case 5 * FIELD + NUMBER -> ignoreLease = in.readBool();
        case 6 * FIELD + NUMBER -> returnsPrevious = in.readBool();
        default -> throw new NewerEntryException("a field of an etcd put");
      }
    }
    return new EtcdStep.Put(key, value, lease, ignoreValue, ignoreLease, returnsPrevious);
  }

  private static EtcdStep readDelete(CodedInputStream in) throws IOException {
    Bytes key = Bytes.EMPTY;
    Bytes rangeEnd = Bytes.EMPTY;
    boolean returnsPrevious = false;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + SIZED -> key = Wire.readBytes(in);
        case 2 * FIELD + SIZED -> rangeEnd = Wire.readBytes(in);
        case 3 * FIELD + NUMBER -> returnsPrevious = in.readBool();
        default -> throw new NewerEntryException("a field of an etcd delete");
      }
    }
    return new EtcdStep.Delete(key, rangeEnd, returnsPrevious);
  }

  private static EtcdStep readRange(CodedInputStream in) throws IOException {
    Bytes key = Bytes.EMPTY;
    Bytes rangeEnd = Bytes.EMPTY;
    long revision = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case FIELD + SIZED -> key = Wire.readBytes(in);
        case 2 * FIELD + SIZED -> rangeEnd = Wire.readBytes(in);
        case 3 * FIELD + NUMBER -> revision = in.readInt64();
        default -> throw new NewerEntryException("a field of an etcd range");
      }
    }
    return new EtcdStep.Range(key, rangeEnd, revision);
  }

  /** Writes or measures the fields of {@code txn}. */
  static int write(@Nullable CodedOutputStream out, EtcdTxn txn) throws IOException {
    requireDepth(txn, Limits.ETCD_TXN_MAX_DEPTH);
    return writeTxn(out, txn);
  }

  /** An entry that is too deep to be read would halt every node. */
  private static void requireDepth(EtcdTxn txn, int levels) {
    if (levels == 0) {
      throw new IllegalArgumentException(
          "an etcd transaction nests more than " + Limits.ETCD_TXN_MAX_DEPTH + " levels");
    }
    int first = txn.then().size();
    for (int i = 0; i < first + txn.orElse().size(); i++) {
      if ((i < first ? txn.then().get(i) : txn.orElse().get(i - first)) instanceof EtcdTxn nested) {
        requireDepth(nested, levels - 1);
      }
    }
  }

  private static int writeTxn(@Nullable CodedOutputStream out, EtcdTxn txn) throws IOException {
    int size = 0;
    for (int i = 0; i < txn.compares().size(); i++) {
      size += Wire.message(out, 1, txn.compares().get(i), EtcdTxnCodec::writeCompare);
    }
    for (int i = 0; i < txn.then().size(); i++) {
      size += Wire.message(out, 2, txn.then().get(i), EtcdTxnCodec::writeStep);
    }
    for (int i = 0; i < txn.orElse().size(); i++) {
      size += Wire.message(out, 3, txn.orElse().get(i), EtcdTxnCodec::writeStep);
    }
    return size;
  }

  private static int writeCompare(@Nullable CodedOutputStream out, EtcdCompare compare)
      throws IOException {
    return Wire.bytes(out, 1, compare.key())
        + Wire.bytes(out, 2, compare.rangeEnd())
        + Wire.number(out, 3, TARGETS.indexOf(compare.target()))
        + Wire.number(out, 4, Relations.number(compare.relation()))
        + Wire.number(out, 5, compare.number())
        + Wire.bytes(out, 6, compare.value());
  }

  private static int writeStep(@Nullable CodedOutputStream out, EtcdStep step) throws IOException {
    return switch (step) {
      case EtcdStep.Put put -> Wire.message(out, 1, put, EtcdTxnCodec::writePut);
      case EtcdStep.Delete delete -> Wire.message(out, 2, delete, EtcdTxnCodec::writeDelete);
      case EtcdStep.Range range -> Wire.message(out, 3, range, EtcdTxnCodec::writeRange);
      case EtcdTxn nested -> Wire.message(out, 4, nested, EtcdTxnCodec::writeTxn);
    };
  }

  private static int writePut(@Nullable CodedOutputStream out, EtcdStep.Put put)
      throws IOException {
    return Wire.bytes(out, 1, put.key())
        + Wire.bytes(out, 2, put.value())
        + Wire.number(out, 3, put.lease())
        + Wire.flag(out, 4, put.ignoreValue())
        + Wire.flag(out, 5, put.ignoreLease())
        + Wire.flag(out, 6, put.returnsPrevious());
  }

  private static int writeDelete(@Nullable CodedOutputStream out, EtcdStep.Delete delete)
      throws IOException {
    return Wire.bytes(out, 1, delete.key())
        + Wire.bytes(out, 2, delete.rangeEnd())
        + Wire.flag(out, 3, delete.returnsPrevious());
  }

  private static int writeRange(@Nullable CodedOutputStream out, EtcdStep.Range range)
      throws IOException {
    return Wire.bytes(out, 1, range.key())
        + Wire.bytes(out, 2, range.rangeEnd())
        + Wire.number(out, 3, range.revision());
  }
}
