// SPDX-License-Identifier: Apache-2.0
/**
 * The transport of the etcd listener and the JSON listener: gRPC and JSON calls over HTTP/1.1 and
 * HTTP/2 on one port. It presents each call to the same interceptors and handlers as gRPC's own
 * server does.
 */
@NullMarked
package dev.stele.server.transport.http;

import org.jspecify.annotations.NullMarked;
