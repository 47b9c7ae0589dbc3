// SPDX-License-Identifier: Apache-2.0
/** The JSON API: its routes, its codec and its protection from web pages. */
@NullMarked
package dev.stele.server.api.json;

import org.jspecify.annotations.NullMarked;
