// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import io.grpc.MethodDescriptor;

/** The ways to call a node. Tests of rights and bad input must get the same reasons from both. */
enum Protocol {
  GRPC,
  JSON;

  boolean has(MethodDescriptor<?, ?> method) {
    return this == GRPC || JsonChannel.route(method).isPresent();
  }
}
