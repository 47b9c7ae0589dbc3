// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.util.List;

/**
 * Settings of the JSON listener.
 *
 * @param port 0 lets the system choose
 * @param hosts more names that the Host header may have without TLS
 * @param origins of the web pages that may call it
 */
public record WebSettings(String host, int port, List<String> hosts, List<String> origins) {}
