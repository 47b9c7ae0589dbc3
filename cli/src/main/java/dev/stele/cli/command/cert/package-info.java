// SPDX-License-Identifier: Apache-2.0
/** `stele cert`: a certificate authority and its certificates. */
@NullMarked
package dev.stele.cli.command.cert;

import org.jspecify.annotations.NullMarked;
