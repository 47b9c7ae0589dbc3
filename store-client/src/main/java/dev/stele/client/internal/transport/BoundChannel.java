// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import io.grpc.ManagedChannel;

/**
 * A connection to one endpoint.
 *
 * @param channel runs callbacks on its transport thread and never retries by itself
 * @param loop the transport thread
 */
public record BoundChannel(ManagedChannel channel, TransportThread loop) {}
