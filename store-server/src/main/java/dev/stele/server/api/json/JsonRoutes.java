// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.collect.ImmutableList;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.JsonOptions;
import dev.stele.proto.v1.JsonRoute;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.MembersGrpc;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.TenantsGrpc;
import dev.stele.proto.v1.WatchGrpc;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.util.stream.Stream;

/** The routes of the JSON API, derived from the descriptors of the public services. */
public final class JsonRoutes {
  public static final ImmutableList<Route> ALL =
      Stream.of(
              FactsGrpc.getServiceDescriptor(),
              WatchGrpc.getServiceDescriptor(),
              LeasesGrpc.getServiceDescriptor(),
              MembersGrpc.getServiceDescriptor(),
              ClaimsGrpc.getServiceDescriptor(),
              ClusterGrpc.getServiceDescriptor(),
              TenantsGrpc.getServiceDescriptor(),
              DiagnosticsGrpc.getServiceDescriptor(),
              MaintenanceGrpc.getServiceDescriptor(),
              PipelineGrpc.getServiceDescriptor())
          .flatMap(service -> service.getMethods().stream())
          .map(JsonRoutes::route)
          .filter(route -> route.option() != JsonRoute.JSON_ROUTE_NONE)
          .collect(ImmutableList.toImmutableList());

  private JsonRoutes() {}

  /** One RPC of a generated service. */
  public record Route(io.grpc.MethodDescriptor<Message, Message> rpc) {
    /** {@code /v1/SERVICE/METHOD}, both in lower camel case. */
    public String path() {
      return "/v1/"
          + lowerFirst(method().getService().getName())
          + "/"
          + lowerFirst(method().getName());
    }

    public MethodDescriptor method() {
      return ((ProtoMethodDescriptorSupplier) rpc.getSchemaDescriptor()).getMethodDescriptor();
    }

    public boolean takesGet() {
      return option() == JsonRoute.JSON_ROUTE_GET_OR_POST;
    }

    private JsonRoute option() {
      return method().getOptions().getExtension(JsonOptions.jsonRoute);
    }
  }

  @SuppressWarnings("unchecked") // The requests and responses of generated services are messages.
  private static Route route(io.grpc.MethodDescriptor<?, ?> rpc) {
    return new Route((io.grpc.MethodDescriptor<Message, Message>) rpc);
  }

  private static String lowerFirst(String name) {
    return Character.toLowerCase(name.charAt(0)) + name.substring(1);
  }
}
