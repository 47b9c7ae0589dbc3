// SPDX-License-Identifier: Apache-2.0
/**
 * The liveness mode: a quorum must make progress, whatever happened before and to the others.
 *
 * <p>Two rounds of three use links of 10 Mbit/s, with a round-trip time of 250 or 80 ms. The final
 * quorum is usually chosen from the nodes that are new or were broken.
 *
 * <p>A broken node is killed, paused, or cut off in one or both directions. It can also have a gray
 * fault that leaves it reachable: a hung, slow or failing disk, a damaged log, too little CPU time,
 * or too few file descriptors. A leader with a hung or slow disk must give up leadership.
 *
 * <p>Throughout, the workloads {@code set} and {@code register} detect lost writes and stale reads.
 * No term may have two leaders, and the nodes' state hashes must agree.
 *
 * <p>{@code --lost-disks} runs a fixed sequence instead of rounds. It deletes the data of followers
 * and leaders, also during their repair, and three voters must return each time. Nodes that may
 * lack an acknowledged write must not serve.
 *
 * <p>{@code --fault ports} restarts nodes behind a firewall, with the default settings. It uses
 * network namespaces instead of the links below. {@code PortCase} lists its cases.
 *
 * <p>Links are TCP proxies, because many kernels lack {@code netem}. They model neither slow start
 * nor packet loss, and a dead node's connections are closed instead of refused.
 */
@NullMarked
package dev.stele.jepsen.liveness;

import org.jspecify.annotations.NullMarked;
