// SPDX-License-Identifier: Apache-2.0
/**
 * The transport of the API, etcd and JSON listeners: gRPC and JSON calls over HTTP/1.1 and HTTP/2
 * on one port.
 */
@NullMarked
package dev.stele.server.transport.http;

import org.jspecify.annotations.NullMarked;
