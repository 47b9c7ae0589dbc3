// SPDX-License-Identifier: Apache-2.0
/** Keys, rules and values as users write them. The CLI and the JSON API share this translation. */
@NullMarked
package dev.stele.server.api.text;

import org.jspecify.annotations.NullMarked;
