// SPDX-License-Identifier: Apache-2.0

/** The Java client of Stele. This describes the shaded jar, so the build compiles it last. */
module dev.stele.client {
  requires transitive dev.stele.snapshot;
  requires transitive dev.stele.tls;
  requires transitive micrometer.observation;
  requires java.logging;
  requires jdk.unsupported;
  requires micrometer.commons;
  requires org.slf4j;
  requires tools.jackson.databind;

  // For dev.stele.snapshot: as an automatic module, it cannot require anything.
  requires com.github.luben.zstd_jni;

  // The application's own, for stele:/// targets and for meters.
  requires static io.grpc;
  requires static micrometer.core;
  requires static java.naming;
  requires static java.sql;
  requires static jdk.jfr;
  requires static org.jspecify;

  exports dev.stele.client;
  exports dev.stele.client.auth;
  exports dev.stele.client.controller;
  exports dev.stele.client.error;
  exports dev.stele.client.informer;
  exports dev.stele.client.kind;
  exports dev.stele.client.replica;
  exports dev.stele.client.rollout;
  exports dev.stele.client.snapshot;

  uses dev.stele.client.internal.inside.io.grpc.LoadBalancerProvider;
  uses dev.stele.client.internal.inside.io.grpc.ManagedChannelProvider;
  uses dev.stele.client.internal.inside.io.grpc.NameResolverProvider;

  provides dev.stele.client.internal.inside.io.grpc.LoadBalancerProvider with
      dev.stele.client.internal.inside.io.grpc.internal.PickFirstLoadBalancerProvider;
  provides dev.stele.client.internal.inside.io.grpc.ManagedChannelProvider with
      dev.stele.client.internal.inside.io.grpc.netty.NettyChannelProvider;
  provides dev.stele.client.internal.inside.io.grpc.NameResolverProvider with
      dev.stele.client.internal.inside.io.grpc.internal.DnsNameResolverProvider;
}
