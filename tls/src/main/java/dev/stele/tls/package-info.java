// SPDX-License-Identifier: Apache-2.0
/**
 * Certificates for servers, clients and the CLI: issues them, loads them from files, reloads them
 * when the files change, and validates them with actionable error messages. Also resolves their
 * host names. Depends only on the JDK.
 */
@NullMarked
package dev.stele.tls;

import org.jspecify.annotations.NullMarked;
