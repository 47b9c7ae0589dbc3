// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.Compare;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.RegisterMemberRequest;
import dev.stele.proto.v1.TxnRequest;
import org.junit.jupiter.api.Test;

final class RequestKeysTest {
  private static final ByteString KEY = ByteString.copyFromUtf8("config/a");

  private static String first(Message.Builder request) {
    return RequestKeys.first(request.build()).toUtf8();
  }

  @Test
  void findsTheKeyOfEachKindOfRequest() {
    assertThat(first(PipelineCall.newBuilder().setPut(PutRequest.newBuilder().setKey(KEY))))
        .isEqualTo("config/a");
    assertThat(first(ListRequest.newBuilder().setPrefix(KEY))).isEqualTo("config/a");
    assertThat(first(TxnRequest.newBuilder().addCompares(Compare.newBuilder().setKey(KEY))))
        .isEqualTo("config/a");
    assertThat(first(AcquireLeaseRequest.newBuilder().setName("a"))).isEqualTo("lease/a");
    assertThat(first(RegisterMemberRequest.newBuilder().setName("a"))).isEqualTo("member/a");
    assertThat(first(NextClaimRequest.newBuilder().setPool("a"))).isEqualTo("pool/a");
    assertThat(first(RangeRequest.newBuilder().setKey(KEY))).isEqualTo("stele-etcd/=config/=a");
  }

  @Test
  void neverReturnsABodyOrAnUnboundedKey() {
    assertThat(first(PutRequest.newBuilder().setBody(KEY))).isEmpty();
    assertThat(first(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k".repeat(9_000)))))
        .hasSize(RequestKeys.MAX_BYTES);
  }
}
