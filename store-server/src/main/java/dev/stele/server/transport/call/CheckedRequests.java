// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.MessageBytes.RequestBytes;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import java.io.ByteArrayInputStream;
import java.io.InputStream;

/** For plain gRPC handlers: refuses a request that is unreadable or too large, as a node does. */
public final class CheckedRequests {
  private CheckedRequests() {}

  /** The same method, whose parser throws {@link RefusedException}. */
  public static MethodDescriptor<Message, Message> of(MethodDescriptor<Message, Message> method) {
    return method.toBuilder()
        .setRequestMarshaller(
            new Marshaller<>() {
              @Override
              public InputStream stream(Message request) {
                return method.streamRequest(request);
              }

              @Override
              public Message parse(InputStream stream) {
                RequestBytes request = RequestBytes.MARSHALLER.parse(stream);
                byte[] bytes = request.bytes();
                if (bytes == null) {
                  throw new RefusedException(request.failure());
                }
                return method.parseRequest(new ByteArrayInputStream(bytes));
              }
            })
        .build();
  }
}
