// SPDX-License-Identifier: Apache-2.0
/**
 * Sends one request, including its retries.
 *
 * <p><b>Sessions</b> make a write take effect once, however often it is sent. A session numbers its
 * writes. Its mark (low watermark) is the lowest number whose write is still in flight. Each write
 * carries the mark, and the store discards the responses below it. A write leaves its session when
 * it will never be resent: it was answered, rejected, or abandoned. So an abandoned write does not
 * block the session, and its number is never reused. If a late copy still reaches the store, the
 * store rejects it when the mark is past it or its time is too old. Otherwise it takes effect for
 * the first time.
 */
@NullMarked
package dev.stele.client.internal.call;

import org.jspecify.annotations.NullMarked;
