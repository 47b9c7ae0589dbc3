// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static dev.stele.server.consensus.entry.CommandCodec.bytes;
import static dev.stele.server.consensus.entry.CommandCodec.known;

import dev.stele.proto.log.v1.EtcdTxn.Compare;
import dev.stele.proto.log.v1.EtcdTxn.Step;
import dev.stele.server.consensus.entry.CommandCodec.Relations;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdCompare.Target;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Limits;
import java.util.List;
import java.util.function.Function;

/** Translates an {@link EtcdTxn} to its log message, and back. */
final class EtcdTxnCodec {
  /** The index of a target is its number in the log. */
  private static final List<Target> TARGETS =
      List.of(Target.VERSION, Target.CREATE, Target.MOD, Target.VALUE, Target.LEASE);

  private EtcdTxnCodec() {}

  static EtcdTxn read(dev.stele.proto.log.v1.EtcdTxn message) {
    known(message, "a field of an etcd transaction");
    return new EtcdTxn(
        readAll(message.getComparesList(), EtcdTxnCodec::read),
        readAll(message.getThenList(), EtcdTxnCodec::read),
        readAll(message.getOrElseList(), EtcdTxnCodec::read));
  }

  /** Nearly every list has at most one element, and a stream would take more memory than a put. */
  private static <M, T> List<T> readAll(List<M> messages, Function<M, T> read) {
    return switch (messages.size()) {
      case 0 -> List.of();
      case 1 -> List.of(read.apply(messages.get(0)));
      default -> messages.stream().map(read).toList();
    };
  }

  private static EtcdCompare read(Compare message) {
    known(message, "a field of an etcd compare");
    int target = message.getTarget();
    if (target < 0 || target >= TARGETS.size()) {
      throw new NewerEntryException("etcd compare target " + Integer.toUnsignedString(target));
    }
    return new EtcdCompare(
        bytes(message.getKey()),
        bytes(message.getRangeEnd()),
        TARGETS.get(target),
        Relations.of(message.getRelation()),
        message.getNumber(),
        bytes(message.getValue()));
  }

  private static EtcdStep read(Step message) {
    return switch (known(message, "a step of an etcd transaction").getStepCase()) {
      case PUT -> {
        Step.Put put = known(message.getPut(), "a field of an etcd put");
        yield new EtcdStep.Put(
            bytes(put.getKey()),
            bytes(put.getValue()),
            put.getLease(),
            put.getIgnoreValue(),
            put.getIgnoreLease(),
            put.getReturnsPrevious());
      }
      case DELETE -> {
        Step.Delete delete = known(message.getDelete(), "a field of an etcd delete");
        yield new EtcdStep.Delete(
            bytes(delete.getKey()), bytes(delete.getRangeEnd()), delete.getReturnsPrevious());
      }
      case RANGE -> {
        Step.Range range = known(message.getRange(), "a field of an etcd range");
        yield new EtcdStep.Range(
            bytes(range.getKey()), bytes(range.getRangeEnd()), range.getRevision());
      }
      case TXN -> read(message.getTxn());
      case STEP_NOT_SET ->
          throw new CorruptEntryException("a step of an etcd transaction is empty");
    };
  }

  static dev.stele.proto.log.v1.EtcdTxn write(EtcdTxn txn) {
    return write(txn, 1);
  }

  private static dev.stele.proto.log.v1.EtcdTxn write(EtcdTxn txn, int depth) {
    if (depth > Limits.ETCD_TXN_MAX_DEPTH) {
      // Protobuf limits the depth only when it parses, and such an entry would halt every node.
      throw new IllegalArgumentException(
          "an etcd transaction nests more than " + Limits.ETCD_TXN_MAX_DEPTH + " levels");
    }
    dev.stele.proto.log.v1.EtcdTxn.Builder message = dev.stele.proto.log.v1.EtcdTxn.newBuilder();
    for (EtcdCompare compare : txn.compares()) {
      message.addCompares(
          Compare.newBuilder()
              .setKey(bytes(compare.key()))
              .setRangeEnd(bytes(compare.rangeEnd()))
              .setTarget(TARGETS.indexOf(compare.target()))
              .setRelation(Relations.number(compare.relation()))
              .setNumber(compare.number())
              .setValue(bytes(compare.value())));
    }
    txn.then().forEach(step -> message.addThen(step(step, depth)));
    txn.orElse().forEach(step -> message.addOrElse(step(step, depth)));
    return message.build();
  }

  private static Step step(EtcdStep step, int depth) {
    Step.Builder message = Step.newBuilder();
    if (step instanceof EtcdStep.Put put) {
      message.setPut(
          Step.Put.newBuilder()
              .setKey(bytes(put.key()))
              .setValue(bytes(put.value()))
              .setLease(put.lease())
              .setIgnoreValue(put.ignoreValue())
              .setIgnoreLease(put.ignoreLease())
              .setReturnsPrevious(put.returnsPrevious()));
    } else if (step instanceof EtcdStep.Delete delete) {
      message.setDelete(
          Step.Delete.newBuilder()
              .setKey(bytes(delete.key()))
              .setRangeEnd(bytes(delete.rangeEnd()))
              .setReturnsPrevious(delete.returnsPrevious()));
    } else if (step instanceof EtcdStep.Range range) {
      message.setRange(
          Step.Range.newBuilder()
              .setKey(bytes(range.key()))
              .setRangeEnd(bytes(range.rangeEnd()))
              .setRevision(range.revision()));
    } else {
      message.setTxn(write((EtcdTxn) step, depth + 1));
    }
    return message.build();
  }
}
