// SPDX-License-Identifier: Apache-2.0
/**
 * Makes commands and queries from requests, and refuses requests that are wrong whatever the store
 * has.
 */
@NullMarked
package dev.stele.server.api.grpc.parse;

import org.jspecify.annotations.NullMarked;
