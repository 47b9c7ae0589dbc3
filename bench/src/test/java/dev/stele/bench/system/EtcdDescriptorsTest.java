// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import dev.stele.proto.etcd.AuthProto;
import dev.stele.proto.etcd.ClusterProto;
import dev.stele.proto.etcd.ElectionProto;
import dev.stele.proto.etcd.HeaderProto;
import dev.stele.proto.etcd.KvProto;
import dev.stele.proto.etcd.LeaseProto;
import dev.stele.proto.etcd.LockProto;
import dev.stele.proto.etcd.MaintenanceProto;
import dev.stele.proto.etcd.MvccProto;
import dev.stele.proto.etcd.WatchProto;
import io.etcd.jetcd.api.CampaignRequest;
import io.etcd.jetcd.api.KeyValue;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.lock.LockRequest;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Stele's description of etcd's protocol agrees with jetcd's, which only this module has. */
final class EtcdDescriptorsTest {
  private final Map<String, String> ours =
      parts(
          MvccProto.getDescriptor(),
          HeaderProto.getDescriptor(),
          KvProto.getDescriptor(),
          WatchProto.getDescriptor(),
          LeaseProto.getDescriptor(),
          ClusterProto.getDescriptor(),
          MaintenanceProto.getDescriptor(),
          AuthProto.getDescriptor(),
          LockProto.getDescriptor(),
          ElectionProto.getDescriptor());

  private final Map<String, String> jetcd =
      parts(
          KeyValue.getDescriptor().getFile(),
          RangeRequest.getDescriptor().getFile(),
          LockRequest.getDescriptor().getFile(),
          CampaignRequest.getDescriptor().getFile());

  @Test
  void sharedDefinitionsAreEqual() {
    ours.keySet().retainAll(jetcd.keySet());

    assertThat(ours).hasSizeGreaterThan(200);
    assertThat(jetcd).containsAllEntriesOf(ours);
  }

  /** A wrong field number would otherwise pass as a field that jetcd lacks. */
  @Test
  void jetcdLacksOnlyNewerParts() {
    ours.keySet().removeAll(jetcd.keySet());

    assertThat(ours.keySet())
        .isSubsetOf(
            "etcdserverpb.AlarmType.2",
            "etcdserverpb.Auth.AuthStatus",
            "etcdserverpb.AuthStatusResponse.1",
            "etcdserverpb.AuthStatusResponse.2",
            "etcdserverpb.AuthStatusResponse.3",
            "etcdserverpb.AuthUserAddRequest.3",
            "etcdserverpb.AuthUserAddRequest.4",
            "etcdserverpb.AuthUserChangePasswordRequest.3",
            "etcdserverpb.Compare.8",
            "etcdserverpb.Compare.CompareTarget.4",
            "etcdserverpb.HashKVResponse.4",
            "etcdserverpb.KV.RangeStream",
            "etcdserverpb.Lease.LeaseLeases",
            "etcdserverpb.LeaseLeasesResponse.1",
            "etcdserverpb.LeaseLeasesResponse.2",
            "etcdserverpb.LeaseStatus.1",
            "etcdserverpb.MemberListRequest.1",
            "etcdserverpb.RangeStreamResponse.1",
            "etcdserverpb.SnapshotResponse.4",
            "etcdserverpb.StatusResponse.11",
            "etcdserverpb.StatusResponse.12",
            "etcdserverpb.WatchCreateRequest.7",
            "etcdserverpb.WatchCreateRequest.8",
            "etcdserverpb.WatchResponse.7");
  }

  private static Map<String, String> parts(FileDescriptor... files) {
    Map<String, String> parts = new TreeMap<>();
    for (FileDescriptor file : files) {
      file.getMessageTypes().forEach(message -> add(message, parts));
      file.getEnumTypes().forEach(values -> add(values, parts));
      for (ServiceDescriptor service : file.getServices()) {
        for (MethodDescriptor method : service.getMethods()) {
          parts.put(
              method.getFullName(),
              (method.isClientStreaming() ? "stream " : "")
                  + method.getInputType().getFullName()
                  + (method.isServerStreaming() ? " -> stream " : " -> ")
                  + method.getOutputType().getFullName());
        }
      }
    }
    return parts;
  }

  private static void add(Descriptor message, Map<String, String> parts) {
    message.getEnumTypes().forEach(values -> add(values, parts));
    for (FieldDescriptor field : message.getFields()) {
      String type =
          switch (field.getType()) {
            case MESSAGE -> field.getMessageType().getFullName();
            case ENUM -> field.getEnumType().getFullName();
            default -> field.getType().name();
          };
      parts.put(
          message.getFullName() + "." + field.getNumber(),
          (field.isRepeated() ? "repeated " : "")
              + type
              + " "
              + field.getName()
              + (field.getContainingOneof() == null ? "" : " in a oneof"));
    }
  }

  private static void add(EnumDescriptor values, Map<String, String> parts) {
    values
        .getValues()
        .forEach(
            value -> parts.put(values.getFullName() + "." + value.getNumber(), value.getName()));
  }
}
