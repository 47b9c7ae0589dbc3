// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.Message;
import dev.stele.proto.v1.DeleteResponse;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.TxnResponse;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.MethodDescriptor;

/** The methods that a stream can carry, and the headers of their messages. */
enum PipelineMethod {
  PUT(FactsGrpc.getPutMethod(), Access.WRITE, PipelineAnswer.PUT_FIELD_NUMBER) {
    @Override
    RequestHeader requestHeader(PipelineCall call) {
      return call.getPut().getHeader();
    }

    @Override
    Message withHeader(PipelineCall call, RequestHeader header) {
      return call.getPut().toBuilder().setHeader(header).build();
    }

    @Override
    ResponseHeader responseHeader(Message response) {
      return ((PutResponse) response).getHeader();
    }

    @Override
    Message bare(Message response) {
      return ((PutResponse) response).toBuilder().clearHeader().build();
    }
  },
  DELETE(FactsGrpc.getDeleteMethod(), Access.WRITE, PipelineAnswer.DELETE_FIELD_NUMBER) {
    @Override
    RequestHeader requestHeader(PipelineCall call) {
      return call.getDelete().getHeader();
    }

    @Override
    Message withHeader(PipelineCall call, RequestHeader header) {
      return call.getDelete().toBuilder().setHeader(header).build();
    }

    @Override
    ResponseHeader responseHeader(Message response) {
      return ((DeleteResponse) response).getHeader();
    }

    @Override
    Message bare(Message response) {
      return ((DeleteResponse) response).toBuilder().clearHeader().build();
    }
  },
  TXN(FactsGrpc.getTxnMethod(), Access.WRITE, PipelineAnswer.TXN_FIELD_NUMBER) {
    @Override
    RequestHeader requestHeader(PipelineCall call) {
      return call.getTxn().getHeader();
    }

    @Override
    Message withHeader(PipelineCall call, RequestHeader header) {
      return call.getTxn().toBuilder().setHeader(header).build();
    }

    @Override
    ResponseHeader responseHeader(Message response) {
      return ((TxnResponse) response).getHeader();
    }

    @Override
    Message bare(Message response) {
      return ((TxnResponse) response).toBuilder().clearHeader().build();
    }
  },
  GET(FactsGrpc.getGetMethod(), Access.READ, PipelineAnswer.GET_FIELD_NUMBER) {
    @Override
    RequestHeader requestHeader(PipelineCall call) {
      return call.getGet().getHeader();
    }

    @Override
    Message withHeader(PipelineCall call, RequestHeader header) {
      return call.getGet().toBuilder().setHeader(header).build();
    }

    @Override
    ResponseHeader responseHeader(Message response) {
      return ((GetResponse) response).getHeader();
    }

    @Override
    Message bare(Message response) {
      return ((GetResponse) response).toBuilder().clearHeader().build();
    }
  },
  /** An unknown method, which is refused. */
  NOTHING(PipelineGrpc.getExchangeMethod(), Access.READ, PipelineAnswer.REFUSED_FIELD_NUMBER) {
    @Override
    RequestHeader requestHeader(PipelineCall call) {
      return RequestHeader.getDefaultInstance();
    }

    @Override
    Message withHeader(PipelineCall call, RequestHeader header) {
      return call;
    }

    @Override
    ResponseHeader responseHeader(Message response) {
      return ResponseHeader.getDefaultInstance();
    }

    @Override
    Message bare(Message response) {
      return response;
    }
  };

  @SuppressWarnings("ImmutableEnumChecker") // Descriptors are immutable.
  private final MethodDescriptor<?, ?> method;

  private final Access access;
  private final int answerField;

  PipelineMethod(MethodDescriptor<?, ?> method, Access access, int answerField) {
    this.method = method;
    this.access = access;
    this.answerField = answerField;
  }

  static PipelineMethod of(PipelineCall call) {
    return switch (call.getRequestCase()) {
      case PUT -> PUT;
      case DELETE -> DELETE;
      case TXN -> TXN;
      case GET -> GET;
      case REQUEST_NOT_SET -> NOTHING;
    };
  }

  /** The full name of the method. */
  String fullName() {
    return method.getFullMethodName();
  }

  MethodDescriptor<?, ?> descriptor() {
    return method;
  }

  Access access() {
    return access;
  }

  /** The field of {@link PipelineAnswer} that holds the response. */
  int answerField() {
    return answerField;
  }

  abstract RequestHeader requestHeader(PipelineCall call);

  /** The request with {@code header}. */
  abstract Message withHeader(PipelineCall call, RequestHeader header);

  abstract ResponseHeader responseHeader(Message response);

  abstract Message bare(Message response);
}
