// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.server.api.grpc.PipelinedCall.CallOutcome;
import dev.stele.server.core.model.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes one {@link AnswerBatch}. Its responses share one header.
 *
 * <p>A read needs its exact header, because a client may start a watch at the header's revision and
 * must miss nothing. So a read is batched only with reads that have the same header. A write may
 * also get a later header. A response from another node has its own header, so it goes into a
 * message without a shared one: otherwise the client would fill the empty fields of its header from
 * the shared one.
 */
final class AnswerBatchEncoder {
  /** Maximum responses per message. */
  static final int MAX_ANSWERS = 1_024;

  /** Maximum message size. A single response may be larger. */
  static final int MAX_BYTES = 1 << 20;

  private final List<Answered> answers = new ArrayList<>();
  private @Nullable ResponseHeader header;
  private boolean exact;
  private boolean hasPassed;
  private int bytes;

  /** A call and its answer. */
  interface Answered {
    long id();

    CallOutcome outcome();
  }

  /** Adds {@code answer}. Returns false if it cannot be batched with the others. */
  boolean add(Answered answer) {
    CallOutcome outcome = answer.outcome();
    int more = answerBytes(answer.id(), outcome);
    int framed = more + framing(AnswerBatch.ANSWERS_FIELD_NUMBER, more);
    boolean full = answers.size() >= MAX_ANSWERS || bytes + framed > MAX_BYTES;
    if ((full && !answers.isEmpty()) || !agrees(outcome)) {
      return false;
    }
    bytes += framed;
    answers.add(answer);
    return true;
  }

  /** Whether {@code outcome} can share a header with the others. If so, updates the header. */
  private boolean agrees(CallOutcome outcome) {
    return switch (outcome) {
      case CallOutcome.Passed _ -> {
        hasPassed |= header == null;
        yield header == null;
      }
      case CallOutcome.Own given -> sharesHeader(given);
      case CallOutcome.Refused _ -> true;
    };
  }

  private boolean sharesHeader(CallOutcome.Own given) {
    if (hasPassed) {
      return false;
    }
    boolean isSame = header != null && header.equals(given.header());
    boolean isLater =
        header == null || (!exact && given.header().getRevision() >= header.getRevision());
    if (!isSame && isLater) {
      header = given.header();
    } else if (!isSame && (given.exact() || given.header().getRevision() > header.getRevision())) {
      return false;
    }
    exact |= given.exact();
    return true;
  }

  Bytes encoded() {
    int size = bytes;
    if (header != null) {
      size += CodedOutputStream.computeMessageSize(AnswerBatch.HEADER_FIELD_NUMBER, header);
    }
    byte[] message = new byte[size];
    CodedOutputStream output = CodedOutputStream.newInstance(message);
    try {
      if (header != null) {
        output.writeMessage(AnswerBatch.HEADER_FIELD_NUMBER, header);
      }
      for (Answered answer : answers) {
        write(output, answer.id(), answer.outcome());
      }
      output.checkNoSpaceLeft();
    } catch (IOException e) {
      throw new IllegalStateException("an array does not fail", e);
    }
    return Bytes.wrap(message);
  }

  private static void write(CodedOutputStream output, long id, CallOutcome outcome)
      throws IOException {
    output.writeTag(AnswerBatch.ANSWERS_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
    output.writeUInt32NoTag(answerBytes(id, outcome));
    output.writeUInt64(PipelineAnswer.ID_FIELD_NUMBER, id);
    output.writeByteArray(outcome.field(), outcome.bytes().unsafeArray());
  }

  /** Encoded length of a {@link PipelineAnswer}. */
  private static int answerBytes(long id, CallOutcome outcome) {
    int inner = outcome.bytes().length();
    return CodedOutputStream.computeUInt64Size(PipelineAnswer.ID_FIELD_NUMBER, id)
        + framing(outcome.field(), inner)
        + inner;
  }

  private static int framing(int field, int length) {
    return CodedOutputStream.computeTagSize(field)
        + CodedOutputStream.computeUInt32SizeNoTag(length);
  }
}
