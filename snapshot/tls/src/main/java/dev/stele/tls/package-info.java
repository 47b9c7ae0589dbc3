// SPDX-License-Identifier: Apache-2.0
/**
 * Certificates for servers, clients and the command line: made, read from files, read again when
 * the files change, and checked with messages that say what to do. Uses the JDK only.
 */
@NullMarked
package dev.stele.tls;

import org.jspecify.annotations.NullMarked;
